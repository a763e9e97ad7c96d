# Every setting of a Vicinal server, each with its default. A setting that is
# left out has the value shown here; an unknown one is an error.
#
#     vicinal serve -c vicinal.yaml
#
# An environment variable overrides the file: VICINAL_SECTION__KEY, for example
# VICINAL_SERVER__ADDRESS=127.0.0.1:9000 or VICINAL_STORAGE__DIRECTORY=/var/lib/vicinal.
# Nested settings go on in the same way: VICINAL_SERVER__TLS__KEY.

# Where gRPC is served, and by how many threads.
server:
  # Address and port of gRPC. Port 0 takes a free one.
  address: 127.0.0.1:7878
  # Without a user or a key, addresses that others can reach are refused unless
  # this is true. Set it only on a network you trust.
  insecure: false
  # Threads that serve requests. 0: one per core.
  worker_threads: 0
  # How long a new connection may take to send the first bytes of HTTP/2.
  # 1 to 86,400,000.
  handshake_timeout_ms: 10000
  # How often an idle connection is asked whether it lives. 0: never.
  keepalive_interval_ms: 60000
  # How long the answer to that may take before the connection is closed.
  # 1 to 86,400,000.
  keepalive_timeout_ms: 20000
  # How long a shutdown waits for requests in flight before it cuts them off.
  # 0 to 86,400,000.
  shutdown_grace_ms: 30000
  # The age at which a connection is asked to leave, so that its client certificate
  # is checked again. Requests in flight finish. At most 86,400,000.
  # 0: never, but after a minute for a connection with a certificate on the HTTP port.
  connection_age_ms: 0
  # Whether the Rust and Python clients and other nodes may send many calls on one gRPC stream.
  # Turn it off behind a proxy that balances or checks each request.
  multiplex: true
  # TLS. The files are PEM. They are read again every 10 seconds and on SIGHUP.
  # A path may start with $CREDENTIALS_DIRECTORY, which systemd sets.
  tls:
    # The file of the server's certificate, followed by its intermediates. Empty: no TLS.
    certificate: ""
    # The file of its private key, without a passphrase.
    key: ""
    # The file of the authorities that sign client certificates.
    client_ca: ""
    # Whether clients show certificates: none, optional or required.
    clients: none

# JSON, the console, metrics and health, over HTTP: /v1, /console, /metrics, /healthz, /readyz.
http:
  # Address and port; not those of gRPC. server.insecure holds for it, too.
  address: 127.0.0.1:7879
  # Connections at once for metrics, health and profiles; more are closed. Those for JSON
  # and the console count against limits.max_connections. 1 to 65,536.
  max_connections: 64
  # The fields of server.tls, for this port. null: the same as there. {}: no TLS.
  # /healthz and /readyz are always answered without TLS, too.
  tls: null
  # The origins of the web pages that may call the API, such as https://app.example.org.
  # The console needs none.
  origins: []
  # A server without users answers JSON only under `localhost`, an IP address or one of
  # these names. With server.insecure, any name without a dot counts too.
  hosts: []

# The endpoint for agents, POST /mcp on http.address; see docs/mcp.md.
mcp:
  # Whether it is served.
  enabled: false
  # Whether it has the tools `upsert` and `delete`. The caller still needs the right.
  writes: false

# Clients of Milvus, which server.address answers too.
milvus:
  # A second address for gRPC, with the TLS and the rules of server.address. Milvus' clients
  # assume the port 19530. null: none.
  address: null
  # Bytes of one of their requests. It also has to fit into limits.request_bytes.
  # 4,096 to 1,073,741,824.
  message_bytes: 268435456

# Credentials. Users, keys and roles are made with `vicinal users`, `keys` and `roles`.
auth:
  # auto: requests need credentials once there is a user or a key, or jwt is set.
  # always: a start without any writes an admin key to admin.key in the data
  # directory, and /metrics needs credentials on loopback, too.
  required: auto
  # Tokens of an identity provider.
  jwt:
    # A JWKS file with the provider's keys. It is reloaded like the files of TLS.
    keys_file: ""
    # The `iss` that tokens must have.
    issuer: ""
    # The `aud` that tokens must have.
    audience: ""
    # The token's field that lists roles. Dots lead into nested objects.
    roles_claim: roles
    # Claims for row rules, each with the token's field: { tenant: org.id }.
    claims: {}

# The audit log: refused requests, and changes of access and of collections.
audit:
  # auto, always or never. auto leaves out changes of collections on an open server.
  enabled: auto
  # Its folder. Empty: `audit` in the data directory.
  directory: ""
  # Collections whose writes are logged, too: ["*"], ["shop/*", "default/docs"].
  writes: []
  # Collections whose reads are logged, too.
  reads: []
  # A new file is started each day, and at this size. 4 KiB to 1 GiB.
  file_bytes: 104857600
  # The number of files that are kept. 2 to 100,000.
  max_files: 30

# Where data is kept, and the log of all writes.
storage:
  # The data directory; made if it is missing; used by one server at a time.
  directory: data
  # Size from which the log goes on in a new file, or an eighth of disk_reserve_bytes if that
  # is less and not 0. 1 MiB to 1 GiB.
  log_file_bytes: 67108864
  # Size of the whole log from which the segment that keeps its oldest file is sealed
  # early, so that the log can be purged. 4 MiB to 1 TiB.
  log_max_bytes: 1073741824
  # Recent log entries kept in memory. 0 to 64 GiB.
  log_cache_bytes: 33554432
  # Free disk space below which writes are refused with RESOURCE_EXHAUSTED, so
  # that sealing, deleting and purging the log always have room. What the files of rows
  # in memory will take must be free as well. From twice as much on writes are slowed down;
  # index builds wait rather than take more than half of it, merges that give back more
  # than they write may take most of it, and snapshots that would leave less are refused.
  # A sixteenth of it, 32 MiB at most, is kept in the file SPARE: it goes when something
  # else has filled the disk, so that deletes still have room.
  disk_reserve_bytes: 536870912
  # The size of the disk, as far as this server is concerned. Free space is then this less
  # the files in the data directory, or what the disk has free if that is less. An L2 in the
  # data directory counts with its whole size. It must exceed disk_reserve_bytes and that L2
  # together. 0: the real size; else at least 16 MiB.
  limit_bytes: 0
  # Whether segment and index files are mapped, so that the system decides what of
  # them is in memory. If not, all of each is read into memory when it is opened, and
  # counts against memory.limit_bytes: for file systems on which maps are slow, or end
  # the process when a read fails. While a snapshot is taken it holds all of them a
  # second time.
  mmap: true
  # How often this node reads all files of its shards again and checks them, as
  # `vicinal verify -c` does. The time counts across restarts. 0: never.
  verify_s: 604800

# The past, from which `vicinal undo`, `undrop` and `clone --at` take their rows.
history:
  # How long deleted and replaced rows, and dropped collections and columns, stay on the
  # disk. 0: not at all. At most ten years.
  keep_s: 86400
  # The most that they take on this node; the oldest go first. 0: they stay until less is
  # free than four times storage.disk_reserve_bytes, or than a tenth of the free space and
  # the past together.
  bytes: 0
  # The feed needs the ids and shard keys of erased rows, to tell its readers of their deletes.
  # false: they stay only in memory, and a restart ends the cursors that still need them.
  # true: they stay on the disk for keep_s.
  store_erased_ids: false

# The store in which far collections keep their vectors, and the caches in front of it:
# L1 in memory and L2 on SSD. Raft does not replicate far values: they are as safe as the store.
tiering:
  # s3://bucket/prefix, or a directory on a large disk, as an absolute path or file:///path.
  # All nodes of a cluster name the same store. Credentials of buckets are the environment's.
  # The server also starts while the store is away. Empty: nothing can be far.
  store: ""
  # The size of L1. 0: an eighth of the memory limit; else at least 1 MiB.
  l1_bytes: 0
  # The folder of L2, for this server alone. Empty: `cache` in the data directory.
  l2_directory: ""
  # The size of L2, 32 MiB to 1 TiB. On the disk of the data directory, all of it counts as used
  # from the start. 0: a quarter of its disk or of storage.limit_bytes, but at most 16 GiB and half
  # of the free space, and at least 32 MiB.
  l2_bytes: 0
  # Which pieces leave a full L1: frequency, those read least often, or lru, those read longest ago.
  eviction: frequency
  # L1 forgets pieces that were not read for so many seconds. 1 to 31,536,000.
  idle_s: 3600
  # What is loaded before it is asked for. frequency: the most read lists, after a start and
  # after a merge. time: a collection before an hour in which it was read a day or a week ago.
  # correlation: a collection that is often read soon after another. []: nothing.
  warm_up: [frequency]
  # How far columns are packed: none, lz4, zstd, or auto, which chooses by size. Vectors are
  # never packed.
  compression: auto
  # Requests to the store at once. 0: 128 for a bucket, 8 for a directory. At most 4,096.
  requests: 0
  # The age in seconds at which a sealed segment of a far collection goes to the store.
  # 0 to 31,536,000.
  pack_after_s: 60
  # Seconds between two sweeps, which remove objects that no segment names. 1 to 31,536,000.
  sweep_s: 3600
  # Seconds for which such an object stays, and at least two sweeps. 0 to 31,536,000.
  keep_s: 86400
  # The tier of new collections that name none: near, or far, which needs a store.
  tier: near
  # For new collections that name none: a shard of a far collection stays near until its
  # vectors have this size.
  far_above_bytes: 0

# The threads that search.
search:
  # How many, and as many for scrolls, aggregates and counts that take long. 0: one per core.
  threads: 0
  # Whether each is bound to its core.
  pin_threads: true
  # The cores that they may use, as in 0-3,8. Empty: all that the process may use.
  cores: ""
  # Whether every segment lies on a NUMA node, in whose memory its index is copied and
  # whose threads search it as far as they have time; else the machine is taken for one
  # node. Machines of one node are the same either way.
  numa: true
  # Predicted microseconds of a thread, for each thread, of searches that run on the
  # threads or wait for them: about the longest that one waits. More get RESOURCE_EXHAUSTED
  # with the predicted cost and when to come again. Databases take turns by cost; each may
  # have at most as much as all leave free, so one alone has half. Scrolls, aggregates and
  # counts may have as much again. Those that take less than ten hand-offs to a thread
  # (vicinal machine), half a millisecond at least and one at most, run where they arrive.
  # Under overload, a request waits about this long at most for such a thread.
  # 1,000 to 3,600,000,000.
  max_waiting_us: 2000000
  # Queries of one request (SearchBatch), or of searches that wait for a thread, that go over
  # rows together, so that these are read once for all. 1 to 1,024.
  batch_queries: 64
  # Copies of indexes in memory with large pages, which are searched faster than
  # files: bytes, and at most a quarter of the machine's memory. 0: none.
  hot_index_bytes: 4294967296
  # Indexes of the rows alone that pass a filter, made in memory where searches by it have
  # taken as long as that takes: bytes, and at most a quarter of the machine's memory. 0: none.
  partial_index_bytes: 1073741824
  # Free buffers for vectors and found rows that each thread keeps for its searches:
  # bytes. 0 to 1 GiB; 0: every search allocates its own.
  scratch_bytes: 4194304
  # Buffers of each of ten sizes that a search thread begins with, as far as they fit,
  # the small ones first. 0 to 16.
  scratch_buffers: 2
  # Whether searches are planned by how fast this machine is, which is measured at the
  # first start, by a thread of low priority while requests are served already: about a
  # second of one core, and memory of four times the last cache. Else they are planned as
  # on a typical machine.
  profile_machine: true

# GPUs, by CUDA, which take a part in searches: sealed segments whose vectors they hold are
# searched there where that is predicted to be done sooner, exactly. The processor does
# what they do not, and all of it when they fail. They hold the vectors that spare it most.
gpu:
  # auto: those that there are; off; required: the server does not start without one.
  enabled: auto
  # Which, by the numbers that `vicinal machine` shows, as in [0, 2]. []: all.
  devices: []
  # Percent of each one's free memory at the start that vectors may take. 1 to 95.
  memory_percent: 80
  # Bytes of it instead. 0: by the percentage.
  memory_bytes: 0
  # Microseconds that the first query of a batch waits for others, of any request, over
  # the same segment. 0 to 100,000.
  gather_us: 100
  # Queries of a batch, as long as no single request has more. 1 to 16,384.
  batch_queries: 1024
  # Queries that wait for one GPU; the processor searches for more. 1 to 1,048,576.
  max_waiting_queries: 16384
  # Where compiled kernels are kept, so that only the first start compiles them; what
  # `make gpu-compile` built ahead is taken from there where there is no NVRTC. Empty: the
  # folder `kernels` of the data directory.
  kernel_directory: ""

# When a growing segment is frozen and sealed, whichever comes first: for
# collections that name nothing.
segments:
  # Rows. 1 to 16,777,216.
  max_rows: 262144
  # Bytes of writes since the segment began.
  max_bytes: 536870912
  # Seconds since the segment's first row.
  max_interval_s: 600

# Index parameters for vector columns that name nothing; configs/collection.yaml
# says more about each.
index:
  # AUTO: FLAT for small segments, from flat_below_rows on what is predicted to be best. Or
  # FLAT, IVF_FLAT, IVF_SQ8, IVF_PQ, IVF_RABITQ, SCANN, HNSW.
  kind: AUTO
  # Whose code: native, hnsw_rs, or faiss in builds that have it.
  engine: native
  # What AUTO, and parameters left to the server, are chosen for: latency, throughput
  # or memory.
  objective: latency
  # The mean recall of searches that ask for none. Above 0 and at most 1.
  min_recall: 0.95
  # AUTO: bytes of memory that searches of a column's sealed segments may keep busy. 0: what
  # all other indexes leave of 60 % of the server's memory.
  memory_budget: 0
  # FLAT, HNSW: codes compared before the rows: auto, none, sq8, rabitq; for HNSW
  # also sq4, inlined.
  codes: auto
  # HNSW: memory, or paged for disk.
  layout: memory
  # HNSW: links of a vertex above the ground layer, twice as many on it. 2 to 256.
  # With inlined codes it is rounded up to a multiple of 16.
  m: 16
  # HNSW: candidates kept while a vertex is linked. 4 to 4,096.
  ef_construction: 128
  # IVF, SCANN: lists. 1 to 65,536. 0: by the rows of the segment.
  lists: 0
  # IVF_PQ: bits of a product code, 4 or 8; IVF_RABITQ: bits a dimension, 1 to 8.
  # 0: 4 and 1.
  pq_bits: 0
  # IVF_PQ, SCANN: product codes of a row. 1 to the dimension. 0: by the dimension.
  pq_subvectors: 0
  # AUTO: segments with fewer rows stay FLAT.
  flat_below_rows: 4096

# Other nodes. With these defaults the server is a cluster of one node, and has no peer port.
cluster:
  # Where the peer port listens, as IP:PORT. Set it on the first node, so that others can join.
  # Empty: no peer port. A node with `join` or `secret_file`, and one that has had peers, then takes
  # server.address with a port that is higher by 2.
  address: ""
  # HOST or HOST:PORT at which other nodes reach the peer port. A name is resolved for each
  # connection. Empty: `address`, with the machine's name in place of 0.0.0.0.
  advertise: ""
  # HOST or HOST:PORT at which clients reach gRPC. Empty: server.address, with the host of
  # `advertise` in place of 0.0.0.0.
  advertise_client: ""
  # Nodes that may let this one in, as HOST or HOST:PORT. Give their gRPC addresses (the default port
  # is 7878) or their peer addresses. The list may name this node too. A member asks there for
  # nodes that are not at their known addresses. In a variable, separate the addresses by commas.
  join: []
  # The file with a token of `vicinal cluster invite`. It is read only until the node has joined.
  token_file: ""
  # The file with a secret of `vicinal cluster secret`, for nodes that start together. They wait
  # for `vicinal cluster init`, and requests to them always need credentials.
  secret_file: ""
  # Any name of up to 64 bytes. Replicas of a shard are put into different zones where possible.
  zone: ""
  # A leader that is silent for one to two times this long is replaced. Give all nodes the same
  # value. 300 to 60,000.
  election_ms: 600
  # The replicas of a node that is silent for this long are made anew on others. 1 to 31,536,000.
  replace_after_s: 900
  # After its start, a node is ready once it has caught up. It waits this long for groups that have
  # no leader, and is then ready without them. 0 to 3,600.
  ready_wait_s: 10
  # The rate at which this node fetches segments and indexes from others. 0: no limit; else at
  # least 65,536.
  files_bytes_per_second: 0
  # How a read chooses a replica: `least` takes the one with the least work ahead, `round_robin`
  # each in turn, and `hash` always the same one for a collection and a filter.
  balance: least
  # How many of 100 searches may be sent to a second replica when the first is slow. 0 to 100.
  hedge_percent: 5
  # How old the state behind a read with the consistency `bounded` may be. 100 to 3,600,000.
  bounded_ms: 1000

# Writes on their way through the Raft log, which has two threads: one that writes and
# syncs the log for all collections, one that applies.
raft:
  # Writes of one shard that wait for the log; more get RESOURCE_EXHAUSTED.
  # 1 to 1,048,576.
  max_waiting: 4096
  # Bytes of writes that wait, of all collections. 50,331,649 to 64 GiB.
  max_waiting_bytes: 268435456

# Sealing segments, building their indexes, and merging them.
flush:
  # Threads that write sealed segments. 0: by the number of cores: 2 for up to 4,
  # 4 for up to 8, else 6.
  workers: 0
  # Index builds in the works at once, and as many merges. 0: half as many as there are
  # threads that write segments. Up to three more builds run beside these, so that no
  # collection waits for the builds of another.
  build_workers: 0
  # Threads that build indexes, at low priority. 0: one per core.
  build_threads: 0
  # Flushes, builds, merges and copies to memory that wait, of each kind; those beyond are
  # asked for again a moment later. 1 to 1,048,576.
  max_waiting: 1024
  # Whether segments are merged in the background: small ones of one size, and those
  # of whose rows more than one in five is deleted, whose disk space then comes back.
  compaction: true

# How much memory the server may use. Deletes, reads and drops always go on.
memory:
  # Bytes; at least 67,108,864. 0: the machine's memory, or the limit of the
  # container, of the control group or of `ulimit -d` if that is less.
  limit_bytes: 0
  # Percent of it from which caches and index builds give way, growing segments are
  # sealed early and writes slow down. 5 to refuse_percent.
  slow_percent: 80
  # Percent of it from which writes are refused with RESOURCE_EXHAUSTED. 10 to 100.
  refuse_percent: 90

# What databases and collections may use; what is not named is not limited. Beyond it
# requests get RESOURCE_EXHAUSTED, with the quota's name and when to come again.
#
#     quotas:
#       databases:
#         tenant: { rows: 10000000, cpu_share: 0.5 }
#       collections:
#         words: { memory_bytes: 1073741824, requests_per_s: 1000 }
#         tenant/words: { disk_bytes: 10737418240, bytes_per_s: 1000000 }
quotas:
  # By database, for all of its collections together. rows, memory_bytes (growing
  # segments, id maps, tombstones, builds, copies of indexes, files that are not
  # mapped), disk_bytes (files, packs, and rows that are about to become files), cpu_share (of all
  # search threads' time, above 0, at most 1; searches, scrolls, aggregates and counts by
  # filter use it up), requests_per_s, bytes_per_s (of request messages).
  databases: {}
  # By collection: its name in the default database, else database/name.
  collections: {}

# What one client, and all of them together, may ask for.
limits:
  # Connections for gRPC and JSON; more are closed at once. Each takes an open file, of which
  # the server takes as many as its process may have. 1 to 1,048,576.
  max_connections: 16384
  # Requests in flight on one connection. 1 to 65,536.
  max_streams_per_connection: 1024
  # Requests in flight over all connections; more get RESOURCE_EXHAUSTED at once
  # instead of waiting. 1 to 1,048,576.
  max_requests: 8192
  # Bytes of request messages being received or served at once, over all
  # connections, with what they are decoded to; more get RESOURCE_EXHAUSTED. Large ones also
  # share at most a quarter of the memory. At least message_bytes.
  request_bytes: 1073741824
  # Bytes of one message, in either direction. 4,096 to 67,108,864.
  message_bytes: 67108864
  # How long one request message may take to arrive. 1 to 86,400,000.
  receive_timeout_ms: 60000
  # Bytes of the headers of one request. 1,024 to 1,048,576.
  header_bytes: 16384
  # Deadline of requests that name none, in milliseconds. 0: none.
  default_timeout_ms: 0

# Snapshots: copies of collections in a directory or a bucket.
snapshots:
  # The store of requests that name none: file:///backups, s3://bucket/prefix, or
  # an absolute path. Credentials of buckets are the environment's. Empty: the folder
  # `snapshots` of the data directory, which does not outlive its disk.
  store: ""
  # Whether requests may name other stores: then clients choose which directories
  # and buckets the server writes and reads.
  other_stores: false
  # Bytes in a second that each snapshot, restore or verification moves at most.
  # 0: as many as it can. At least 65,536 else.
  bytes_per_second: 0
  # Seconds between the backups of this node. A backup is a snapshot of all databases,
  # which the node verifies. One node of a cluster is enough. 0: never.
  every_s: 0
  # The backups that stay. The others of this cluster are deleted after each new one.
  keep:
    # How many of the newest backups to keep. At least 1.
    last: 24
    # For how many days to keep each day's newest backup. Only days that have one count, in UTC.
    days: 7
    # The same for weeks, which begin on Monday.
    weeks: 4
  # How often a backup is read whole, and not only its new files. 0: only the first.
  verify_s: 604800
  # Whether backups, and an admin's snapshots of all databases in `store`, hold users, keys
  # and roles. Whoever can read the store can use their hashes to guess weak passwords,
  # and below feature level 17 to sign in to the console.
  access: false

# The models that vector columns may name in `embed`, by name. The server runs one with a `source`: a
# folder, or a name on the Hugging Face hub. One with a `url` is behind an endpoint that speaks OpenAI's
# protocol for embeddings. `docs/models.md` has all their settings.
#
#   mini: { source: Xenova/all-MiniLM-L6-v2, for: ["default/*"] }
#   small: { url: "https://api.openai.com/v1", model: text-embedding-3-small, key_file: openai.key }
models: {}

# Answers of searches that allow it (allow_cached), kept until the collection changes.
cache:
  # Memory for them. 0: no cache.
  result_bytes: 0

# What /metrics shows.
metrics:
  # Collections whose requests are counted apart; those of further ones are
  # counted under the label `other`. Dropped ones give up their place. 0 to 4,096.
  max_collections: 256
  # A scrape on loopback needs no credentials, unless it has a proxy's headers. Turn this off
  # behind a proxy on the same machine.
  open_on_loopback: true

# The log of slow requests, which `vicinal slow` shows.
slow:
  # A request that takes longer is slow. So is a search that takes ten times its predicted
  # cost, and a tenth of this. 0: none is. At most 86,400,000.
  threshold_ms: 100

# Traces, sent to an OpenTelemetry collector over OTLP. Without an endpoint here, the variables
# OTEL_EXPORTER_OTLP_ENDPOINT, _PROTOCOL and _HEADERS and OTEL_SERVICE_NAME count.
traces:
  # The collector's gRPC port, as http://127.0.0.1:4317. With a path it is called over HTTP, as
  # https://collector:4318/v1/traces. Empty: no traces.
  endpoint: ""
  # The share of requests that get a trace, 0 to 1. Slow and failed ones always get one, and
  # so do those whose `traceparent` says sampled.
  share: 0.01
  # The most traces in a second. Twice as many may come at once. 1 to 1,000,000.
  per_second: 10
  # gzip, zstd or none.
  compression: gzip
  # The attribute `service.name`.
  service_name: vicinal
  # A file with lines of `name: value`, which are sent as headers: a collector's key, for one.
  headers_file: ""
  # The authority of the collector's certificate, in PEM. Empty: those of the system.
  ca_file: ""

# Profiles of CPU, heap and tasks, which `vicinal profile` shows.
profiles:
  # Whether ten seconds of every ten minutes are profiled, and kept for a day.
  continuous: false

# The rules that `vicinal doctor` applies.
doctor:
  # Seconds between the server's own looks, which log new findings. 0: it looks only when
  # asked. At most 86,400.
  interval_s: 60

# Logs go to standard error.
log:
  # Least level shown: error, warn, info, debug or trace; by target as in
  # `info,vicinal_server=debug`.
  level: info
  # text: for people. json: one object a line.
  format: text
