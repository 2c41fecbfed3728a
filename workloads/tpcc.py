"""An order-processing benchmark derived from TPC-C, for PostgreSQL and MySQL. Its results are not official TPC results.

-p warehouses=N sets the size; a warehouse has about 500,000 rows. Each payment updates its warehouse's row, so many
clients per warehouse cause lock waits. The new orders per minute are an unofficial tpmC.

Transactions are divided into statements as in go-tpc, so that results are comparable. TiDB can cache the plan of each
statement.

Differences from the TPC-C specification:
- There are no terminals, no keying and think times, and no limit of ten clients per warehouse.
- Transactions are chosen at random by weight, and use the server's default isolation. Deliveries are not queued.
- The constants of the random function NURand are fixed, as is the assignment of loaded orders to customers.
- The server enforces no foreign keys.
- The check of the number of delivered orders (TPC-C's consistency condition 11) allows for deliveries after the load.
"""
# ruff: noqa: S608, DTZ005  only constants are pasted into statements, and the tables have local times

import re
from datetime import datetime
from decimal import Decimal
from functools import cache
from itertools import chain
from typing import NamedTuple

from ycsbpy import Db, Draw, Rollback, Scenario
from ycsbpy.errors import UsageError


def address_columns(prefix: str) -> str:
    return (
        f"{prefix}_street_1 varchar(20), {prefix}_street_2 varchar(20), {prefix}_city varchar(20), "
        f"{prefix}_state char(2), {prefix}_zip char(9)"
    )


DISTRICTS = 10
S_DIST_COLUMNS = [f"s_dist_{district:02}" for district in range(1, DISTRICTS + 1)]
TABLES = {
    "item": "i_id int PRIMARY KEY, i_im_id int, i_name varchar(24), i_price decimal(5, 2), i_data varchar(50)",
    "warehouse": f"""w_id int PRIMARY KEY, w_name varchar(10), {address_columns("w")},
        w_tax decimal(4, 4), w_ytd decimal(14, 2)""",
    "stock": f"""s_w_id int, s_i_id int, s_quantity int, {" char(24), ".join(S_DIST_COLUMNS)} char(24),
        s_ytd int, s_order_cnt int, s_remote_cnt int, s_data varchar(50), PRIMARY KEY (s_w_id, s_i_id)""",
    "district": f"""d_w_id int, d_id int, d_name varchar(10), {address_columns("d")},
        d_tax decimal(4, 4), d_ytd decimal(14, 2), d_next_o_id int, PRIMARY KEY (d_w_id, d_id)""",
    "customer": f"""c_w_id int, c_d_id int, c_id int, c_first varchar(16), c_middle char(2), c_last varchar(16),
        {address_columns("c")}, c_phone char(16), c_since timestamp NULL, c_credit char(2), c_credit_lim decimal(12, 2),
        c_discount decimal(4, 4), c_balance decimal(12, 2), c_ytd_payment decimal(12, 2), c_payment_cnt int,
        c_delivery_cnt int, c_data varchar(500), PRIMARY KEY (c_w_id, c_d_id, c_id)""",
    "history": """h_c_w_id int, h_c_d_id int, h_c_id int, h_w_id int, h_d_id int, h_date timestamp NULL,
        h_amount decimal(6, 2), h_data varchar(24)""",
    "orders": """o_w_id int, o_d_id int, o_id int, o_c_id int, o_entry_d timestamp NULL, o_carrier_id int,
        o_ol_cnt int, o_all_local int, PRIMARY KEY (o_w_id, o_d_id, o_id)""",
    "new_order": "no_w_id int, no_d_id int, no_o_id int, PRIMARY KEY (no_w_id, no_d_id, no_o_id)",
    "order_line": """ol_w_id int, ol_d_id int, ol_o_id int, ol_number int, ol_i_id int, ol_supply_w_id int,
        ol_delivery_d timestamp NULL, ol_quantity int, ol_amount decimal(6, 2), ol_dist_info char(24),
        PRIMARY KEY (ol_w_id, ol_d_id, ol_o_id, ol_number)""",
}
INDEXES = {
    "customer": {"customer_names": "c_w_id, c_d_id, c_last, c_first"},
    "orders": {"customer_orders": "o_w_id, o_d_id, o_c_id, o_id"},
    "history": {"history_warehouses": "h_w_id", "history_payers": "h_c_w_id"},
}
TABLE_PREFIX_BY_TOOL = {"ycsbpy": "tpcc_", "go-tpc": ""}

tpcc = Scenario("tpcc", tables=lambda prefix: [prefix + table for table in TABLES])
tpcc.parameter("warehouses", 1, "The number of warehouses.", minimum=1, subset=True)
tpcc.parameter("items", 100_000, "The number of items; fewer are for quick trials.", minimum=1, maximum=100_000)
tpcc.parameter("customers", 3000, "The customers of a district; fewer are for quick trials.", minimum=1, maximum=3000)
tpcc.parameter("random_warehouse", False, "Draw a warehouse for each transaction, as go-tpc does.")
tpcc.parameter("prepared_by", "ycsbpy", "The tool that has loaded the tables.", choices=list(TABLE_PREFIX_BY_TOOL))
tpcc.derive("prefix", lambda prepared_by: TABLE_PREFIX_BY_TOOL[prepared_by])


# ---- values

LAST_NAME_SYLLABLES = ("BAR", "OUGHT", "ABLE", "PRI", "PRES", "ESE", "ANTI", "CALLY", "ATION", "EING")
LAST_NAMES = [
    first + second + third
    for first in LAST_NAME_SYLLABLES
    for second in LAST_NAME_SYLLABLES
    for third in LAST_NAME_SYLLABLES
]
CENT = Decimal("0.01")
INITIAL_PAYMENT_AMOUNT = 10


def nurand(draw: Draw, mask: int, shift: int, count: int) -> int:
    """Return a non-uniform random number from 1 to count (TPC-C's NURand)."""
    return ((draw.between(0, mask) | draw.uniform(count)) + shift) % count + 1


def random_text(draw: Draw, min_length: int, max_length: int) -> str:
    return draw.text(draw.between(min_length, max_length))


def random_item_data(draw: Draw) -> str:
    """Generate i_data or s_data: random text that contains "ORIGINAL" in 10% of the rows."""
    words = random_text(draw, 26, 50)
    if draw.chance(0.1):
        offset = draw.between(0, len(words) - 8)
        return words[:offset] + "ORIGINAL" + words[offset + 8 :]
    return words


def random_address(draw: Draw) -> tuple[str, ...]:
    return (
        random_text(draw, 10, 20),
        random_text(draw, 10, 20),
        random_text(draw, 10, 20),
        draw.text(2),
        f"{draw.uniform(10_000):04}11111",
    )


def random_tax_or_discount(draw: Draw, max_percent: int) -> Decimal:
    return draw.between(0, max_percent * 100) * Decimal("0.0001")


@cache
def insert_statement(prefix: str, table: str, rows: int) -> str:
    """Build a multi-row INSERT statement.

    The columns are named explicitly, so that it also works on tables created by the tool go-tpc, whose column order
    differs.
    """
    columns = re.findall(r"(?:^|,)\s*(\w+) [a-z]", TABLES[table])
    placeholders = [[f"${row * len(columns) + column + 1}" for column in range(len(columns))] for row in range(rows)]
    values = ", ".join(f"({', '.join(row)})" for row in placeholders)
    return f"INSERT INTO {prefix}{table} ({', '.join(columns)}) VALUES {values}"


async def insert_rows(db: Db, prefix: str, table: str, *rows: tuple[object, ...]) -> None:
    await db.sql(insert_statement(prefix, table, len(rows)), *chain(*rows))


# ---- the load

INSERT_SQL_BY_TABLE = {table: insert_statement(TABLE_PREFIX_BY_TOOL["ycsbpy"], table, rows=1) for table in TABLES}


def district_key(number: int, customers: int) -> tuple[int, int, int]:
    """Map a load's record number to the key (warehouse, district, id) of a customer or an order."""
    earlier_districts, index = divmod(number, customers)
    return earlier_districts // DISTRICTS + 1, earlier_districts % DISTRICTS + 1, index + 1


def delivered_order_count(customers: int) -> int:
    """Return how many of a district's orders are loaded as delivered. There is one order per customer."""
    return customers * 7 // 10


@tpcc.schema
async def create_tables(db: Db, prefix: str) -> None:
    for table, columns in TABLES.items():
        await db.sql(f"CREATE TABLE {prefix}{table} ({columns})")


@tpcc.load(count=lambda items: items)
async def add_item(db: Db, draw: Draw) -> None:
    image, price = draw.between(1, 10_000), draw.between(100, 10_000) * CENT
    await db.sql(
        INSERT_SQL_BY_TABLE["item"], draw.number + 1, image, random_text(draw, 14, 24), price, random_item_data(draw)
    )


@tpcc.load(count=lambda warehouses: warehouses)
async def add_warehouse(db: Db, draw: Draw, customers: int) -> None:
    warehouse, paid = draw.number + 1, customers * INITIAL_PAYMENT_AMOUNT
    await db.sql(
        INSERT_SQL_BY_TABLE["warehouse"],
        warehouse,
        random_text(draw, 6, 10),
        *random_address(draw),
        random_tax_or_discount(draw, 20),
        DISTRICTS * paid,
    )
    for district in range(1, DISTRICTS + 1):
        row = (
            warehouse,
            district,
            random_text(draw, 6, 10),
            *random_address(draw),
            random_tax_or_discount(draw, 20),
            paid,
            customers + 1,
        )
        await db.sql(INSERT_SQL_BY_TABLE["district"], *row)


@tpcc.load(count=lambda warehouses, items: warehouses * items)
async def add_stock(db: Db, draw: Draw, items: int) -> None:
    warehouse, item = draw.number // items + 1, draw.number % items + 1
    infos = [draw.text(24) for _ in range(DISTRICTS)]
    await db.sql(
        INSERT_SQL_BY_TABLE["stock"], warehouse, item, draw.between(10, 100), *infos, 0, 0, 0, random_item_data(draw)
    )


@tpcc.load(count=lambda warehouses, customers: warehouses * DISTRICTS * customers)
async def add_customer(db: Db, draw: Draw, customers: int) -> None:
    warehouse, district, customer = key = district_key(draw.number, customers)
    name_number = customer if customer <= len(LAST_NAMES) else nurand(draw, 255, 157, len(LAST_NAMES))
    name = (random_text(draw, 8, 16), "OE", LAST_NAMES[name_number - 1])
    phone, now = f"{draw.uniform(10**16):016}", datetime.now()
    credit = ("BC" if draw.chance(0.1) else "GC", 50_000, random_tax_or_discount(draw, 50))
    account = (-INITIAL_PAYMENT_AMOUNT, INITIAL_PAYMENT_AMOUNT, 1, 0, random_text(draw, 300, 500))
    await db.sql(INSERT_SQL_BY_TABLE["customer"], *key, *name, *random_address(draw), phone, now, *credit, *account)
    await db.sql(
        INSERT_SQL_BY_TABLE["history"],
        *key,
        warehouse,
        district,
        now,
        INITIAL_PAYMENT_AMOUNT,
        random_text(draw, 12, 24),
    )


@tpcc.load(count=lambda warehouses, customers: warehouses * DISTRICTS * customers)
async def add_order(db: Db, draw: Draw, items: int, customers: int) -> None:
    warehouse, _, order = key = district_key(draw.number, customers)
    customer = order * 7919 % customers + 1  # a prime above the number of customers, so each has one order
    is_delivered = order <= delivered_order_count(customers)
    now, line_count = str(datetime.now()), draw.between(5, 15)
    carrier, delivered_at = (draw.between(1, 10), now) if is_delivered else (None, None)
    await db.sql(INSERT_SQL_BY_TABLE["orders"], *key, customer, now, carrier, line_count, 1)
    if not is_delivered:
        await db.sql(INSERT_SQL_BY_TABLE["new_order"], *key)
    for number in range(1, line_count + 1):
        item, amount = draw.between(1, items), 0 if is_delivered else draw.between(1, 999_999) * CENT
        await db.sql(
            INSERT_SQL_BY_TABLE["order_line"], *key, number, item, warehouse, delivered_at, 5, amount, draw.text(24)
        )


@tpcc.after_load(for_each=lambda: INDEXES)
async def add_indexes(db: Db, table: str, prefix: str) -> None:
    for name, columns in INDEXES[table].items():
        await db.sql(f"CREATE INDEX {prefix}{name} ON {prefix}{table} ({columns})")


# ---- the five transactions

DISTRICT_FILTER = "d_w_id = $1 AND d_id = $2"
CUSTOMER_FILTER = "c_w_id = $1 AND c_d_id = $2 AND c_id = $3"
ORDERS_FILTER = "(o_w_id, o_d_id, o_id) IN ($1)"
ORDER_LINES_FILTER = "(ol_w_id, ol_d_id, ol_o_id) IN ($1)"


class OrderLine(NamedTuple):
    supplier: int
    item: int
    quantity: int


def choose_warehouse(db: Db, draw: Draw, warehouses: int, clients: int, random_warehouse: bool) -> int:
    """Choose one of this client's warehouses for a transaction.

    With 2 clients and 4 warehouses, the first client has warehouses 1 and 3. With random_warehouse, any client may use
    any warehouse.
    """
    if random_warehouse:
        return draw.between(1, warehouses)
    return draw.choice(range(db.client % warehouses, warehouses, clients)) + 1


def pick_home_or_remote_warehouse(draw: Draw, probability: float, home: int, warehouses: int) -> int:
    if warehouses > 1 and draw.chance(probability):
        return (home + draw.uniform(warehouses - 1)) % warehouses + 1
    return home


async def find_customer(db: Db, draw: Draw, prefix: str, warehouse: int, district: int, customers: int) -> int:
    """Choose a customer: 60% by last name, taking the middle match, and 40% by id."""
    if not draw.chance(0.6):
        return nurand(draw, 1023, 259, customers)
    name = LAST_NAMES[nurand(draw, 255, 223, min(customers, len(LAST_NAMES))) - 1]
    matches = await db.sql(
        f"SELECT c_id FROM {prefix}customer WHERE c_w_id = $1 AND c_d_id = $2 AND c_last = $3 ORDER BY c_first",
        *(warehouse, district, name),
    )
    return int(matches[(len(matches) - 1) // 2][0])


async def take_from_stock(db: Db, prefix: str, home: int, district: int, lines: list[OrderLine]) -> list[str]:
    """Lock and reduce the stock of each item in an order. Return each item's district text (TPC-C's s_dist_xx
    column)."""
    rows = await db.sql(
        f"""SELECT s_w_id, s_i_id, s_quantity, s_data, {", ".join(S_DIST_COLUMNS)} FROM {prefix}stock
            WHERE (s_w_id, s_i_id) IN ($1) FOR UPDATE""",
        [(line.supplier, line.item) for line in lines],
    )
    in_stock, infos = {}, {}
    for supplier, item, quantity, _description, *district_infos in rows:
        in_stock[supplier, item] = quantity
        infos[supplier, item] = district_infos[district - 1]
    for supplier, item, quantity in lines:
        in_stock[supplier, item] -= quantity
        if in_stock[supplier, item] < 10:
            in_stock[supplier, item] += 91
        await db.sql(
            f"""UPDATE {prefix}stock SET s_quantity = $3, s_ytd = s_ytd + $4, s_order_cnt = s_order_cnt + 1,
                s_remote_cnt = s_remote_cnt + $5 WHERE s_w_id = $1 AND s_i_id = $2""",
            *(supplier, item, in_stock[supplier, item], quantity, int(supplier != home)),
        )
    return [infos[line.supplier, line.item] for line in lines]


@tpcc.operation(weight=45, transaction=True)
async def new_order(
    db: Db,
    draw: Draw,
    prefix: str,
    warehouses: int,
    items: int,
    customers: int,
    threadcount: int,
    random_warehouse: bool,
) -> None:
    warehouse = choose_warehouse(db, draw, warehouses, threadcount, random_warehouse)
    district = draw.between(1, DISTRICTS)
    customer = nurand(draw, 1023, 259, customers)
    lines = sorted(
        OrderLine(
            pick_home_or_remote_warehouse(draw, 0.01, warehouse, warehouses),
            nurand(draw, 8191, 7911, items),
            draw.between(1, 10),
        )
        for _ in range(draw.between(5, 15))
    )
    if draw.chance(0.01):  # an invalid item, which causes a rollback
        lines[-1] = lines[-1]._replace(item=items + 1)

    await db.sql(
        f"""SELECT w_tax, c_discount, c_last, c_credit
            FROM {prefix}customer JOIN {prefix}warehouse ON w_id = c_w_id WHERE {CUSTOMER_FILTER}""",
        *(warehouse, district, customer),
    )
    [(order, _tax)] = await db.sql(
        f"SELECT d_next_o_id, d_tax FROM {prefix}district WHERE {DISTRICT_FILTER} FOR UPDATE", warehouse, district
    )
    await db.sql(
        f"UPDATE {prefix}district SET d_next_o_id = $3 WHERE {DISTRICT_FILTER}", warehouse, district, order + 1
    )
    key = (warehouse, district, order)
    is_local = all(line.supplier == warehouse for line in lines)
    await insert_rows(db, prefix, "orders", (*key, customer, datetime.now(), None, len(lines), int(is_local)))
    await insert_rows(db, prefix, "new_order", key)

    ordered = [line.item for line in lines]
    found = await db.sql(f"SELECT i_id, i_price, i_name, i_data FROM {prefix}item WHERE i_id IN ($1)", ordered)
    prices = {item: price for item, price, _name, _description in found}
    if prices.keys() != set(ordered):
        raise Rollback
    infos = await take_from_stock(db, prefix, warehouse, district, lines)
    rows = []
    for number, (supplier, item, quantity) in enumerate(lines, 1):
        amount = float(quantity * prices[item])  # TiDB would need a plan for each pattern of the lengths of decimals
        rows.append((*key, number, item, supplier, None, quantity, amount, infos[number - 1]))
    await insert_rows(db, prefix, "order_line", *rows)


@tpcc.operation(weight=43, transaction=True)
async def payment(
    db: Db, draw: Draw, prefix: str, warehouses: int, customers: int, threadcount: int, random_warehouse: bool
) -> None:
    warehouse = choose_warehouse(db, draw, warehouses, threadcount, random_warehouse)
    district = draw.between(1, DISTRICTS)
    amount = draw.between(100, 500_000) * CENT
    await db.sql(f"UPDATE {prefix}district SET d_ytd = d_ytd + $3 WHERE {DISTRICT_FILTER}", warehouse, district, amount)
    [(district_name, *_address)] = await db.sql(
        f"SELECT d_name, d_street_1, d_street_2, d_city, d_state, d_zip FROM {prefix}district WHERE {DISTRICT_FILTER}",
        *(warehouse, district),
    )
    await db.sql(f"UPDATE {prefix}warehouse SET w_ytd = w_ytd + $2 WHERE w_id = $1", warehouse, amount)
    [(warehouse_name, *_address)] = await db.sql(
        f"SELECT w_name, w_street_1, w_street_2, w_city, w_state, w_zip FROM {prefix}warehouse WHERE w_id = $1",
        warehouse,
    )

    payer_warehouse = pick_home_or_remote_warehouse(draw, 0.15, warehouse, warehouses)
    payer_district = district if payer_warehouse == warehouse else draw.between(1, DISTRICTS)
    payer = (
        payer_warehouse,
        payer_district,
        await find_customer(db, draw, prefix, payer_warehouse, payer_district, customers),
    )
    [(credit, *_details)] = await db.sql(
        f"""SELECT c_credit, c_first, c_middle, c_last, c_street_1, c_street_2, c_city, c_state, c_zip, c_phone,
            c_since, c_credit_lim, c_discount, c_balance FROM {prefix}customer WHERE {CUSTOMER_FILTER} FOR UPDATE""",
        *payer,
    )
    pay = "c_balance = c_balance - $4, c_ytd_payment = c_ytd_payment + $4, c_payment_cnt = c_payment_cnt + 1"
    if credit == "BC":  # bad credit
        [(notes,)] = await db.sql(f"SELECT c_data FROM {prefix}customer WHERE {CUSTOMER_FILTER}", *payer)
        notes = " ".join(map(str, (*payer, warehouse, district, amount, notes)))
        await db.sql(
            f"UPDATE {prefix}customer SET {pay}, c_data = $5 WHERE {CUSTOMER_FILTER}", *payer, amount, notes[:500]
        )
    else:
        await db.sql(f"UPDATE {prefix}customer SET {pay} WHERE {CUSTOMER_FILTER}", *payer, amount)
    history_data = f"{warehouse_name}    {district_name}"
    await insert_rows(db, prefix, "history", (*payer, warehouse, district, datetime.now(), amount, history_data))


@tpcc.operation(weight=4, transaction=True)
async def order_status(
    db: Db, draw: Draw, prefix: str, warehouses: int, customers: int, threadcount: int, random_warehouse: bool
) -> None:
    warehouse = choose_warehouse(db, draw, warehouses, threadcount, random_warehouse)
    district = draw.between(1, DISTRICTS)
    customer = (warehouse, district, await find_customer(db, draw, prefix, warehouse, district, customers))
    await db.sql(
        f"SELECT c_balance, c_first, c_middle, c_last FROM {prefix}customer WHERE {CUSTOMER_FILTER}", *customer
    )
    [(order, _entered_at, _carrier)] = await db.sql(
        f"""SELECT o_id, o_entry_d, o_carrier_id FROM {prefix}orders WHERE o_w_id = $1 AND o_d_id = $2 AND o_c_id = $3
            ORDER BY o_id DESC LIMIT 1""",
        *customer,
    )
    await db.sql(
        f"""SELECT ol_i_id, ol_supply_w_id, ol_quantity, ol_amount, ol_delivery_d FROM {prefix}order_line
            WHERE ol_w_id = $1 AND ol_d_id = $2 AND ol_o_id = $3""",
        *(warehouse, district, order),
    )


@tpcc.operation(weight=4, transaction=True)
async def delivery(db: Db, draw: Draw, prefix: str, warehouses: int, threadcount: int, random_warehouse: bool) -> None:
    warehouse = choose_warehouse(db, draw, warehouses, threadcount, random_warehouse)
    carrier = draw.between(1, 10)
    orders = []
    for district in range(1, DISTRICTS + 1):  # before any write, after which TiDB would read far beyond the LIMIT
        oldest = await db.sql(
            f"""SELECT no_o_id FROM {prefix}new_order WHERE no_w_id = $1 AND no_d_id = $2
                ORDER BY no_o_id LIMIT 1 FOR UPDATE""",
            *(warehouse, district),
        )
        if oldest:
            orders.append((warehouse, district, oldest[0][0]))
        else:
            db.count("districts without an order to deliver")
    if not orders:
        return

    # Each read follows the update of its rows, so it also sees an order that is newer than the transaction's snapshot.
    await db.sql(f"DELETE FROM {prefix}new_order WHERE (no_w_id, no_d_id, no_o_id) IN ($1)", orders)
    await db.sql(f"UPDATE {prefix}orders SET o_carrier_id = $2 WHERE {ORDERS_FILTER}", orders, carrier)
    buyers = await db.sql(f"SELECT o_d_id, o_c_id FROM {prefix}orders WHERE {ORDERS_FILTER}", orders)
    await db.sql(f"UPDATE {prefix}order_line SET ol_delivery_d = $2 WHERE {ORDER_LINES_FILTER}", orders, datetime.now())
    totals = await db.sql(
        f"SELECT ol_d_id, SUM(ol_amount) FROM {prefix}order_line WHERE {ORDER_LINES_FILTER} GROUP BY ol_d_id", orders
    )
    for (district, customer), (_, total) in zip(sorted(buyers), sorted(totals), strict=True):
        await db.sql(
            f"""UPDATE {prefix}customer SET c_balance = c_balance + $4, c_delivery_cnt = c_delivery_cnt + 1
                WHERE {CUSTOMER_FILTER}""",
            *(warehouse, district, customer, total),
        )


@tpcc.operation(weight=4, transaction=True)
async def stock_level(
    db: Db, draw: Draw, prefix: str, warehouses: int, threadcount: int, random_warehouse: bool
) -> None:
    warehouse = choose_warehouse(db, draw, warehouses, threadcount, random_warehouse)
    district = draw.between(1, DISTRICTS) if random_warehouse else db.client // warehouses % DISTRICTS + 1
    [(next_order,)] = await db.sql(
        f"SELECT d_next_o_id FROM {prefix}district WHERE {DISTRICT_FILTER}", warehouse, district
    )
    await db.sql(
        f"""SELECT /*+ INL_JOIN({prefix}stock) */ COUNT(DISTINCT s_i_id)
            FROM {prefix}order_line JOIN {prefix}stock ON s_w_id = $1 AND s_i_id = ol_i_id
            WHERE ol_w_id = $1 AND ol_d_id = $2 AND ol_o_id BETWEEN $3 AND $4 AND s_quantity < $5""",
        *(warehouse, district, next_order - 20, next_order - 1, draw.between(10, 20)),
    )


# ---- the checks; in their SQL, @ stands for the prefix of the tables, and $1 is the warehouse

FROM_DISTRICT_ORDERS_SQL = "FROM @orders WHERE o_w_id = $1 AND o_d_id = d_id"
FROM_DISTRICT_NEW_ORDERS_SQL = "FROM @new_order WHERE no_w_id = $1 AND no_d_id = d_id"
ORDER_LINE_JOIN = "ol_w_id = o_w_id AND ol_d_id = o_d_id AND ol_o_id = o_id"
DELIVERED_AMOUNT_SUBQUERY = f"""(SELECT COALESCE(SUM(ol_amount), 0) FROM @orders JOIN @order_line ON {ORDER_LINE_JOIN}
    WHERE o_w_id = $1 AND o_d_id = c_d_id AND o_c_id = c_id AND ol_delivery_d IS NOT NULL)"""
CONSISTENCY_CONDITIONS = {  # the rows that each condition is about, and what must be true of each row
    1: ("@warehouse", "w_ytd = (SELECT SUM(d_ytd) FROM @district WHERE d_w_id = $1)"),
    2: (
        "@district",
        f"""d_next_o_id - 1 = (SELECT MAX(o_id) {FROM_DISTRICT_ORDERS_SQL})
            AND d_next_o_id - 1 = COALESCE((SELECT MAX(no_o_id) {FROM_DISTRICT_NEW_ORDERS_SQL}), d_next_o_id - 1)""",
    ),
    3: (
        "@district",
        f"(SELECT COUNT(*) = COALESCE(MAX(no_o_id) - MIN(no_o_id) + 1, 0) {FROM_DISTRICT_NEW_ORDERS_SQL})",
    ),
    4: (
        "@district",
        f"""(SELECT SUM(o_ol_cnt) {FROM_DISTRICT_ORDERS_SQL})
            = (SELECT COUNT(*) FROM @order_line WHERE ol_w_id = $1 AND ol_d_id = d_id)""",
    ),
    5: (
        "@orders LEFT JOIN @new_order ON no_w_id = $1 AND no_d_id = o_d_id AND no_o_id = o_id",
        "(o_carrier_id IS NULL) = (no_o_id IS NOT NULL)",
    ),
    6: ("@orders", f"o_ol_cnt = (SELECT COUNT(*) FROM @order_line WHERE {ORDER_LINE_JOIN})"),
    7: (f"@order_line JOIN @orders ON {ORDER_LINE_JOIN}", "(ol_delivery_d IS NULL) = (o_carrier_id IS NULL)"),
    8: ("@warehouse", "w_ytd = (SELECT SUM(h_amount) FROM @history WHERE h_w_id = $1)"),
    9: (
        """@district LEFT JOIN (SELECT h_d_id, SUM(h_amount) AS paid FROM @history WHERE h_w_id = $1
            GROUP BY h_d_id) AS payments ON h_d_id = d_id""",
        "d_ytd = paid",
    ),
    10: (
        """@customer LEFT JOIN (SELECT h_c_d_id, h_c_id, SUM(h_amount) AS paid FROM @history WHERE h_c_w_id = $1
            GROUP BY h_c_d_id, h_c_id) AS payments ON h_c_d_id = c_d_id AND h_c_id = c_id""",
        f"c_balance = {DELIVERED_AMOUNT_SUBQUERY} - paid",
    ),
    11: (
        "@district",
        f"""(SELECT COUNT(*) {FROM_DISTRICT_ORDERS_SQL}) - (SELECT COUNT(*) {FROM_DISTRICT_NEW_ORDERS_SQL})
            = $2 + (SELECT SUM(c_delivery_cnt) FROM @customer WHERE c_w_id = $1 AND c_d_id = d_id)""",
    ),
    12: ("@customer", f"c_balance + c_ytd_payment = {DELIVERED_AMOUNT_SUBQUERY}"),
}
WAREHOUSE_ID_COLUMNS = {
    "@warehouse": "w_id",
    "@stock": "s_w_id",
    "@district": "d_w_id",
    "@customer": "c_w_id",
    "@orders": "o_w_id",
    "@order_line": "ol_w_id",
}


async def count_rows(db: Db, prefix: str, rows: str, condition: str, warehouse: int, *values: int) -> int:
    """Count the matching rows of a table or join in one warehouse, which keeps each statement's cost bounded."""
    query = f"SELECT COUNT(*) FROM {rows} WHERE {WAREHOUSE_ID_COLUMNS[rows.partition(' ')[0]]} = $1 AND {condition}"
    [(count,)] = await db.sql(query.replace("@", prefix), warehouse, *values)
    return int(count)


@tpcc.check
async def tables_are_whole(db: Db, prefix: str, warehouses: int, items: int, customers: int) -> None:
    """Check that the fixed-size tables have the expected number of rows."""
    [(rows,)] = await db.sql(f"SELECT COUNT(*) FROM {prefix}item")
    assert rows == items, f"{prefix}item has {rows:,} rows instead of {items:,}"
    sizes = {"warehouse": 1, "stock": items, "district": DISTRICTS, "customer": DISTRICTS * customers}
    for warehouse in range(1, warehouses + 1):
        for table, size in sizes.items():
            rows = await count_rows(db, prefix, f"@{table}", "TRUE", warehouse)
            assert rows == size, f"{prefix}{table} has {rows:,} rows instead of {size:,} in warehouse {warehouse}"


@tpcc.check
async def data_are_consistent(db: Db, prefix: str, warehouses: int, customers: int) -> str:
    """Check TPC-C's consistency conditions for each warehouse.

    Each condition is a single SELECT, which sees a consistent snapshot even while a benchmark is writing.
    """
    wrong = dict.fromkeys(CONSISTENCY_CONDITIONS, 0)
    for warehouse in range(1, warehouses + 1):
        for number, (rows, condition) in CONSISTENCY_CONDITIONS.items():
            values = [delivered_order_count(customers)] if "$2" in condition else []
            wrong[number] += await count_rows(db, prefix, rows, f"({condition}) IS NOT TRUE", warehouse, *values)
    broken = [f"condition {number} fails for {count:,} rows" for number, count in wrong.items() if count]
    assert not broken, ", ".join(broken)
    return f"all {len(CONSISTENCY_CONDITIONS)} consistency conditions"


# ---- the traits


async def detect_table_sizes(
    db: Db, given: set[str], prefix: str, warehouses: int, items: int, customers: int
) -> dict[str, int]:
    [row] = await db.sql(
        f"""SELECT (SELECT MAX(w_id) FROM {prefix}warehouse), (SELECT MAX(i_id) FROM {prefix}item),
            (SELECT MAX(c_id) FROM {prefix}customer WHERE c_w_id = 1 AND c_d_id = 1)"""
    )
    wanted = {"warehouses": warehouses, "items": items, "customers": customers}
    found = {name: count or 0 for name, count in zip(wanted, row, strict=True)}
    for name, count in found.items():
        if count < (wanted[name] if name in given else 1):
            raise UsageError(f"the tables have only {count:,} {name}")
    return found


def key_ranges(prefix: str, warehouses: int, items: int, customers: int) -> dict[str, list[int]]:
    """Return the highest primary key values of each table, for pre-splitting. The table ``history`` is omitted, because
    it has no primary key."""
    of_districts = [warehouses, DISTRICTS, customers]
    ranges = {"warehouse": [warehouses], "district": [warehouses, DISTRICTS], "item": [items]}
    ranges |= {"stock": [warehouses, items], "customer": of_districts, "orders": of_districts}
    ranges |= {"new_order": of_districts, "order_line": [*of_districts, 5]}  # each order has at least 5 lines
    return {prefix + table: limits for table, limits in ranges.items()}


tpcc.traits(
    stateless=True,  # remove this if your copy keeps state in variables
    external=["prepared_by"],
    find_size=detect_table_sizes,
    key_ranges=key_ranges,
    batch_sizes={"add_item": 10_000, "add_warehouse": 100, "add_stock": 5000, "add_customer": 3000, "add_order": 1500},
    growing=["new_order", "payment", "delivery"],
    tpmc="new_order",
)
