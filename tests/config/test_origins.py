"""Logic depends on the fields of a setting's origin, not on its label."""

import pickle
from pathlib import Path

from ycsbpy.config import load_config
from ycsbpy.config.origins import Origin, builtin_workload_name_of, is_setting_from_resumed_load


def test_origins_reach_a_worker_with_their_fields():
    config = pickle.loads(pickle.dumps(load_config(["workloada"], ["seed=1"])))
    assert config.origin("seed") is Origin.PROPERTY_FLAG
    assert builtin_workload_name_of(config.origin("recordcount")) == "workloada"


def test_a_label_alone_decides_nothing(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("shipped orders").write_text("recordcount=5\n")
    assert not load_config(["shipped orders"]).is_example("recordcount")
    assert load_config(["workloada"]).is_example("recordcount")
    assert not is_setting_from_resumed_load("--resume")
