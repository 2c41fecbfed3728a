"""Servers that count their work, a shop for each kind, and changes that make one of its statements cost more."""

from contextlib import ExitStack
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import NamedTuple
from uuid import uuid4

from mysql_family import MySQL
from realcluster import RealCluster
from servers import PostgreSQL

import ycsbpy

CUSTOMER = "SELECT name FROM customer WHERE id = $1"
PURCHASES = "SELECT price FROM purchase WHERE customer = $1 LIMIT 5"
BY_MAIL = "SELECT id FROM customer WHERE mail = $1"
SPEND = "UPDATE customer SET spent = spent + $2 WHERE id = $1"
PURCHASE = "INSERT INTO purchase VALUES ($1, $2)"


class CountingPostgreSQL(PostgreSQL):
    name = "postgresql-statements"

    def commands(self):
        return [[*super().commands()[0], "--shared_preload_libraries=pg_stat_statements"]]

    def set_up(self):
        super().set_up()
        self.sql("CREATE EXTENSION pg_stat_statements")


class CountingMySQL(MySQL):
    name = "mysql-statements"

    def commands(self):
        return [[*super().commands()[0], "--performance-schema=on"]]


class Migration(NamedTuple):
    """``statement`` is the one that it makes dearer."""

    name: str
    sql: str
    statement: str


LOST_INDEX = "a rare query loses its index"
POSTGRES_MIGRATIONS = (
    Migration("one more index", "CREATE INDEX ON purchase (price)", PURCHASE),
    Migration(LOST_INDEX, "DROP INDEX by_mail", BY_MAIL),
    Migration(
        "a trigger",
        """CREATE OR REPLACE FUNCTION look_up() RETURNS trigger LANGUAGE plpgsql AS
        'BEGIN PERFORM 1 FROM customer WHERE id = NEW.customer; RETURN NEW; END';
        CREATE TRIGGER look_up BEFORE INSERT ON purchase FOR EACH ROW EXECUTE FUNCTION look_up()""",
        PURCHASE,
    ),
    Migration("updates are no longer HOT", "CREATE INDEX ON customer (spent)", SPEND),
)
MYSQL_LOST_INDEX = Migration(LOST_INDEX, "DROP INDEX by_mail ON customer", BY_MAIL)


def sql_shop(*, has_room_in_pages=False, log_ins=4):
    """With ``has_room_in_pages``, which needs PostgreSQL, even the first update of a page is HOT."""
    shop = ycsbpy.Scenario("shop", recordcount=5000, tables=["customer", "purchase"])

    @shop.schema
    async def create(db):
        room = " WITH (fillfactor = 70)" if has_room_in_pages else ""
        await db.sql(f"CREATE TABLE customer (id bigint PRIMARY KEY, name varchar(40), mail int, spent int){room}")
        await db.sql("CREATE TABLE purchase (customer int, price int)")
        await db.sql("CREATE INDEX by_mail ON customer (mail)")
        await db.sql("CREATE INDEX by_customer ON purchase (customer)")

    @shop.load
    async def add_customer(db, draw):
        await db.sql("INSERT INTO customer VALUES ($1, $2, $3, 100)", draw.number, draw.text(20), draw.number)

    @shop.load(count=lambda recordcount: 5 * recordcount)
    async def add_purchase(db, draw):
        await db.sql(PURCHASE, draw.number // 5, 10)

    @shop.operation(weight=76)
    async def history(db, draw, recordcount):
        customer = draw.zipfian(recordcount)
        await db.sql(CUSTOMER, customer)
        await db.sql(PURCHASES, customer)

    @shop.operation(weight=20, transaction=True)
    async def buy(db, draw, recordcount):
        customer, price = draw.uniform(recordcount), 1 + draw.uniform(50)
        await db.sql(SPEND, customer, price)
        await db.sql(PURCHASE, customer, price)

    @shop.operation(weight=log_ins)
    async def log_in(db, draw, recordcount):
        await db.sql(BY_MAIL, draw.uniform(recordcount))

    return shop


def mongodb_shop():
    shop = ycsbpy.Scenario("shop", recordcount=5000, tables=["customer"])

    @shop.schema
    async def create(db):
        await db.command({"createIndexes": "customer", "indexes": [{"key": {"mail": 1}, "name": "by_mail"}]})

    @shop.load
    async def add_customer(db, draw):
        await db.command({"insert": "customer", "documents": [{"_id": draw.number, "mail": draw.number, "spent": 0}]})

    @shop.operation(weight=76)
    async def view(db, draw, recordcount):
        await db.command({"find": "customer", "filter": {"_id": draw.zipfian(recordcount)}})

    @shop.operation(weight=20)
    async def buy(db, draw, recordcount):
        update = {"q": {"_id": draw.uniform(recordcount)}, "u": {"$inc": {"spent": 1}}}
        await db.command({"update": "customer", "updates": [update]})

    @shop.operation(weight=4)
    async def log_in(db, draw, recordcount):
        await db.command({"find": "customer", "filter": {"mail": draw.uniform(recordcount)}})

    return shop


def lose_mongodb_index(server):
    import pymongo

    with pymongo.MongoClient(server.address) as client:
        client["ycsb"]["customer"].drop_index("by_mail")


class TiKV:
    """A real store, with the attributes of a server. Call ``use_new_table``, because dropped keys leave tombstones."""

    database = "tikv"

    def __init__(self, api):
        self.properties = {"tikv.type": api, "txn.retries": 100} if api == "txn" else {"tikv.type": api}
        self._exits = ExitStack()

    def __enter__(self):
        folder = Path(self._exits.enter_context(TemporaryDirectory()))
        self.properties["tikv.pd"] = self._exits.enter_context(RealCluster(folder, stores=1)).pd_address
        return self

    def __exit__(self, *_):
        self._exits.close()

    def use_new_table(self):
        self.properties["table"] = f"t{uuid4().hex[:8]}"


def key_value_shop(order_bytes=300):
    """The operations without a weight leave tombstones or old versions among the items."""
    shop = ycsbpy.Scenario("shop", recordcount=5000)

    @shop.load
    async def add_item(db, draw):
        await db.put(b"item/%06d" % draw.number, b"1")

    @shop.operation(weight=50)
    async def browse(db, draw, recordcount):
        await db.scan(b"item/%06d" % draw.uniform(recordcount - 10), b"item0", limit=10)

    @shop.operation(weight=50)
    async def order(db, draw):
        await db.put(b"order/" + draw.bytes(12), draw.bytes(order_bytes))

    @shop.operation(weight=0)
    async def tombstones(db, draw):
        keys = [b"item/%06d/gone" % (100 * draw.number + item) for item in range(100)]
        await db.put_many(dict.fromkeys(keys, b"1"))
        await db.delete_many(keys)

    @shop.operation(weight=0)
    async def old_versions(db, draw):
        await db.put_many({b"item/%06d" % (100 * draw.number + item): b"1" for item in range(100)})

    return shop


def litter(operation, server, recordcount=5000):
    """Let one of those operations pass over all items."""
    weights = {"weight.browse": 0, "weight.order": 0, f"weight.{operation}": 1}
    properties = server.properties | weights | {"recordcount": recordcount, "operationcount": recordcount // 100}
    assert not ycsbpy.run(key_value_shop(), properties=properties).accounting.failed
