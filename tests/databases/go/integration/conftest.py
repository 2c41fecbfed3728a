import shutil

import pytest
from tiny_checkout import TinyStore


@pytest.fixture
def tiny(tmp_path):
    return TinyStore(tmp_path)


@pytest.fixture(scope="session")
def checked_records(tmp_path_factory):
    store = TinyStore(tmp_path_factory.mktemp("loaded"))
    store.load(dataintegrity=True)
    return store.file


@pytest.fixture
def loaded(tiny, checked_records):
    shutil.copy(checked_records, tiny.file)
    return tiny
