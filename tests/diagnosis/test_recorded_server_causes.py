"""The rules name the cause that was planted in a recorded run on a real server, and no other."""

import pytest
from planted_causes import PLANTED, recorded

from ycsbpy.diagnosis.conclusion import diagnose_again

OF_THE_CLIENT = {"few_clients", "client_cpu", "other_programs"}
"""These tell about the machine on which the runs were recorded."""


@pytest.mark.parametrize("planted", PLANTED, ids=lambda planted: planted.name)
def test_only_the_planted_cause_is_named(planted):
    summary = recorded(planted.name)
    diagnosis = diagnose_again(summary, summary.diagnosis)
    assert not diagnosis.is_short
    causes = [finding for finding in diagnosis.findings if finding.rule not in OF_THE_CLIENT]
    assert [finding.rule for finding in causes] == ([planted.rule] if planted.rule else [])
    for finding in causes:
        assert planted.words in f"{finding.evidence} {finding.advice}"
