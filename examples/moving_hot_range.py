"""A hot range of keys that moves through the table. On TiKV, the report's heat map shows it as a diagonal.

ycsbpy load -P moving_hot_range.py -p recordcount=100000 --threads 32
ycsbpy run -P moving_hot_range.py -p recordcount=100000 --threads 32 --target 1000 --duration 60s --report run.html
"""

from dataclasses import dataclass
from random import Random
from typing import Self

from ycsbpy import Config, Fields, Operation, OpKind, Phase, Workload

OPERATIONS_PER_LAP = 60_000


@dataclass
class MovingHotRange(Workload):
    """Nine operations in ten go to 5 % of the records. One in five is an update, and the others are reads."""

    records: int
    random_seed: int
    table = "moving"
    fields = Fields("stock")
    finds_all = True

    @classmethod
    def from_config(cls, config: Config, seed: int) -> Self:
        return cls(config.integer("recordcount"), seed)

    def draw(self, phase: Phase, number: int) -> Operation:
        if phase == Phase.LOAD:
            return Operation(number, OpKind.INSERT, f"item{number:09}", values={"stock": "0"})
        random = Random(self.random_seed << 64 | number)  # noqa: S311  not for secrets
        width = 0.05 if random.random() < 0.9 else 1
        position = (number / OPERATIONS_PER_LAP + width * random.random()) % 1
        key = f"item{int(position * self.records):09}"
        if random.random() < 0.2:
            return Operation(number, OpKind.UPDATE, key, values={"stock": str(number)})
        return Operation(number, OpKind.READ, key)
