"""Functions that query and control a cluster's PD over HTTP."""

from __future__ import annotations

import json
import urllib.error
import urllib.request
from typing import Any

from processes import until

__all__ = ["pd_get", "pd_post", "still_leaders", "transfer_leader"]


def pd_get(address: str, path: str) -> Any:
    """GET the JSON at a path below ``/pd/api/v1``."""
    with urllib.request.urlopen(f"http://{address}/pd/api/v1{path}", timeout=10) as response:
        return json.load(response)


def pd_post(address: str, path: str, **values: Any) -> None:
    """POST values as JSON. Raises ``urllib.error.HTTPError``."""
    request = urllib.request.Request(f"http://{address}/pd/api/v1{path}", json.dumps(values).encode())
    urllib.request.urlopen(request, timeout=10).close()


def still_leaders(address: str) -> None:
    """Stop PD from moving leaders by itself."""
    pd_post(address, "/config", **{"leader-schedule-limit": 0})


def transfer_leader(address: str, region_id: int, store_id: int = 0) -> None:
    """Let PD move a Region's leader to a store, and wait until it is there.

    By default, this is the next store that has a replica. Each try looks for it again, because PD may move replicas.
    """
    path = f"/region/id/{region_id}"
    before = pd_get(address, path)["leader"].get("store_id", 0)
    refusal = ""

    def there() -> bool:
        nonlocal refusal
        region = pd_get(address, path)
        leader = region["leader"].get("store_id", before)
        if leader == store_id or (not store_id and leader != before):
            return True
        others = sorted(peer["store_id"] for peer in region["peers"])
        target = store_id or next((store for store in others if store > before), others[0])
        try:
            pd_post(address, "/operators", name="transfer-leader", region_id=region_id, to_store_id=target)
        except urllib.error.HTTPError as error:  # PD may be moving a replica there, or away
            with error:
                refusal = error.read().decode()
        return False

    assert until(there, 60.0), f"region {region_id} does not get the wanted leader: {refusal}"
