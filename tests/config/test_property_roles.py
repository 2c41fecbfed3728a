"""Each property declares what it changes, and the stored formats that derive from that stay as they are."""

from ycsbpy.config import load_config
from ycsbpy.config.properties import PROPERTIES, names_with_role
from ycsbpy.config.property_class import Role
from ycsbpy.experiment.legacy import LegacyTableSettingsHashInput
from ycsbpy.experiment.plan import short_hash
from ycsbpy.tables.metadata.manifest import Manifest

KEY_LENGTHS = {"minkeylength": 30, "maxkeylength": 40, "keylengthdistribution": "zipfian"}


def test_each_property_that_affects_results_has_a_role():
    assert {entry.name for entry in PROPERTIES if entry.affects_result} == set(names_with_role(*Role))


def test_a_manifest_has_all_that_shapes_the_data_and_keeps_its_released_hash():
    manifest = Manifest.from_config(load_config(["workloada"], arguments=KEY_LENGTHS))
    assert set(manifest.properties) == set(names_with_role(Role.KEYS, Role.RECORDS))
    assert short_hash(LegacyTableSettingsHashInput(manifest)) == "f1eea2f9"
