"""Building blocks for workloads: key and length distributions, key names, fields and rows.

Each part can be used alone in a custom workload or generator. Random values are generated in native code.

``compose`` converts the parts to properties. The result is validated, reported and reproducible like a property file,
and runs in the native engine with no Python code per operation.

    import ycsbpy
    from ycsbpy.workload import compose as parts

    properties = parts.compose(
        mix=parts.Mix(read=0.7, update=0.2, scan=0.1),
        keys=parts.HotspotKeys(data=0.1, operations=0.9),
        names=parts.KeyNames(prefix="device", digits=12, order="ordered"),
        fields=parts.Fields(count=4, length=parts.UniformLength(16, 256)),
        scans=parts.UniformLength(1, 50),
    )
    ycsbpy.load(properties=properties, recordcount=100_000, threadcount=64)

``ext/common/generators/drawing.md`` defines each distribution exactly.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING, ClassVar

from ycsbpy._native.workload import format_record_key
from ycsbpy.config import make_config
from ycsbpy.config.settings import YCSB_ZIPFIAN_EXPONENT
from ycsbpy.drivers.rowcodec import RowCodec
from ycsbpy.ops import Phase
from ycsbpy.workload.core import CoreWorkload

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

__all__ = [
    "ConstantLength",
    "ExactZipfianKeys",
    "ExponentialKeys",
    "Fields",
    "HistogramLength",
    "HotspotKeys",
    "KeyNames",
    "Keys",
    "LatestKeys",
    "Length",
    "Mix",
    "RowCodec",
    "SequentialKeys",
    "UniformKeys",
    "UniformLength",
    "ZipfianKeys",
    "ZipfianLength",
    "compose",
]

Properties = dict[str, object]


@dataclass(frozen=True, slots=True)
class Mix:
    """The operation mix, as a relative weight for each kind of operation."""

    read: float = 0.0
    update: float = 0.0
    insert: float = 0.0
    scan: float = 0.0
    read_modify_write: float = 0.0
    delete: float = 0.0

    def properties(self) -> Properties:
        """Return the YCSB properties for this operation mix."""
        return {
            "readproportion": self.read,
            "updateproportion": self.update,
            "insertproportion": self.insert,
            "scanproportion": self.scan,
            "readmodifywriteproportion": self.read_modify_write,
            "deleteproportion": self.delete,
        }


# ---- key distributions


@dataclass(frozen=True, slots=True)
class Keys:
    """The base class of key distributions, which choose the record for each operation. ``law`` is the distribution's
    name."""

    law: ClassVar[str]

    def properties(self) -> Properties:
        """Return the YCSB properties for this key distribution."""
        return {"requestdistribution": self.law}

    def draw(self, records: int, seed: int, count: int) -> Iterator[int]:
        """Sample ``count`` record numbers from 0 to ``records - 1``.

        Raises ``PropertyError`` for invalid settings, and ``ValueError`` if there are no records.
        """
        if records < 1:
            raise ValueError("there are no records to choose from")
        drawn = {"recordcount": records, "operationcount": count, "fieldlength": 1, "fieldcount": 1}
        workload = _make_workload(seed, {**drawn, **Mix(read=1).properties(), **self.properties()})
        return (workload.draw(Phase.RUN, number).key_number for number in range(count))


@dataclass(frozen=True, slots=True)
class UniformKeys(Keys):
    """A key distribution in which all records are equally likely."""

    law: ClassVar[str] = "uniform"


@dataclass(frozen=True, slots=True)
class _ZipfKeys(Keys):
    exponent: float = YCSB_ZIPFIAN_EXPONENT

    def properties(self) -> Properties:
        """Return the YCSB properties for this key distribution."""
        other = {} if self.exponent == YCSB_ZIPFIAN_EXPONENT else {"zipfian.exponent": self.exponent}
        return {"requestdistribution": self.law, **other}


@dataclass(frozen=True, slots=True)
class ZipfianKeys(_ZipfKeys):
    """A Zipfian key distribution, with the hot records scattered over the table.

    With the default ``exponent`` of 0.99, it matches YCSB, which only approximates Zipf's law. With any other exponent,
    it follows the law exactly.
    """

    law: ClassVar[str] = "zipfian"


@dataclass(frozen=True, slots=True)
class ExactZipfianKeys(_ZipfKeys):
    """A key distribution that follows Zipf's law exactly, with the hot records scattered over the table. Unlike in
    YCSB, no two popularity ranks map to the same record."""

    law: ClassVar[str] = "zipfian-exact"


@dataclass(frozen=True, slots=True)
class LatestKeys(_ZipfKeys):
    """A key distribution that favours the newest records, using an exact Zipfian distribution over the current record
    count."""

    law: ClassVar[str] = "latest"


@dataclass(frozen=True, slots=True)
class SequentialKeys(Keys):
    """A key distribution that visits the records in order."""

    law: ClassVar[str] = "sequential"


@dataclass(frozen=True, slots=True)
class HotspotKeys(Keys):
    """A key distribution with a hot set of records. For example, ``data=0.2, operations=0.8`` sends 80% of the
    operations to 20% of the records."""

    law: ClassVar[str] = "hotspot"
    data: float = 0.2
    operations: float = 0.8

    def properties(self) -> Properties:
        """Return the YCSB properties for this key distribution."""
        return {
            "requestdistribution": self.law,
            "hotspotdatafraction": self.data,
            "hotspotopnfraction": self.operations,
        }


@dataclass(frozen=True, slots=True)
class ExponentialKeys(Keys):
    """An exponential key distribution: ``percentile`` per cent of the operations go to the newest ``fraction`` of the
    records."""

    law: ClassVar[str] = "exponential"
    percentile: float = 95.0
    fraction: float = 0.8571428571

    def properties(self) -> Properties:
        """Return the YCSB properties for this key distribution."""
        return {
            "requestdistribution": self.law,
            "exponential.percentile": self.percentile,
            "exponential.frac": self.fraction,
        }


# ---- length distributions


@dataclass(frozen=True, slots=True)
class Length:
    """The base class of length distributions, for values (in bytes) or scans (in records)."""

    def of_values(self) -> Properties:
        """Return the YCSB properties that apply this distribution to value lengths."""
        raise NotImplementedError

    def of_scans(self) -> Properties:
        """Return the YCSB properties that apply this distribution to scan lengths. Raises ``ValueError`` if scans do
        not support it."""
        raise ValueError(f"scans have no {type(self).__name__}")

    def draw(self, seed: int, count: int) -> Iterator[int]:
        """Sample ``count`` lengths. Raises ``PropertyError`` for invalid settings."""
        workload = _make_workload(seed, {"recordcount": count, "fieldcount": 1, **self.of_values()})
        for number in range(count):
            values = workload.draw(Phase.LOAD, number).values
            assert values is not None
            yield len(values["field0"])


@dataclass(frozen=True, slots=True)
class ConstantLength(Length):
    """A fixed length for values or scans."""

    length: int

    def of_values(self) -> Properties:
        """Return the YCSB properties that apply this distribution to value lengths."""
        return {"fieldlengthdistribution": "constant", "fieldlength": self.length}

    def of_scans(self) -> Properties:
        """Return the YCSB properties that apply this distribution to scan lengths."""
        return UniformLength(self.length, self.length).of_scans()


@dataclass(frozen=True, slots=True)
class UniformLength(Length):
    """A uniform length distribution, from the minimum ``least`` to the maximum ``most``."""

    law: ClassVar[str] = "uniform"
    least: int
    most: int

    def of_values(self) -> Properties:
        """Return the YCSB properties that apply this distribution to value lengths."""
        return {"fieldlengthdistribution": self.law, "minfieldlength": self.least, "fieldlength": self.most}

    def of_scans(self) -> Properties:
        """Return the YCSB properties that apply this distribution to scan lengths."""
        return {"scanlengthdistribution": self.law, "minscanlength": self.least, "maxscanlength": self.most}


@dataclass(frozen=True, slots=True)
class ZipfianLength(UniformLength):
    """A length distribution that follows Zipf's law, so short lengths are the most common. ``least`` is the minimum and
    ``most`` the maximum."""

    law: ClassVar[str] = "zipfian"


@dataclass(frozen=True, slots=True)
class HistogramLength(Length):
    """A length distribution read from a YCSB histogram file.

    The file is tab-separated. Its first line has ``BlockSize`` and a size in bytes, and each further line has a bucket
    and a count.
    """

    file: str

    def of_values(self) -> Properties:
        """Return the YCSB properties that apply this distribution to value lengths."""
        return {"fieldlengthdistribution": "histogram", "fieldlengthhistogram": self.file}


# ---- key and record formats


@dataclass(frozen=True, slots=True)
class KeyNames:
    """The format that turns a record number into a key. The number is zero-padded to ``digits``. ``order`` is
    ``hashed``, which scatters consecutive records, or ``ordered``."""

    prefix: str = "user"
    digits: int = 1
    order: str = "hashed"

    def key(self, number: int) -> bytes:
        """Return the key of record ``number``. Raises ``ValueError`` if ``order`` is invalid."""
        return format_record_key(number, prefix=self.prefix, zeropadding=self.digits, order=self.order)

    def properties(self) -> Properties:
        """Return the YCSB properties for this key format."""
        return {"keyprefix": self.prefix, "zeropadding": self.digits, "insertorder": self.order}


@dataclass(frozen=True, slots=True)
class Fields:
    """The layout of a record's fields.

    - ``count``: the number of fields.
    - ``length``: the distribution of value sizes.
    - ``prefix``: the start of each field name, as in ``field0``, ``field1``, ….
    - ``checked``: whether values are derived from the key and the field name, so that reads can be verified.
    """

    count: int = 10
    length: Length = field(default_factory=lambda: ConstantLength(100))
    prefix: str = "field"
    checked: bool = False

    def names(self) -> list[str]:
        """Return the field names in order."""
        return [f"{self.prefix}{number}" for number in range(self.count)]

    def codec(self) -> RowCodec:
        """Return the codec that encodes these fields as a TiKV value, in go-ycsb's format."""
        return RowCodec(self.names())

    def properties(self) -> Properties:
        """Return the YCSB properties for this record layout."""
        made = {"fieldcount": self.count, "fieldnameprefix": self.prefix, "dataintegrity": self.checked}
        return {**made, **self.length.of_values()}


def compose(
    *,
    mix: Mix,
    keys: Keys | None = None,
    names: KeyNames | None = None,
    fields: Fields | None = None,
    scans: Length | None = None,
) -> Properties:
    """Combine the parts of a workload into properties for ``load`` and ``run``. Omitted parts get YCSB's defaults.

    Raises ``PropertyError`` for invalid values, and ``ValueError`` for a length distribution that scans do not support.
    """
    made = mix.properties()
    for part in (keys, names, fields):
        if part is not None:
            made |= part.properties()
    if scans is not None:
        made |= scans.of_scans()
    make_config(made)
    return made


def _make_workload(seed: int, properties: Mapping[str, object]) -> CoreWorkload:
    return CoreWorkload.from_config(make_config(properties), seed)
