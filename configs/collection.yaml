# A collection, every key with its meaning and default. Declare it with
#   vicinal apply -f configs/collection.yaml
# Change the file and apply it again: the difference is shown, and live segments
# get their new index in the background. Columns come (nullable, or with a default,
# which the rows that are there answer) and, with --drop-columns, go.

# The collection's name: 1 to 128 of a-z A-Z 0-9 _ - .
collection: words

# The database that holds it. Default: what --database says, else `default`.
database: default

# The type of the primary ids: int64 (default) or string.
id: int64

# The column whose value names a row's tenant: a string or an integer, not nullable and without a
# default. Each tenant has its own ids, and lies in one shard; see docs/tenants.md. Fixed when the
# collection is made. Default: none.
# shard_key: tenant

# How many shards the rows are spread over, by the hash of their ids or of their shard key: 1
# (default) to 1024. Raising it splits shards while they are in use; it cannot be lowered. A write
# is atomic in each shard; see docs/nodes.md.
shards: 1

# Whether a shard splits by itself when its live rows and their indexes reach split_above_bytes, at
# least 1 MiB. A smaller `shards` than the collection has then changes nothing. Default: false and
# 64 GiB for a new collection, and no change for an existing one.
# auto_split: false
# split_above_bytes: 68719476736

# When a write is acknowledged; see docs/durability.md. It can be changed at any time. Default:
# quorum for a new collection, and no change for an existing one.
#   quorum  when most voting copies have it on their disks
#   sync    when all have it, or most of them after sync_wait_ms
#   async   when the leader has it; it is lost if the leader fails before most have it
# replication: quorum

# With sync: how long a write waits for the last copies, 1 to 60000, and whether it fails if one
# lacks it by then. Default: 1000 and false for a new collection, and no change for an existing one.
# sync_wait_ms: 1000
# sync_strict: false

# In a cluster, how many voting copies each shard has: 1, 3, 5 or 7. Default: as many as there
# are nodes, at most 3. It can be changed at any time; see docs/cluster.md.
# replicas: 3

# How many more copies of each shard answer reads and do not vote. Default: 0.
readers: 0

# Where sealed vectors live: near, on each replica's disk, or far, in the server's store. It can be
# changed at any time; see docs/tiers.md. Default: the server's tiering.tier for a new collection,
# and no change for an existing one.
# tier: near

# A shard of a far collection stays near until its vectors have this many bytes. Default: the
# server's tiering.far_above_bytes for a new collection, and no change for an existing one.
# far_above_bytes: 0

# Vector columns. There may be none if there is a text index.
vectors:
  - name: vector
    # Elements of a vector, 1 to 32768; fixed once the collection exists.
    dimension: 384
    # How they are stored: f32 (default), f16, bf16, i8, u8, binary.
    element: f16
    # How two vectors are compared: l2 (squared), ip (inner product), cosine,
    # hamming or jaccard (binary vectors only). No default.
    metric: cosine
    # Whether a row may have no vector here; a search of this column does not find it.
    # A vector column that is added later must be nullable. Default: false.
    nullable: false
    # Whether the metric may be changed later. The column then keeps vectors exactly as given;
    # see docs/collections.md. Fixed when the column is made. Default: false.
    any_metric: false
    # Which index sealed segments get; may change at any time. Parameters of other
    # kinds than the one named have no effect.
    index:
      # AUTO (default): FLAT for small segments, for others what is predicted to be best
      # by objective, min_recall and memory_budget. Or:
      #   FLAT        compares with every row
      #   HNSW        a graph; the fastest at high recall
      #   IVF_FLAT    sorts rows into lists and compares with the nearest lists;
      #               builds fastest
      #   IVF_SQ8     the same over 8-bit codes, best ones compared again exactly
      #   IVF_PQ      over product codes: the least memory to read
      #   IVF_RABITQ  over 1-bit codes
      #   SCANN       over product codes made for inner products
      kind: AUTO
      # Whose code builds and searches it: native (default); hnsw_rs for HNSW;
      # faiss for FLAT, IVF_PQ and HNSW, in servers built with it.
      engine: native
      # What AUTO, and parameters that are left out, are chosen for: latency (default),
      # throughput, memory.
      objective: latency
      # The mean recall of searches that ask for none, above 0 and at most 1; AUTO chooses
      # an index that reaches it soonest.
      min_recall: 0.95
      # AUTO: bytes of memory that searches of the column's sealed segments may keep busy.
      # 0 (default): what all other indexes leave of 60 % of the server's memory.
      memory_budget: 0
      # FLAT, HNSW: what is compared before the rows themselves, in bits a
      # dimension: none, sq8 (8), rabitq (1); HNSW also sq4 (4) and inlined (1,
      # inside the graph). auto (default): none for FLAT; for HNSW inlined, or the compact graph for
      # floats of 384 dimensions or more. When the objective is memory: sq8, or that graph from 256 on.
      codes: auto
      # HNSW: memory (default), or paged: links and row of a vertex in one page,
      # for segments larger than memory.
      layout: memory
      # HNSW: links of a vertex, 2 to 256; twice as many on the ground layer. With
      # inlined codes it counts in steps of 16: 2 to 16 are the same graph, as are 17 to 32.
      m: 16
      # HNSW: candidates kept while a vertex is linked, 4 to 4096.
      ef_construction: 128
      # IVF, SCANN: lists, 1 to 65536. 0 (default): by the rows of the segment.
      lists: 0
      # IVF_PQ: bits of a product code, 4 or 8; IVF_RABITQ: bits a dimension, 1 to 8.
      # 0 (default): 4 and 1.
      pq_bits: 0
      # IVF_PQ, SCANN: product codes of a row. 0 (default): by the dimension.
      pq_subvectors: 0
      # AUTO: segments with fewer rows stay FLAT.
      flat_below_rows: 4096
      # The index has only so many first dimensions, and the whole vectors decide among its
      # candidates. It suits Matryoshka models. 0: all.
      dimensions: 0
  # A column of sparse vectors has no dimension, metric or index. Its score is the inner product,
  # and its element f32 (default) or f16.
  # - { name: splade, sparse: true, nullable: true }
  # A column with several vectors a row is scored by MaxSim. Its element is f32 or f16, and its
  # metric ip or cosine. The server chooses its index.
  # - { name: tokens, multi: true, dimension: 128, element: f16, metric: ip, nullable: true }
  # With embed, the server makes the vectors from a column of strings, by a model of its
  # configuration; see docs/models.md. The dimension may then be left out. embed also takes own_name,
  # query_prefix and row_prefix. Left out, it keeps the column's model; `embed: none` takes that away.
  # - { name: meaning, metric: cosine, nullable: true, embed: { model: mini, from: gloss } }

# The vector column of searches that name none; may change at any time. Default: the
# first. If several vector columns are not nullable, searches must name theirs.
# default_vector: vector

# Scalar columns. Default: none. Types: bool, int8, int16, int32, int64, float32,
# float64, string, timestamp (microseconds since 1970), json, and array<…> of all
# of these but json.
columns:
  - name: word
    type: string
  - name: gloss
    type: string
    # Whether a row may have no value. Default: false.
    nullable: true
    # What filters ask instead of reading the column, in sealed segments; may change at
    # any time. auto (default): bitmap, sorted, inverted or none, by the type and the
    # values of each segment of 4096 rows or more. Or:
    #   none      the column is read
    #   bitmap    the rows of each value: for few different values
    #   sorted    the rows in the order of their values: for many; 6 bytes a row
    #   inverted  the rows of each item, for arrays
    #   trigram   for strings in `like '%part%'`; 2 bytes a byte
    index: auto
    # Whether the values go to the store with the vectors of a far collection: for strings, JSON
    # and arrays that are only written and returned. Fixed when the column is made. Default:
    # false for a new column, and no change for an existing one.
    # far: false
  - name: category
    type: string
    nullable: true
  - name: relations
    type: int64
    nullable: true
  - name: tags
    type: array<string>
    # What a row has that is written without the column. Default: null if nullable,
    # else every row must bring a value.
    default: []
  - name: expires_at
    type: timestamp
    nullable: true

# Text indexes, for searches by words; see docs/words.md. They come and go at any time, and only k1
# and b of one can change. Default: none for a new collection, and no change for an existing one.
# `texts: []` drops them all.
texts:
  - name: text
    # Columns of type string or array<string>: a list, or each with how often its words
    # count, 1 to 16.
    columns: { word: 2, gloss: 1 }
    # The language whose stems are taken. Default: none, which does not stem.
    language: english
    # words (default), or code: also cuts camelCase, and keeps snake_case whole beside its parts.
    split: words
    # fold (default): Latin and Greek letters lose their accents. Or keep.
    accents: fold
    # Whether phrases can be searched. Default: true.
    positions: true
    # BM25: how much the repeats of a word count, and how much a row's length does (0 to 1).
    k1: 1.2
    b: 0.75

# The text index of searches that name none; may change at any time. Default: the first.
# default_text: text

# Lets rows expire at the time that they have in a column of timestamps: from then on, by
# the second, nothing finds them, and an hour later they are deleted. Those whose time is
# null do not expire. May change at any time. Default: rows do not expire.
ttl:
  column: expires_at

# When a shard's growing segment is sealed, whichever comes first; may change at any time.
segments:
  # Rows, 1 to 16777216.
  max_rows: 262144
  # Bytes of writes.
  max_bytes: 536870912
  # Seconds since the segment's first row.
  max_interval_s: 600
