"""The manifest: the properties that determine a table's keys and rows.

A load stores the manifest in the database, outside the loaded table. Later commands read it
(``fill_config_from_table_metadata``), so that the user need not repeat the properties.
"""

from __future__ import annotations

import json
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, NoReturn

from ycsbpy.config import Rank
from ycsbpy.config.masking import MASK, mask_secrets_by_legacy_rules, secret_fingerprint
from ycsbpy.config.properties import PROPERTY_TABLE, names_with_role
from ycsbpy.config.property_class import Role
from ycsbpy.config.settings import PROPORTION_PROPERTIES
from ycsbpy.config.values import format_value, printable
from ycsbpy.errors import PropertyError
from ycsbpy.formats import VersionedFormat
from ycsbpy.version import __version__
from ycsbpy.wording import format_command
from ycsbpy.workload.registry import BANK_TRANSFER_WORKLOAD_NAME, CORE_WORKLOAD_NAMES, ConfigWithWorkload

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Mapping

    from ycsbpy.config import Config
    from ycsbpy.errors import UsageError

MANIFEST_METADATA_KEY, DROP_IN_PROGRESS_KEY, DELETES_METADATA_KEY = "", "drop", "deletes"
"""The keys of three entries in a table's metadata: the manifest, the "drop in progress" marker, and the ranges of
deleted records."""
CLAIM_METADATA_KEY = "claim"
"""The name of the metadata entry which shows that a benchmark has taken a table that has no manifest."""
CREATED_TABLES_METADATA_KEY = "created"
"""The name of the metadata entry that lists the tables created by a scenario's load."""
INGESTED_RANGES_METADATA_KEY = "ingested"
"""The name of the metadata entry that lists the finished key ranges, until ``load --ingest`` is complete."""
TABLES_EMPTIED_METADATA_KEY = "emptied"
"""The metadata key of the flag "the workload may have deleted all rows". While the flag is set, empty tables are not
reported as data loss."""
UNACKED_INSERTS_METADATA_KEY = "inserts"
"""The key under which a run saves its list of unacknowledged inserts in the database. In a multi-process run, the
further processes use ``inserts-1``, ``inserts-2`` and so on."""

MANIFEST_FORMAT = VersionedFormat("table description", version_key="format")

_REQUIRED_PROPERTIES = (
    "profile",
    "recordcount",
    "fieldcount",
    "fieldlength",
    "fieldlengthdistribution",
    "fieldnameprefix",
    "keyprefix",
    "zeropadding",
    "insertorder",
    "dataintegrity",
)
"""The properties that every stored manifest has at its top level. They are part of the format, so never add one."""

_OPTIONAL_DEFAULTS = {
    name: PROPERTY_TABLE[name].default or ""
    for name in sorted(names_with_role(Role.KEYS, Role.RECORDS), reverse=True)  # sweep folders hash this order
    if name not in _REQUIRED_PROPERTIES
}
"""The other properties that shape keys or records, with their defaults. Only other values are stored."""
_DATASET_PROPERTIES = (*_REQUIRED_PROPERTIES, *_OPTIONAL_DEFAULTS)
_LOAD_ONLY_PROPERTIES = names_with_role(Role.LOAD)

_BUILT_IN_WORKLOADS = ("", "core", BANK_TRANSFER_WORKLOAD_NAME)


def properties_that_define_dataset(config: Config) -> dict[str, str]:
    """Return the properties that determine which records a table has, and what they contain."""
    shown = _as_displayed(config, *_DATASET_PROPERTIES, *_parameters_affecting_load(config))
    usual = _defaults_to_omit(config)
    return {name: text for name, text in shown.items() if text != usual.get(name)}


def _as_displayed(config: Config, *names: str) -> dict[str, str]:
    """Return the named properties as text, with secrets masked. This is much faster than ``config.everything()``."""
    return {name: config._display_value(name) for name in names}  # noqa: SLF001  ours


def _defaults_for_omitted_properties(config: Config) -> dict[str, str]:
    """Return the values to assume for properties that are absent from a manifest. A copy of a built-in scenario stores
    all its parameters, but can read the manifests of the original."""
    if not (names := _parameters_affecting_load(config)):
        return _defaults_to_omit(config)
    from ycsbpy.scenario.builtin_identity import parameters_omitted_from_manifest

    omitted = parameters_omitted_from_manifest(config.text("workload").removeprefix("scenario "))
    return {name: omitted[name] for name in names if name in omitted} | _defaults_to_omit(config)


def _defaults_to_omit(config: Config) -> dict[str, str]:
    """Return the values that a load does not store. They match older releases, which lacked these properties."""
    return {
        **_OPTIONAL_DEFAULTS,
        **(config.defaults_for_legacy_metadata() if isinstance(config, ConfigWithWorkload) else {}),
    }


def with_legacy_secret_masking(manifest: Mapping[str, str]) -> dict[str, str]:
    """Mask secret settings as older ycsbpy releases did, for comparison with settings that those releases saved.

    They also masked or omitted some harmless values, such as ``tokens=500``.
    """
    shown = {name: mask_secrets_by_legacy_rules(name, text) for name, text in manifest.items()}
    return {name: text for name, text in shown.items() if name in _REQUIRED_PROPERTIES or MASK not in text}


def _parameters_affecting_load(config: Config) -> list[str]:
    """Return the names of the scenario parameters that affect the load, excluding secrets."""
    names = config.params_affecting_loaded_data() if isinstance(config, ConfigWithWorkload) else ()
    return [name for name, text in _as_displayed(config, *sorted(names)).items() if MASK not in text]


def _parameters_affecting_ddl(config: Config) -> list[str]:
    """Return the names of the scenario parameters that affect how tables are created, but not which records are
    loaded."""
    names = config.schema_only_setting_names() if isinstance(config, ConfigWithWorkload) else ()
    return [name for name in _parameters_affecting_load(config) if name in names]


def _secret_fingerprints(config: Config) -> dict[str, str]:
    """Return a hash of each secret setting that affects the loaded data. The hashes are saved in place of the
    secrets."""
    parameters = config.params_affecting_loaded_data() if isinstance(config, ConfigWithWorkload) else ()
    shown = _as_displayed(config, *_DATASET_PROPERTIES, *_LOAD_ONLY_PROPERTIES, *parameters)
    return {name: _fingerprint_secret_property(config, name) for name, text in shown.items() if MASK in text}


def _fingerprint_secret_property(config: Config, name: str) -> str:
    return secret_fingerprint(str(config.value(name)))


@dataclass(frozen=True, slots=True)
class Manifest:
    """The record count and record format that a load stores in the database, for later commands to read.

    - ``properties``: the settings that determine the keys and rows, such as ``fieldcount``.
    - ``total_records``: the record count, including records left by earlier, larger loads.
    - ``workload``: the name of the workload that loaded the table.
    - ``properties_for_load_phase``: further settings that a resumed load must reuse, such as the TTL.

    The last two are empty for tables loaded by early releases.
    """

    properties: Mapping[str, str]
    total_records: int
    seed: int | None
    workload: str
    properties_for_load_phase: Mapping[str, str]
    explicit_properties: tuple[str, ...] | None = field(default=None, compare=False, repr=False)
    """The names of the properties that the user set explicitly for the load."""
    table_may_have_had_keys: bool = field(default=False, compare=False, repr=False)
    """False if the table is known to have been empty before its first load."""
    secret_fingerprints: Mapping[str, str] = field(default_factory=dict, compare=False, repr=False)
    """A hash of each secret setting, such as an encryption key, that the table was loaded with. Keyed by setting
    name."""
    parameters_affecting_ddl: tuple[str, ...] | None = field(default=None, compare=False, repr=False)
    """The names of the benchmark parameters that affect only the table definitions, not the rows. ``None`` if ycsbpy
    0.4.0 loaded the table."""
    is_ingested: bool = field(default=False, compare=False, repr=False)
    """Whether the load has sent the records as SST files, or in the order of their keys."""

    @classmethod
    def from_config(cls, config: Config, seed: int | None = None) -> Manifest:
        """Collect from ``config`` the settings that a load saves with its table, such as the record count and key
        format."""
        workload = config.text("workload")
        workload = "core" if workload in CORE_WORKLOAD_NAMES else workload
        properties = properties_that_define_dataset(config)
        secrets = _secret_fingerprints(config)
        given = tuple(name for name in properties | secrets if is_set_by_user(config, name))
        return cls(
            properties=properties,
            total_records=config.integer("recordcount"),
            seed=seed,
            workload=workload,
            properties_for_load_phase=_as_displayed(config, *_LOAD_ONLY_PROPERTIES),
            explicit_properties=given,
            secret_fingerprints=secrets,
            parameters_affecting_ddl=tuple(_parameters_affecting_ddl(config)),
        )

    @classmethod
    def parse(cls, text: str, table: str) -> Manifest | None:
        """Parse a table's saved load settings from JSON, or return ``None`` if the text is invalid. Raises
        ``NotSupportedError`` for a newer format version."""
        try:
            stored = json.loads(text)
            MANIFEST_FORMAT.check_version(stored, f"table {printable(table)}")
            usual = {name: str(stored[name]) for name in _REQUIRED_PROPERTIES}
            more = {name: str(value) for name, value in stored.get("more", {}).items()}
            workload = str(stored.get("workload", ""))
            was_examined = stored.get("examined") or workload.startswith("scenario ")
            return cls(
                properties=usual | more,
                total_records=max(int(stored.get("allrecords", 0)), int(str(stored["recordcount"]))),
                seed=int(stored["seed"]) if "seed" in stored else None,
                workload=workload,
                properties_for_load_phase={name: str(stored[name]) for name in _LOAD_ONLY_PROPERTIES if name in stored},
                explicit_properties=tuple(map(str, stored["given"])) if "given" in stored else None,
                table_may_have_had_keys=bool(stored.get("shared")) or not was_examined,
                secret_fingerprints={name: str(trace) for name, trace in stored.get("secrets", {}).items()},
                parameters_affecting_ddl=None if stored.get("schema") is None else tuple(map(str, stored["schema"])),
                is_ingested=stored.get("ingested") is True,
            )
        except AttributeError, KeyError, TypeError, ValueError, OverflowError, RecursionError:
            return None

    def serialize(self) -> str:
        info = {"allrecords": self.total_records, "seed": self.seed, "workload": self.workload, "version": __version__}
        signs = {
            "given": self.explicit_properties or (),
            "shared": self.table_may_have_had_keys,
            "examined": True,
            "secrets": dict(self.secret_fingerprints),
        }
        if self.is_ingested:
            signs["ingested"] = True
        more = dict(self.properties)
        usual = {name: more.pop(name) for name in _REQUIRED_PROPERTIES}
        parameters = {"more": more, "schema": self.parameters_affecting_ddl}
        return json.dumps(
            {**MANIFEST_FORMAT.version_field, **usual, **parameters, **self.properties_for_load_phase, **info, **signs}
        )

    @property
    def is_from_scenario(self) -> bool:
        """Whether a scenario loaded the table, which then holds arbitrary keys and values instead of YCSB rows."""
        return self.workload.startswith("scenario ")

    @property
    def is_from_built_in_workload(self) -> bool:
        """Whether the loaded records are YCSB's rows, and not those of a scenario or of a user's class."""
        return self.workload in _BUILT_IN_WORKLOADS

    @property
    def ttl(self) -> str:
        """The load's ``tikv.ttl``, or an empty string if its records do not expire."""
        text = self.properties_for_load_phase.get("tikv.ttl", "0")
        return "" if text == "0" else printable(text)

    @property
    def record_format(self) -> dict[str, str]:
        """The properties that define the record format, ignoring the record count."""
        return {**self.properties, "recordcount": ""}

    @property
    def data_generation_properties(self) -> dict[str, str]:
        """The properties that determine the contents of the loaded records. Parameters that affect only the DDL are
        excluded."""
        return {
            name: text for name, text in self.properties.items() if name not in (self.parameters_affecting_ddl or ())
        }

    def describe_other_shape(self, new: Manifest) -> str:
        """Describe the properties that give this load's records other keys or values than those of ``new``, as in
        "with fieldlength=700". Return an empty string if at most their number differs."""
        then = {**_OPTIONAL_DEFAULTS, **self.data_generation_properties, **self.properties_for_load_phase}
        now = {**_OPTIONAL_DEFAULTS, **new.data_generation_properties, **new.properties_for_load_phase}
        differences = [
            f"{name}={text}"
            for name, text in then.items()
            if name in now.keys() - {"recordcount", "tikv.ttl"}
            and text not in (now[name], mask_secrets_by_legacy_rules(name, now[name]))
        ]
        return f"with {' and '.join(differences)}" if differences else ""

    def ddl_params_with_unknown_values(self, config: Config) -> list[str]:
        """Return the names of the parameters that affect the table definitions, but whose values were not saved at load
        time.

        The list is empty unless an old ycsbpy release loaded the table.
        """
        return _parameters_affecting_ddl(config) if self.parameters_affecting_ddl is None else []

    def check_same_schema(self, config: Config, except_for: Collection[str] = ()) -> None:
        """Raise ``PropertyError`` if a parameter that affects the table definitions has changed since the tables were
        created. Call this before loading more records into them."""
        usual = {
            name: text
            for name, text in _defaults_for_omitted_properties(config).items()
            if name in _parameters_affecting_ddl(config)
        }
        wanted, loaded = usual | properties_that_define_dataset(config), {**usual, **self.properties}
        for name in (*(self.parameters_affecting_ddl or ()), *usual):
            if wanted.get(name, stored := loaded.get(name, "")) != stored and name not in except_for:
                _raise_conflict_with_loaded_data(
                    config, name, f"was created with {printable(stored)}; use the same setting, or drop the table"
                )

    def spell_like(self, stored: Manifest | None, config: Config) -> Manifest:
        """Return this manifest of ``config``, omitting the same defaults as ``stored``.

        A built-in scenario and its copy omit different ones, and the names of checkpoints depend on that.
        """
        usual = _defaults_for_omitted_properties(config)
        if stored is None or not self.is_from_scenario or stored.workload != self.workload:
            return self
        values = usual | dict(self.properties) | stored.secrets_stored_as_text(config)
        names = [*stored.properties, *(name for name in self.properties if values[name] != usual.get(name))]
        if {*names} != stored.properties.keys() or {*names} - values.keys():
            return self
        return replace(self, properties={name: values[name] for name in names})

    def secrets_stored_as_text(self, config: Config) -> dict[str, str]:
        """Return the values in ``config`` of the parameters that were not taken for secrets when this was stored."""
        names = _secret_fingerprints(config).keys() & self.properties.keys() - {*_DATASET_PROPERTIES}
        values = {name: config.value(name) for name in names}
        return {name: "" if value is None else format_value(value) for name, value in values.items()}

    def matches_workload(self, config: Config) -> bool:
        """Return whether the configured workload can use the records that this manifest describes."""
        workload = Manifest.from_config(config).workload
        return workload == self.workload or (workload in _BUILT_IN_WORKLOADS and self.workload in _BUILT_IN_WORKLOADS)

    def describe_parameter_changes(self, config: Config) -> str:
        """Describe the parameters that the scenario script's load function has gained or lost since the table was
        loaded. Return an empty string if there are none."""
        then, now = (
            self.properties.keys() - _DATASET_PROPERTIES,
            {*_parameters_affecting_load(config), *self.secrets_stored_as_text(config)},
        )
        implied = {*self.ddl_params_with_unknown_values(config), *_defaults_for_omitted_properties(config)}
        gained = (now - then - implied) & with_legacy_secret_masking(properties_that_define_dataset(config)).keys()
        changes = [f"without the parameter {name}" for name in sorted(gained)]
        changes += [
            f"with {name}={self.properties[name]}, which the load step no longer has" for name in sorted(then - now)
        ]
        return printable(" and ".join(changes), 400) if self.is_from_scenario else ""

    def properties_with_changed_defaults(self, config: Config) -> list[str]:
        """Return the names of the properties that the user has not set, and whose current default differs from the
        value that the table was loaded with."""
        names = _parameters_affecting_load(config)
        if self.is_from_scenario and self.explicit_properties is not None:
            names = [name for name in ("recordcount", *names) if name not in self.explicit_properties]
        now = config.everything()
        return [
            name
            for name in names
            if not is_set_by_user(config, name) and self.properties.get(name, now[name]) != now[name]
        ]

    def size_params_reduced_since_load(self, config: Config) -> dict[str, str]:
        """Return the size parameters that the user has set below their loaded values, such as ``warehouses=2`` after a
        load of 10. The run then uses only part of the data."""
        names = config.params_selecting_data_subset() if isinstance(config, ConfigWithWorkload) else ()
        loaded = {name: int(text) for name, text in self.properties.items() if name in names and text.isdecimal()}
        lower = (name for name in loaded if is_set_by_user(config, name) and config.integer(name) < loaded[name])
        return {name: str(config.integer(name)) for name in lower}

    def secret_params_changed_since_load(self, config: Config) -> list[str]:
        """Return the names of the secret properties that are known to differ from their values during the load."""
        known = config.properties.keys() - self.secrets_stored_as_text(config).keys()
        names = [name for name in self.secret_fingerprints if name in known]
        omitted = [
            name for name in self.explicit_properties or () if name in names and not is_set_by_user(config, name)
        ]
        return [
            name
            for name in names
            if name in omitted or self.secret_fingerprints[name] != _fingerprint_secret_property(config, name)
        ]

    def secret_params_missing_from_config(self, config: Config) -> list[str]:
        """Return the names of the secret settings that the user must pass again to resume a load, because secrets are
        never saved.

        Normally these are the secrets that the user passed to the original load. If an old ycsbpy release started the
        load, all secrets are required.
        """
        unknown = [
            name
            for name in _secret_fingerprints(config)
            if name not in self.secret_fingerprints and name not in self.properties
        ]
        return [
            name
            for name in (*self.secret_params_changed_since_load(config), *unknown)
            if not is_set_by_user(config, name)
        ]

    def apply_stored_properties(self, config: Config, values: Mapping[str, str], advice: str) -> Config:
        """Copy the settings that the table was loaded with (``values``) into ``config``, and return the result.

        Raises ``PropertyError`` if the user has set a conflicting value. ``advice`` is appended to the error message.
        """
        secrets = self.secrets_stored_as_text(config)
        table, wanted = printable(config.text("table")), config.everything() | secrets
        # A cluster must not set other ones.
        known = {*_DATASET_PROPERTIES, *_LOAD_ONLY_PROPERTIES, *_parameters_affecting_load(config), *secrets}
        usual = {
            name: value
            for name, value in _defaults_for_omitted_properties(config).items()
            if name not in self.properties
        }
        for name, stored in {**usual, **values}.items():
            if name not in known:
                continue
            if not is_set_by_user(config, name):
                if MASK in stored and stored != wanted[name]:
                    raise config.error(name, f"the table {table} was loaded with a secret in it; pass the value again")
                where = f"the manifest of the table {table}"
                config = config if wanted[name] == stored else config.with_value(name, stored, where)
            elif stored not in (wanted[name], mask_secrets_by_legacy_rules(name, wanted[name])):
                detail = "another value; leave it out" if name in secrets else f"{printable(stored)}; {advice}"
                _raise_conflict_with_loaded_data(config, name, f"was loaded with {detail}")
        return config


def is_set_by_user(config: Config, name: str) -> bool:
    """Return whether the user set a property. Example values in built-in workload files do not count."""
    return config.was_set(name) and not config.is_example(name)


def hint_to_repeat_size(config: Config, used: Mapping[str, str]) -> str:
    """Return the end of an advice to resume: the settings that shape the data, as flags. ``--resume`` needs them if the
    database has lost the manifest.

    ``config`` has the user's settings. ``used`` has those of the load, which may come from the table.
    """
    manifest, given = Manifest.from_config(config), config.everything()
    flags = [
        format_command("-p", f"{name}={used[name]}")
        for name in (*dict.fromkeys((*manifest.properties, *_OPTIONAL_DEFAULTS)), *manifest.properties_for_load_phase)
        if (is_set_by_user(config, name) or used[name] != given[name]) and MASK not in used[name]
    ]
    return f" (with {' '.join(flags)})" if flags else ""


def is_error_about_unset_property(config: Config, error: UsageError, *extra_names: str) -> bool:
    """Return whether a configuration error is about an unset property, such as ``recordcount``, that could be read from
    the table's metadata.

    ``extra_names`` lists further properties that can be read from there.
    """
    names = (
        *_DATASET_PROPERTIES,
        *_LOAD_ONLY_PROPERTIES,
        *_parameters_affecting_load(config),
        "insertcount",
        *extra_names,
    )
    # Errors from a custom workload class name their properties only in the message.
    about = error._properties if isinstance(error, PropertyError) else str(error)  # noqa: SLF001  ours
    return any(name in about and not is_set_by_user(config, name) for name in names)


def fill_config_from_dataset_manifest(config: Config, text: str, records: int = 0) -> Config:
    """Fill in the configuration from ``text``, the JSON of the settings that the table was loaded with.

    Raises ``PropertyError`` if the user has set a conflicting value, such as more records than the table has. If the
    table has grown since the load, pass its current size as ``records``.
    """
    table = printable(config.text("table"))
    manifest = Manifest.parse(text, table)
    if manifest is None and text.startswith('{"'):  # null stores have a row for every key
        reason = f"this version cannot read the manifest of the table {table}"
        return config.with_warning(f"{reason}, so set recordcount as for the load")
    if manifest is None or not manifest.matches_workload(config):
        return config
    values = {**manifest.properties, **manifest.size_params_reduced_since_load(config)}
    for warning in _changed_parameter_warnings(manifest, config, table):
        config = config.with_warning(warning)
    if is_set_by_user(config, "recordcount"):
        wanted, stored = config.integer("recordcount"), int(values.pop("recordcount"))
        if wanted > (records := max(records, manifest.total_records)):
            config = _reject_or_clamp_recordcount(manifest, config, records, _find_conflicts(config, values))
        if wanted < stored and config.rank("recordcount") < Rank.OPTION:
            part = f"only the first {wanted:,} of {stored:,} records of the table {table} are used"
            config = config.with_warning(f"{part} ({config.origin('recordcount')}: recordcount)")
    if config.is_through_link and not manifest.is_from_scenario:
        for name in list(_properties_that_a_link_keeps(config, values)):
            loaded, values[name] = values[name], config.everything()[name]
            if loaded != values[name]:
                used = f"the run has {name}={values[name]}"
                config = config.with_warning(f"the table {table} was loaded with {name}={printable(loaded)}; {used}")
    advice = _advise_on_conflicts(manifest, config, _find_conflicts(config, values))
    return _allow_expired_records(manifest.apply_stored_properties(config, values, advice), manifest)


def _properties_that_a_link_keeps(config: Config, loaded: Mapping[str, str]) -> Iterator[str]:
    """Yield the properties that a link does not take from the load, because its original knows nothing of that.

    The others still come from there, because with other values the run would miss records or damage them.
    """
    if loaded["dataintegrity"] == "false":
        yield from ("fieldlength", "fieldlengthdistribution")
    for name in ("fieldcount", "recordcount"):
        text = loaded.get(name, "")
        may_be_fewer = name == "recordcount" or loaded["dataintegrity"] == "false"
        if may_be_fewer and text.isdecimal() and 0 < config.integer(name) < int(text):
            yield name


def _allow_expired_records(config: Config, manifest: Manifest) -> Config:
    """Let a run without ``tikv.ttl`` miss the records that were loaded with one, unless the user has set a limit."""
    if not manifest.ttl or manifest.is_from_scenario or config.integer("tikv.ttl") or config.was_set("allowmisses"):
        return config
    return config.with_value("allowmisses", "100%", f"the manifest of the table {printable(config.text('table'))}")


def _find_conflicts(config: Config, loaded: Mapping[str, str]) -> dict[str, str]:
    """Return the load's values of the properties that the user has set otherwise, apart from ``recordcount``."""
    loaded, wanted = {**_defaults_for_omitted_properties(config), **loaded}, config.everything()
    return {
        name: loaded[name]
        for name in (*_DATASET_PROPERTIES, *_parameters_affecting_load(config))
        if name != "recordcount" and is_set_by_user(config, name)
        if loaded.get(name, wanted[name]) != wanted[name] and MASK not in loaded[name]
    }


def _format_flags(values: Mapping[str, str]) -> str:
    return " ".join(format_command("-p", f"{name}={text}") for name, text in values.items())


def _advise_on_conflicts(manifest: Manifest, config: Config, conflicts: Mapping[str, str]) -> str:
    """Return the flags that resolve all conflicts with the load, whose values ``conflicts`` has.

    ``--ignore-manifest`` is offered only if the run can work with the user's values.
    """
    advice = f"write {_format_flags(conflicts)}"
    loaded, wanted = {**_defaults_for_omitted_properties(config), **manifest.properties}, config.everything()

    def is_harmless(name: str) -> bool:
        if name in ("fieldcount", "fieldlength"):  # an SQL table has no room for more
            return loaded[name].isdecimal() and config.integer(name) < int(loaded[name])
        return name in ("fieldlengthdistribution", "recordcount")

    is_checked = loaded["dataintegrity"] != "false"
    if manifest.is_from_scenario or is_checked or not all(map(is_harmless, conflicts)):
        return advice
    needed = {
        name: loaded[name]
        for name in _DATASET_PROPERTIES
        if not is_set_by_user(config, name) and loaded.get(name, wanted[name]) != wanted[name]
    }
    if "recordcount" in conflicts:
        needed["allowmisses"] = "100%"
    return f"{advice}, or keep your value with --ignore-manifest {_format_flags(needed)}".rstrip()


def _changed_parameter_warnings(manifest: Manifest, config: Config, table: str) -> Iterator[str]:
    """Yield a warning for each benchmark parameter that has changed, or might have changed, since the table was
    loaded."""
    if changes := manifest.describe_parameter_changes(config):
        yield f"the table {table} was loaded {changes}; load it again if that changes its data"
    for name in manifest.ddl_params_with_unknown_values(config):
        if is_set_by_user(config, name):
            unknown = f"{name} shapes the schema, but the table {table} was loaded by a version that did not store it"
            yield f"{unknown}; load it again if it had another value"
    for name in manifest.secret_params_changed_since_load(config):
        yield f"the table {table} was loaded with another value of {name}, which is not stored"
    for name in manifest.properties_with_changed_defaults(config):
        used = f"{name}={printable(manifest.properties[name])} is used, not the default {config.everything()[name]}"
        yield f"{used}, because the table {table} was loaded with it"


def _reject_or_clamp_recordcount(manifest: Manifest, config: Config, records: int, conflicts: dict[str, str]) -> Config:
    """Reject a ``recordcount`` above the table's size (``records``) with ``PropertyError``.

    In go-ycsb compatibility mode, a run with only point reads over the whole table is adjusted instead, because go-ycsb
    users raise the count to make reads miss. With 100 records, ``recordcount=200`` becomes ``recordcount=100`` and
    ``absentreadfraction=0.5``.
    """
    wanted = config.integer("recordcount")
    values = {"recordcount": str(records), "absentreadfraction": f"{1 - records / wanted:.6g}"}
    flags = _format_flags(values)
    is_plain = not any(config.value(name) for name in (*PROPORTION_PROPERTIES[1:], "insertstart", "insertcount"))
    if not (config.as_go_ycsb and is_plain):
        advice = _advise_on_conflicts(manifest, config, {"recordcount": str(records), **conflicts})
        if config.text("workload") in CORE_WORKLOAD_NAMES and config.number("readproportion"):
            advice += f"; for reads that miss, write {_format_flags(values | conflicts)}"
        _raise_conflict_with_loaded_data(config, "recordcount", f"has {records} records; {advice}")
    for name, text in values.items():
        config = config.with_value(name, text, config.origin("recordcount"))
    return config.with_warning(f"the table has only {records:,} of {wanted:,} records, so reads miss as with {flags}")


def _raise_conflict_with_loaded_data(config: Config, name: str, detail: str) -> NoReturn:
    raise config.error(name, f"the table {printable(config.text('table'))} {detail}")
