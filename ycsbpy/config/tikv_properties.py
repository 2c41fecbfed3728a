"""Defines the properties of the TiKV client and its connections."""

from ycsbpy.config.property_class import Property, Refusal, Role, Section, Tool
from ycsbpy.config.values import Kind
from ycsbpy.flag import Flag

_TOOLS_GO_YCSB = (Tool.GO,)
_TIKV_DOC_SECTION = Section.TIKV

TIKV_PROPERTIES = (
    Property(
        "tikv.pd",
        Kind.LIST,
        None,
        "Addresses of PD, HOST:PORT, separated by commas.",
        _TIKV_DOC_SECTION,
        _TOOLS_GO_YCSB,
        minimum=1,
        _flag=Flag(
            "--pd", "HOST:PORT", "Address of TiKV's PD. [default: the property tikv.pd, else a cluster on this machine]"
        ),
        example="127.0.0.1:2379",
        unset="a running playground, else a PD on 127.0.0.1:2379, else an embedded cluster, started for the command",
        differs="go-ycsb uses 127.0.0.1:2379; here the commands also work without a running cluster",
        affects_result=False,
    ),
    Property(
        "tikv.driver",
        Kind.CHOICE,
        "auto",
        "The client: native (ycsbpy's own engine), tikv-client (Rust), python (pure Python), or "
        "another installed driver. auto chooses the fastest available one that supports the settings.",
        _TIKV_DOC_SECTION,
        choices=("auto", "native", "tikv-client", "python"),
        extensible=True,
        _role=Role.CLIENT,
    ),
    Property(
        "tikv.type",
        Kind.CHOICE,
        "raw",
        "TiKV's interface: raw, or txn, where each operation and each batch is one transaction.",
        _TIKV_DOC_SECTION,
        _TOOLS_GO_YCSB,
        choices=("raw", "txn", "coprocessor"),
        refused=(Refusal("the coprocessor interface is not supported; use raw or txn", ("coprocessor",)),),
        _role=Role.CLIENT,
    ),
    Property(
        "tikv.async_commit",
        Kind.BOOL,
        "true",
        "Whether to use async commit: a transaction succeeds after its prewrite, and its keys are committed in the "
        "background. Only for tikv.type=txn.",
        _TIKV_DOC_SECTION,
        _TOOLS_GO_YCSB,
        _role=Role.CLIENT,
    ),
    Property(
        "tikv.one_pc",
        Kind.BOOL,
        "true",
        "Whether to use one-phase commit if one request can write all keys. Only for tikv.type=txn.",
        _TIKV_DOC_SECTION,
        _TOOLS_GO_YCSB,
        _role=Role.CLIENT,
    ),
    Property(
        "tikv.pessimistic",
        Kind.BOOL,
        "false",
        "Whether a transaction locks records before it reads them for a change. Others wait for the lock instead of "
        "failing with a write conflict. Only for tikv.type=txn.",
        _TIKV_DOC_SECTION,
        _role=Role.CLIENT,
    ),
    Property(
        "txn.retries",
        Kind.INT,
        "0",
        "Maximum number of retries of a transaction after a write conflict, a deadlock or a serialization failure. "
        "In scenarios, the default is 100 on every database. YCSB's workloads have it only with tikv.type=txn.",
        _TIKV_DOC_SECTION,
        minimum=0,
        maximum=1_000_000,
        _role=Role.CLIENT,
    ),
    Property(
        "txn.timestamps",
        Kind.INT,
        "1",
        "Timestamps that a transaction takes from PD for a one-phase or async commit. With 2, it takes another one "
        "before it writes, as go-ycsb and TiDB do. Only for tikv.type=txn.",
        _TIKV_DOC_SECTION,
        minimum=1,
        maximum=2,
        _role=Role.CLIENT,
    ),
    Property(
        "tikv.replica_read",
        Kind.CHOICE,
        "leader",
        "Which replica of a Region serves reads and scans: its leader, a random follower, or any of them (mixed). "
        "Followers return current data. If one fails, the leader is asked. Only for tikv.driver=native.",
        _TIKV_DOC_SECTION,
        choices=("leader", "follower", "mixed"),
        _role=Role.CLIENT,
        _applies_to_probes=False,
    ),
    Property(
        "tikv.apiversion",
        Kind.CHOICE,
        "V1",
        "The API version that the cluster is configured for. Versions other than V1 need tikv.driver=native. With V2, "
        "TiKV keeps old values until something, such as TiDB, raises PD's GC safe point.",
        _TIKV_DOC_SECTION,
        _TOOLS_GO_YCSB,
        choices=("V1", "V1TTL", "V2"),
        _role=Role.CLIENT,
    ),
    Property(
        "tikv.keyspace",
        Kind.TEXT,
        "DEFAULT",
        "Name of the keyspace in PD, for tikv.apiversion=V2.",
        _TIKV_DOC_SECTION,
        _role=Role.CLIENT,
    ),
    Property(
        "tikv.conncount",
        Kind.INT,
        "0",
        "Connections to each store. With 0, tikv.driver=native opens one for every 16 clients, up to the number of a "
        "store's gRPC threads or of its cores less one, and other drivers open one. native uses at least one per OS "
        "thread, and fewer if the limit of open files (ulimit -Hn) is too low.",
        _TIKV_DOC_SECTION,
        _TOOLS_GO_YCSB,
        minimum=0,
        maximum=1024,
        differs="go-ycsb opens 128, which needs up to twice the CPU time because fewer operations share a packet",
        _role=Role.CLIENT,
    ),
    Property(
        "tikv.batchsize",
        Kind.INT,
        "128",
        "Maximum number of commands per message of tikv.driver=native. Messages never wait for more commands. The "
        "other drivers send each operation separately.",
        _TIKV_DOC_SECTION,
        _TOOLS_GO_YCSB,
        minimum=1,
        maximum=65536,
        _role=Role.CLIENT,
    ),
    Property(
        "tikv.timeout",
        Kind.DURATION,
        "60",
        "Timeout of one operation in seconds, including retries. A write that exceeds it counts as unknown.",
        _TIKV_DOC_SECTION,
        minimum=0.001,
        maximum=3600,
        differs="go-ycsb allows 30 s for each attempt and 40 s for the pauses between them; both outlast an election",
        _role=Role.CLIENT,
    ),
    Property(
        "tikv.ttl",
        Kind.SECONDS,
        "0",
        "Seconds after which written data expire; 0 means never. The cluster must use V1TTL or V2.",
        _TIKV_DOC_SECTION,
        minimum=0,
        maximum=2**31 - 1,
        _role=Role.LOAD,
        _applies_to_probes=False,
    ),
    Property(
        "tikv.cf",
        Kind.CHOICE,
        "default",
        "The column family of the keys. Writes to lock and write crash real stores, and are refused.",
        _TIKV_DOC_SECTION,
        choices=("default", "lock", "write"),
        _role=Role.CLIENT,
    ),
    Property(
        "tikv.ca",
        Kind.PATH,
        "",
        "CA certificates for the cluster, in PEM format. This turns TLS on.",
        _TIKV_DOC_SECTION,
        _role=Role.CLIENT,
    ),
    Property(
        "tikv.cert",
        Kind.PATH,
        "",
        "Client certificate in PEM format, if the cluster requires one.",
        _TIKV_DOC_SECTION,
        _role=Role.CLIENT,
    ),
    Property(
        "tikv.key",
        Kind.PATH,
        "",
        "Private key of the client certificate, in PEM format.",
        _TIKV_DOC_SECTION,
        _role=Role.CLIENT,
    ),
)
