"""The comparison of this machine's clock with PD's."""

from __future__ import annotations

from datetime import UTC, datetime
from types import SimpleNamespace

import pytest

from ycsbpy.databases.tikv.observe import clock_check
from ycsbpy.databases.tikv.observe.pd_http import PdHttp


@pytest.mark.parametrize(
    ("now_s", "words"), [(1063.5, "1 min 03 s ahead of PD's"), (1000.0, ""), (1002.4, ""), (995.5, "5.0 s behind PD's")]
)
def test_a_clock_that_differs_from_pds(monkeypatch: pytest.MonkeyPatch, now_s: float, words: str) -> None:
    def healthy(pd: PdHttp) -> bool:
        pd.date = datetime.fromtimestamp(1000, UTC)
        return True

    monkeypatch.setattr(PdHttp, "healthy", healthy)
    monkeypatch.setattr(clock_check, "time", SimpleNamespace(time=lambda: now_s))
    warnings = clock_check.clock_skew_warnings(["127.0.0.1:1"], None)
    assert [words in warning for warning in warnings] == [True] * bool(words)


def test_without_an_answer_there_is_no_warning(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(PdHttp, "healthy", lambda _: False)
    assert clock_check.clock_skew_warnings(["127.0.0.1:1"], None) == []
