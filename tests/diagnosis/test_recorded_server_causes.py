"""The rules name the cause that was planted in a recorded run on a real server, and no other."""

from dataclasses import replace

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


@pytest.mark.parametrize(("times_as_many_calls", "is_blamed"), [(1, True), (1000, False)])
def test_own_code_is_blamed_for_locks_only_if_it_takes_longer_than_the_calls(times_as_many_calls, is_blamed):
    def multiplied(counts):
        return replace(counts, count=counts.count * times_as_many_calls, sum_ns=counts.sum_ns * times_as_many_calls)

    summary = recorded("sleep_with_a_lock-postgresql-untimed")
    reserve = summary.calls["reserve"]
    reserve = replace(reserve, statements={text: multiplied(counts) for text, counts in reserve.statements.items()})
    findings = diagnose_again(replace(summary, calls={"reserve": reserve}), summary.diagnosis).findings
    [locks] = [finding for finding in findings if finding.rule == "conflicts"]
    assert ("own code" in locks.evidence) == is_blamed
