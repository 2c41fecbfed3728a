"""What workloads say about themselves."""

import ycsbpy
from ycsbpy import CoreWorkload, Operation, Phase, load_config
from ycsbpy.workload.region_boundaries import region_boundaries


def test_only_a_subclass_that_changes_the_operations_leaves_the_engine():
    class Same(CoreWorkload):
        pass

    class Shifted(CoreWorkload):
        def draw(self, phase, number):
            return super().draw(phase, number + 1)

    same, shifted = (kind.from_config(load_config(["workloadd"]), 1).with_seed(2) for kind in (Same, Shifted))
    assert (same.native_source, same.finds_all, same.appends_from) == (same.source, True, 1000)
    assert same.operation_names(Phase.RUN) == ["READ", "INSERT"]
    assert (type(shifted), shifted.native_source, shifted.finds_all, shifted.appends_from) == (Shifted, None, True, 0)


def test_a_users_workload_has_the_powers_that_it_declares():
    class Own(ycsbpy.Workload):
        finds_all = True
        kind_names = (*ycsbpy.Workload.kind_names, "peek")

        def draw(self, phase, number):
            return Operation(number, self.kind_names.index("peek"), b"a")

        def own_calls(self, driver, phase):
            return {self.kind_names.index("peek"): lambda operation: driver.read(self.table, operation.key, None)}

        def load_keys(self):
            return [b"d", b"b", b"a", b"c"]

    summary = ycsbpy.run(workload=Own(), driver=ycsbpy.MemoryDriver(), recordcount=1, operationcount=5)
    assert summary.by_kind["peek"].not_found == 5
    assert summary.problems[0].title == "Records not found"
    assert region_boundaries(Own(), 2) == [b"c"]
