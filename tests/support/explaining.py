"""Diagnoses a summary without the metrics of stores."""

from dataclasses import replace

from concluding import concluded

from ycsbpy.measure.diagnosis import Diagnosis
from ycsbpy.measure.facts import facts_of, with_facts
from ycsbpy.measure.objectives import Objective
from ycsbpy.report.formatting.diagnosis import format_diagnosis


def explained(summary, *objectives):
    limits = replace(facts_of(summary).limits, slos=tuple(map(Objective.parse, objectives)))
    recorded = Diagnosis(0, stores=summary.diagnosis.stores if summary.diagnosis else ())
    return concluded(with_facts(replace(summary, diagnosis=recorded), limits=limits))


def why(summary):
    return " ".join(text for _, text in format_diagnosis(summary))
