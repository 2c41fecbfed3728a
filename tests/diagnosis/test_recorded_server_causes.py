"""The rules name the cause that was planted in a recorded run on a real server, and no other."""

import pytest
from planted_causes import PLANTED, recorded

from ycsbpy.diagnosis.conclusion import diagnose_again
from ycsbpy.measure.diagnosis import subject_in

OF_THE_CLIENT = {"few_clients", "client_cpu", "other_programs"}
"""These tell about the machine on which the runs were recorded."""


@pytest.mark.parametrize("planted", PLANTED, ids=lambda planted: planted.name)
def test_only_the_planted_cause_is_named(planted):
    summary = recorded(planted.name)
    diagnosis = diagnose_again(summary, summary.diagnosis)
    assert not diagnosis.is_short
    causes = [finding for finding in diagnosis.findings if finding.rule not in OF_THE_CLIENT]
    assert [each.rule for each in causes if each.rule != planted.also] == ([planted.rule] if planted.rule else [])
    if planted.rule:
        assert planted.words in str(causes[0])
    if planted.statement:
        assert subject_in(diagnosis).text.startswith(planted.statement)
        assert not planted.rule or diagnosis.findings[0].rule == planted.rule
