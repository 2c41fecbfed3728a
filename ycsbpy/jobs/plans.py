"""Plans the phases of a job."""

from dataclasses import replace
from typing import TYPE_CHECKING

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.config.config import is_endless
from ycsbpy.config.outages import (
    outage_timeout_s_for_load,
    outage_timeout_s_for_run,
    retry_delays_for_load,
    stops_on_permanent_errors,
)
from ycsbpy.config.settings import allowed_misses, database_may_evict_records
from ycsbpy.jobs.worker_limits import error_if_job_cannot_use_workers
from ycsbpy.ops import Phase
from ycsbpy.runner.pacing import make_send_schedule
from ycsbpy.runner.plan import InsertRetryPolicy, PhasePlan
from ycsbpy.workload.base import hooks_of

if TYPE_CHECKING:
    from ycsbpy.jobs.job import Job
    from ycsbpy.workload.base import Workload


def phase_plans(job: Job, *, load_first: bool) -> list[PhasePlan]:
    """Plan the phases of a job: an optional preload, an optional warm-up, and finally the measured phase."""
    settings = job.settings
    shard = settings.shard
    measured = PhasePlan(
        phase=job.measured_phase,
        max_operations=settings.max_operations,
        clients=shard.operations_in_shard(settings.clients),
        clients_in_all_processes=0 if shard.is_unsharded else settings.clients,
        has_auto_clients=job.has_auto_clients,
        has_fixed_clients=job.declared_database.traits.has_fixed_clients,
        can_split_across_processes=error_if_job_cannot_use_workers(job) is None
        and job.preload_record_count is None,  # replay has no --workers
        target_rate=settings.target_rate,
        time_limit_s=settings.time_limit_s,
        measurement_window_s=job.outputs.measurement_window_s,
        report_interval_s=settings.report_interval_s,
        batch_size=settings.batch_size,
        ingest_method=job.ingest_method.value if job.ingest_method else "",
        reads_per_batch=job.reads_per_batch,
        insert_retries=InsertRetryPolicy(settings.max_retries, settings.retry_interval_s),
        give_up_after_s=settings.give_up_after_s,
        allowed_errors=settings.allowed_errors,
        missing_records_are_errors=_counts_misses(job),
        allowed_misses=allowed_misses(job.config),
        aborts_if_table_empty=not (
            job.needs_existing_data or job.config.as_go_ycsb or database_may_evict_records(job.config)
        ),
        slos=tuple(one for one in job.whole_phase_slos if shard.is_unsharded or one.of_target or one.figure != "rate"),
        has_rate_slo=any(one.figure == "rate" for one in job.whole_phase_slos),
        shard=shard,
        slo_abort_after_s=settings.slo_abort_after_s,
        stages=settings.stages,
        arrival_seed=job.seed if settings.arrivals == "poisson" else None,
        catch_up=settings.catch_up,
        engine=job.config.text("engine"),
        threads=job.config.integer("native.threads"),
    )
    if job.command == "load":
        measured = with_load_steps(_with_load_retries(measured, job), job.workload)
    else:
        is_timed = bool(settings.time_limit_s or settings.stages or is_endless(job.config))
        measured = replace(measured, max_outage_s=outage_timeout_s_for_run(job.config, is_timed=is_timed))
    if settings.stages:
        times = make_send_schedule(measured)
        assert times is not None
        length = times.end_ns / NS_PER_SECOND
        planned = times.count_operations_due_before(times.end_ns) * settings.batch_size
        measured = replace(measured, max_operations=planned, time_limit_s=min(length, settings.time_limit_s or length))
    plans = []
    if records := _count_records_to_preload(job, is_needed=load_first):
        load = PhasePlan(
            phase=Phase.LOAD,
            max_operations=records,
            clients=measured.clients if measured.has_fixed_clients else max(job.config.integer("threadcount"), 16),
            insert_retries=measured.insert_retries,
            give_up_after_s=measured.give_up_after_s,
            engine="python" if measured.engine == "python" else "auto",
        )
        plans.append(_with_load_retries(load, job))
    if settings.warmup_seconds:
        warmup = replace(
            measured,
            phase=Phase.WARMUP,
            max_operations=None,
            time_limit_s=settings.warmup_seconds,
            report_interval_s=0.0,
        )
        rates = (max(stage.start, stage.end) for stage in settings.stages)
        target = next((rate for rate in rates if rate), settings.target_rate)
        plans.append(replace(warmup, slos=(), stages=(), target_rate=target))
    plans.append(measured)
    return plans


def _counts_misses(job: Job) -> bool:
    """Whether a job's misses count: unless its workload declares them, and then too if the user has set a limit.

    YCSB's deletes race with its reads, so ``detect_data_loss`` applies the limit to the misses that this leaves.
    """
    has_limit = job.config.value("allowmisses") is not None
    return job.expects_all_records_to_exist or (has_limit and not job.adapter.deletes_oldest_records)


def _with_load_retries(plan: PhasePlan, job: Job) -> PhasePlan:
    retries = replace(plan.insert_retries, backoff_delays_s=retry_delays_for_load(job.config))
    plan = replace(plan, stops_on_permanent_errors=stops_on_permanent_errors(job.config))
    return replace(plan, insert_retries=retries, max_outage_s=outage_timeout_s_for_load(job.config))


def with_load_steps(plan: PhasePlan, workload: Workload) -> PhasePlan:
    """Return a copy of a load's ``plan`` that lists the workload's steps, such as "customers, then orders".

    The copy's record count is the sum over all steps. If the workload has no steps, return ``plan`` itself.
    """
    if (steps := hooks_of(workload).load_step_sizes) is None:
        return plan
    return replace(plan, load_step_sizes=steps, max_operations=sum(step.records for step in steps))


def _count_records_to_preload(job: Job, *, is_needed: bool) -> int | None:
    if job.preload_record_count is not None:
        return job.preload_record_count
    return job.adapter.count_records_to_preload(job.config) if is_needed else 0
