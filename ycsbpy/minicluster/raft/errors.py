"""The exceptions of the Raft package.

::

    RaftError                     (ClusterError)
    ├── RaftConfigError           a setting is out of range, or two settings conflict
    ├── ProposalDroppedError      the proposal was not appended; it can be retried
    ├── ConfChangeError           the current configuration does not allow this configuration change
    ├── StorageError              the storage cannot return the requested data
    │   ├── CompactedError            the entries were compacted
    │   ├── UnavailableError          the entries are beyond the end of the log
    │   └── TemporarilyUnavailableError   the snapshot is not ready yet; retry later
    └── LogCorruptionError        an invariant is broken; stop the node so that the damage does not spread
"""

from ycsbpy.errors import ClusterError


class RaftError(ClusterError):
    """Base class of all errors of the Raft package."""


class RaftConfigError(RaftError):
    """A setting is invalid, or two settings conflict. The message names them."""


class ProposalDroppedError(RaftError):
    """A proposal was not appended to any log."""


class ConfChangeError(RaftError):
    """The current configuration does not allow this configuration change."""


class StorageError(RaftError):
    """Base class of the errors that a storage raises if it cannot return entries or a snapshot."""


class CompactedError(StorageError):
    """The requested entries were compacted."""


class UnavailableError(StorageError):
    """The requested entries are beyond the end of the log."""


class TemporarilyUnavailableError(StorageError):
    """The snapshot is not ready yet. Retry later."""


class LogCorruptionError(RaftError):
    """The log contradicts itself or the leader. Durable data was lost, or there is a bug."""
