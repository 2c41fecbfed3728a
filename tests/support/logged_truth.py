"""What has really happened in a drawn job, computed from the log of its simulated store alone."""

import math
from bisect import bisect_left, bisect_right
from itertools import accumulate, pairwise


class Truth:
    """What has really happened, by the store's log."""

    def __init__(self, example):
        self.example, self.log, settings = example, example.store.log, example.settings
        self.target = settings.get("target")
        self.count = settings.get("operationcount") or settings.get("recordcount")
        first_attempts = (
            {one.key: one for one in reversed(self.log)}.values() if example.command == "load" else self.log
        )
        self.last_sent = settings.get("duration") or max(one.arrived for one in first_attempts)
        self.successes = sorted(one.ended for one in self.log if one.is_ok)
        self.failures = [one for one in self.log if not one.is_ok]

    def share_of_target(self):
        """The store has caught up with a request when only the request's own work is left.

        If it hangs at the end, the requests that would still have been under way anyway are not missing yet.
        """
        due = self.count or self.target * self.last_sent
        caught_up = sorted(one.ended - one.work for one in self.log if one.is_ok)
        end = max(due / self.target, self.last_sent)
        moments = [end, *(at for at in caught_up if at > end)]
        shares = [bisect_right(caught_up, at + 1e-6) / (self.target * at) for at in moments]
        if self.hang_at(end):
            under_way = min(self.target * self.example.store.latency, self.most_in_flight())
            shares.append(bisect_right(self.successes, end) / (self.target * end - under_way))
        return max(shares)

    def has_known_share(self):
        """A stall before the first response looks like the store's latency."""
        outages = self.example.store.outages
        return bool(self.target) and not (outages and outages[0].start < min(one.ended for one in self.log))

    def has_clear_outages(self):
        """Whether the store is quick and keeps up between its outages."""
        store, clients, target = self.example.store, self.example.settings["threadcount"], self.target or 0
        has_spare_clients = clients == "auto" or clients > 3 * target * store.latency
        return store.latency < 0.1 and store.capacity > target and has_spare_clients

    def hang_at(self, second):
        outages = self.example.store.outages
        return next((one for one in outages if one.effect == "hang" and one.start < second < one.end), None)

    def gaps(self, shortest):
        """Return the stretches without a success that began before the last request, of reads or else of writes."""
        found = []
        for is_write in {one.is_write for one in self.log}:
            times = sorted(one.ended for one in self.log if one.is_ok and one.is_write == is_write)
            pairs = pairwise([*times, max([self.last_sent, *times])])
            found.append([(start, end) for start, end in pairs if min(end, self.last_sent) - start >= shortest])
        return max(found, key=total)

    def throughput(self, start, end):
        """Return the share of the normal throughput between two seconds. It was normal before the run."""
        count = bisect_left(self.successes, end) - bisect_left(self.successes, start)
        return (count / self.example.normal_rate + max(0, -start)) / (end - start)

    def worst(self, seconds):
        last = math.floor(self.last_sent + (0.1 if self.target else 0))
        return min(self.throughput(end - seconds, end) for end in range(1, last + 1))

    def most_in_flight(self):
        changes = sorted([*((one.arrived, 1) for one in self.log), *((one.ended, -1) for one in self.log)])
        return max(accumulate(change for _, change in changes))

    def last_disturbed(self):
        """Return when the last request ended that failed, hung, or was part of catching up."""
        seconds = range(1, math.floor(self.last_sent) + 1)
        catching_up = [end for end in seconds if self.throughput(end - 1, end) > 1.1 and self.target]
        longest_wait = 0.1 if self.target else 0.1 + self.example.settings["threadcount"] / self.example.store.capacity
        hit = [one.ended for one in self.log if not one.is_ok or one.ended - one.arrived - one.work > longest_wait]
        retried = {one.key for one in self.failures} if self.example.command == "load" else ()
        hit += [one.ended for one in self.log if one.key in retried]
        return max([0, *catching_up, *hit, *(end for _, end in self.gaps(0.25))])


def total(gaps):
    return sum(end - start for start, end in gaps)


def is_outage_certain(truth, outages):
    """Whether the run has seen enough of an outage, and of a healthy store, that it must report one."""
    first, last, end = outages[0], outages[-1], truth.last_sent
    if first.start > end - 3.2:
        return bool(truth.gaps(2.1))
    if first.share < 1 and first.effect == "fail" and truth.example.command == "load":
        return False  # its retries hide the errors
    if first.share < 1 and first.start < 1 and last.end > end - 3.2:
        return False
    return min(one.end - one.start for one in outages) >= 3 or bool(truth.gaps(1.5) or truth.failures)


def has_final_backlog(log):
    """Whether even the luckiest of the last requests had to queue."""
    return min(one.ended - one.arrived - one.work for one in log[-600:]) > 0.1
