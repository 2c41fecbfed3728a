"""A database's optional abilities are recognised by their methods' names, so a renamed method would turn one off."""

import pkgutil
from annotationlib import Format, get_annotations

import pytest

from ycsbpy.drivers.database import Database
from ycsbpy.tables.lifecycle.adapter import WorkloadAdapter

DATABASES = {
    "basic": "drivers.basic:PrintingDatabase",
    "etcd": "databases.etcd.database:EtcdDatabase",
    "go": "databases.go.database:GoDatabase",
    "mongodb": "databases.mongodb.database:MongoDatabase",
    "postgres": "databases.postgres.database:PostgresDatabase",
    "redis": "databases.redis.database:RedisDatabase",
    "sqlite": "databases.sqlite.database:SqliteDatabase",
    "tidb": "databases.tidb.database:TidbDatabase",
    "tikv": "databases.tikv.database:TikvDatabase",
}
ABILITIES = {
    "commands.drop:DropsByPrefix": "tikv",
    "drivers.abilities:BuiltFromSource": "go",
    "drivers.abilities:EvictsKeys": "redis",
    "drivers.abilities:HasAccessModes": "tikv",
    "drivers.abilities:InsertsWithTtl": "tikv",
    "drivers.abilities:ReplicatesSelectively": "postgres",
    "experiment.clusters:MayLackPreSplit": "tidb",
    "experiment.own_store:HasStores": "tikv",
    "jobs.driver_context:CancelsCalls": "mongodb postgres tidb",
    "jobs.ingest.method:IngestsFiles": "tikv",
    "jobs.ingest.method:LoadsInKeyOrder": "mongodb postgres sqlite tidb",
    "jobs.kinds.preload:HasPreloadDriver": "basic",
    "jobs.offline_checks:ChecksJobs": "go tidb tikv",
    "jobs.participant:HasParticipants": "etcd go redis tidb tikv",
    "jobs.write_probes.probed_run:HasDriverConfig": "etcd mongodb postgres redis tidb",
    "runner.phases:MayDuplicateRecords": "postgres tidb",
}


@pytest.mark.parametrize(("path", "expected"), ABILITIES.items())
def test_each_database_has_its_abilities(path, expected):
    ability = pkgutil.resolve_name(f"ycsbpy.{path}")
    able = [name for name, kind in DATABASES.items() if issubclass(pkgutil.resolve_name(f"ycsbpy.{kind}"), ability)]
    assert able == expected.split()


@pytest.mark.parametrize(("interface", "limit"), [(Database, 35), (WorkloadAdapter, 20)])
def test_what_all_share_stays_small(interface, limit):
    members = {*vars(interface), *get_annotations(interface, format=Format.STRING)}
    assert len([name for name in members if not name.startswith("_")]) <= limit
