"""etcd's subclass of ``Database``."""

from typing import TYPE_CHECKING

import grpc

from ycsbpy.databases.etcd.checks import check_job_allowed
from ycsbpy.databases.etcd.driver import EtcdDriver
from ycsbpy.databases.etcd.native import EtcdAdapter
from ycsbpy.databases.etcd.quota import stay_within_quota
from ycsbpy.databases.etcd.watcher import MemberWatcher
from ycsbpy.drivers.database import Database, Traits
from ycsbpy.jobs.participant import DatabaseParticipants, Participant

if TYPE_CHECKING:
    from collections.abc import Sequence
    from contextlib import AsyncExitStack

    from ycsbpy.config import Config
    from ycsbpy.drivers.database import JobToValidate
    from ycsbpy.jobs.running_job import RunningJob


class EtcdDatabase(Database):
    driver: EtcdDriver
    traits = Traits(supports_pessimistic_locks=False)

    def is_login_refusal(self, error: BaseException) -> bool:
        return isinstance(error, grpc.aio.AioRpcError) and error.code() is grpc.StatusCode.INVALID_ARGUMENT

    def driver_config(self) -> Config:
        return self.driver.config

    def server_address(self) -> str:
        return ",".join(member.address for member in self.driver.members.connectors)

    def timeouts(self) -> dict[str, float]:
        return {
            "etcd.timeout": self.driver.config.number("etcd.timeout"),
            "etcd.dial_timeout": self.driver.members.connector.connect_timeout_s,
        }

    def validate_job_before_connect(self, intent: JobToValidate) -> None:
        self.driver.suggest_blind_updates(intent)

    def create_engine_adapter(self) -> EtcdAdapter:
        return EtcdAdapter(self.driver.members, self.driver.config)

    def create_server_watcher(self) -> MemberWatcher:
        return MemberWatcher(self.driver.members, self.driver.request)

    def shard_term(self) -> str:
        return ""

    async def check_server_can_run_job(self, intent: JobToValidate) -> None:
        await check_job_allowed(self.driver.request, intent)

    async def may_read_stale_data(self) -> bool:
        return self.driver.config.boolean("etcd.serializable_reads")

    async def find_unavailable_servers(self) -> Sequence[str]:
        return await self.driver.members.find_unavailable()

    def list_participants(self, running: RunningJob) -> DatabaseParticipants:
        return DatabaseParticipants(guards=[_Quota(running)])


class _Quota(Participant):
    async def admit(self, stack: AsyncExitStack) -> None:
        running = self.running
        assert isinstance(running.driver, EtcdDriver)
        await stack.enter_async_context(stay_within_quota(running, running.driver.members, running.intent))
