"""Servers that count their work, a shop for each kind, and changes that make one of its statements cost more."""

from typing import NamedTuple

from mysql_family import MySQL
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


def sql_shop(*, has_room_in_pages=False):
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

    @shop.operation(weight=4)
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
