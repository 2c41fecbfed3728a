"""Guesses from a scenario script's SQL which database objects it created. Old ycsbpy releases did not track this
reliably.

A guess can be wrong, so ycsbpy never drops an object on the basis of one.
"""
# ruff: noqa: SLF001  these parts of Scenario are hidden from users

import json
from dataclasses import replace
from typing import TYPE_CHECKING

from ycsbpy.scenario.source_literals import collect_literals
from ycsbpy.tables.metadata.created_objects import CreatedObjects, SchemaCreationState
from ycsbpy.tables.metadata.kept_objects import ReasonNotToDrop

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ycsbpy.drivers.scenario_tables import DatabaseObject, ScenarioTableManager
    from ycsbpy.scenario.definition import Scenario
    from ycsbpy.tables.metadata.kept_objects import ObjectsKeptOnDrop

_LEGACY_VERSION_PREFIXES = ("0.1.", "0.2.", "0.3.", "0.4.", "0.5.")


def infer_created_objects(manifest: str, scenario: Scenario) -> CreatedObjects:
    """Return an empty list of created database objects, as the default when a load has saved no such list.

    If a release before 0.6.0 did the load, the list is flagged as incomplete, because those releases did not track all
    objects.
    """
    stored = json.loads(manifest)
    is_old = str(stored.get("version")).startswith(_LEGACY_VERSION_PREFIXES)
    if is_old and stored["workload"] == f"scenario {scenario.name}":
        return CreatedObjects(
            schema_state=SchemaCreationState.READY, is_incomplete_legacy_list=True, attempted_statement_hashes=None
        )
    return CreatedObjects(schema_state=SchemaCreationState.READY)


async def correct_legacy_ownership_metadata(
    created_objects: CreatedObjects, manager: ScenarioTableManager, scenario: Scenario
) -> tuple[CreatedObjects, ObjectsKeptOnDrop]:
    """Correct the list of droppable database objects that a ycsbpy release before 0.7.0 saved. Return the corrected
    list and the removed entries.

    Those releases also listed objects that the data load did not create. An entry is removed if:

    - the benchmark's per-run setup code (``before_run``) may have created or renamed the object; or
    - it is a table that the load's SQL does not create. Setup code that has since been deleted may have created it.
    """
    created_objects = replace(created_objects, checksums_of_schema_code={})
    if not (created_objects.objects or scenario._before_run_hooks_that_write):
        return created_objects, {}
    load_texts, run_texts = (
        _string_literals_in_schema_code(scenario),
        collect_literals(scenario._before_run_hooks_that_write),
    )
    created_by_load = _qualified_object_names((await manager.find_objects_named_in_ddl(load_texts)).created)
    created_by_run = _qualified_object_names((await manager.find_objects_named_in_ddl(run_texts)).created)
    renamed = (
        (await manager.find_objects_named_in_ddl([*load_texts, *run_texts])).rename_destinations if run_texts else ()
    )
    kept: ObjectsKeptOnDrop = {}
    for each in created_objects.objects:
        if each.reference in _qualified_object_names(renamed):
            kept[each] = ReasonNotToDrop.DOUBTFUL
        elif each.reference in created_by_run:
            kept[each] = ReasonNotToDrop.BEFORE_RUN
        elif each.reference not in created_by_load and (each.kind == "table" or scenario._before_run_hooks_that_write):
            kept[each] = ReasonNotToDrop.DOUBTFUL
    doubtful = {manager.table_id_that_survives_alter(each.identity) for each in renamed}
    tables = {
        name: identity
        for name, identity in created_objects.table_ids_by_name.items()
        if manager.table_id_that_survives_alter(identity) not in doubtful
    }
    return replace(
        created_objects,
        table_ids_by_name=tables,
        objects=tuple(each for each in created_objects.objects if each not in kept),
    ), kept


async def guess_objects_made_by_legacy_release(manager: ScenarioTableManager, scenario: Scenario) -> ObjectsKeptOnDrop:
    """Guess from a scenario script's SQL which existing tables, views and other objects it created. Releases before
    0.6.0 saved no complete list of them."""
    created, renamed = await manager.find_objects_named_in_ddl(
        [*_string_literals_in_schema_code(scenario), *collect_literals(scenario._before_run_hooks_that_write)]
    )
    return {each: ReasonNotToDrop.UNLISTED for each in created if each not in renamed}


def _string_literals_in_schema_code(scenario: Scenario) -> list[str]:
    return collect_literals([*scenario.schema_steps.values(), *scenario._after_load_steps.values()])


def _qualified_object_names(objects: Iterable[DatabaseObject]) -> set[str]:
    return {each.reference for each in objects}
