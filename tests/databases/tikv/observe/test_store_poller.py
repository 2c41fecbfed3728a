"""The events and the watcher of changes share their polls of PD."""

import asyncio
import threading
from types import SimpleNamespace

from ycsbpy.config import TikvSettings, make_config
from ycsbpy.databases.tikv.observe.participants import PdEvents, Settling
from ycsbpy.databases.tikv.observe.pd_http import PdHttp
from ycsbpy.databases.tikv.observe.settling import SettlingWatcher


def test_one_thread_lists_the_stores_for_events_and_settling(monkeypatch):
    askers, has_updated, update = set(), threading.Event(), SettlingWatcher.update

    def get(_pd, path):
        if path != "/stores":
            return {}
        askers.add(threading.current_thread())
        return {"stores": [{"store": {"id": 1, "state_name": "Up"}}]}

    def update_and_tell(watcher, listing):
        update(watcher, listing)
        if watcher.stores:
            has_updated.set()

    async def run_phase(_request):
        assert has_updated.wait(60)
        return SimpleNamespace(started_wall_ns=0)

    monkeypatch.setattr(PdHttp, "get", get)
    monkeypatch.setattr(SettlingWatcher, "update", update_and_tell)
    job = SimpleNamespace(
        settings=SimpleNamespace(shard=SimpleNamespace(index=0), start_at_ns=None),
        outputs=SimpleNamespace(write_log=None),
        config=SimpleNamespace(boolean=lambda _name: True),
        capacity_search=None,
        during=None,
        command="load",
    )
    running = SimpleNamespace(job=job, add_events=list)
    events = PdEvents(running, TikvSettings.from_config(make_config({"tikv.pd": "127.0.0.1:1"})))

    async def run_job():
        async with events.surround_job():
            await Settling(events).surround_phase(run_phase, SimpleNamespace(with_observer=lambda _: None))

    asyncio.run(run_job())
    [thread] = askers
    thread.join(60)
    assert not thread.is_alive()
