"""The number of CPUs that this process can use, and how busy the machine is."""

import os
from contextlib import suppress
from pathlib import Path


def usable_cpus() -> int:
    """Return the number of CPUs in this process's affinity mask, or of all CPUs where there is no mask (macOS)."""
    return len(os.sched_getaffinity(0)) if hasattr(os, "sched_getaffinity") else os.cpu_count() or 1


def usable_cores() -> int:
    """Return the number of CPUs that this process and its children can keep busy, given a container's CPU quota."""
    quota = cpu_quota()
    return usable_cpus() if quota is None else max(1, min(usable_cpus(), int(quota + 0.5)))


def cpu_quota(cgroups: Path = Path("/sys/fs/cgroup"), cgroup_file: Path = Path("/proc/self/cgroup")) -> float | None:
    """Return the tightest CPU quota of this process's cgroup and its ancestors, in CPUs; ``None`` without a limit."""
    try:
        lines = cgroup_file.read_text(errors="replace").splitlines()
    except OSError:
        return None
    quotas = []
    for _, controllers, path in (line.split(":", 2) for line in lines if line.count(":") >= 2):
        if controllers and "cpu" not in controllers.split(","):
            continue
        # Version 2 names no controllers. A container may see its own group as the root, and not under its path.
        root, group = cgroups / ("cpu" if controllers else ""), Path(path.lstrip("/"))
        files = ("cpu.cfs_quota_us", "cpu.cfs_period_us") if controllers else ("cpu.max",)
        for folder in (group, *group.parents):
            with suppress(OSError, ValueError):  # no limit is "max" or -1
                allowed, period = (int(word) for file in files for word in (root / folder / file).read_text().split())
                if allowed > 0 and period > 0:
                    quotas.append(allowed / period)
    return min(quotas, default=None)


def read_host_cpu_ticks() -> dict[str, float]:
    """Return this machine's total and busy CPU time in clock ticks, or an empty dict without ``/proc/stat``.

    This supplements the metrics of a local database server, which do not cover the whole machine.
    """
    try:
        with Path("/proc/stat").open("rb") as file:
            ticks = [*map(float, file.readline().split()[1:9])]
    except OSError, ValueError:
        return {}
    return {"machine_ticks": sum(ticks), "machine_busy_ticks": sum(ticks) - sum(ticks[3:5])}
