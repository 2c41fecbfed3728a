"""Diagnoses a summary without the metrics of stores."""

from dataclasses import replace

from ycsbpy.diagnosis.conclusion import diagnose
from ycsbpy.measure.objectives import Objective
from ycsbpy.report.formatting.diagnosis import format_diagnosis
from ycsbpy.runner.run_problems import with_diagnosis


def explained(summary, *objectives):
    summary = replace(summary, objectives=tuple(Objective.parse(text).judge(summary) for text in objectives))
    return with_diagnosis(summary, diagnose(summary, summary.diagnosis.stores if summary.diagnosis else ()))


def why(summary):
    return " ".join(text for _, text in format_diagnosis(summary))
