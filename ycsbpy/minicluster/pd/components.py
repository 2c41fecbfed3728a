"""The components of one PD, for the HTTP API."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from ycsbpy.minicluster.pd.configuration import Configuration
    from ycsbpy.minicluster.pd.coordinator import Coordinator
    from ycsbpy.minicluster.pd.regionjobs import RegionJobs
    from ycsbpy.minicluster.pd.state import ClusterState
    from ycsbpy.proto import pdpb_pb2 as pdpb


@dataclass(frozen=True, slots=True)
class Pd:
    state: ClusterState
    member: pdpb.Member
    coordinator: Coordinator
    configuration: Configuration
    jobs: RegionJobs

    def configure(self, items: dict[str, Any], section: str = "") -> None:
        """Change settings, store them and use them. Raises ``ConfigurationError``."""
        self.coordinator.reconfigure(self.configuration.change(items, section))
