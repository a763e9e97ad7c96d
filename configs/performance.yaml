# Settings for a server with 16 GiB of memory, eight cores, an SSD and a GPU, which keeps
# large collections in a store. configs/vicinal.yaml explains every setting.
#
#     vicinal serve -c configs/performance.yaml
#
# Each comment names the tuning key that a setting stands for, as other systems call it.

search:
  # parallel_degree: 4
  threads: 4
  # batch_size: 1000
  batch_queries: 1000
  # preallocate_ratio: 0.8, which is 13 of 16 buffers. A thread's pool is scratch_bytes.
  scratch_buffers: 13
  # index_cache_size: 2GB
  hot_index_bytes: 2147483648
  # cpu_affinity: true
  pin_threads: true
  # numa_optimization: true
  numa: true

cache:
  # result_cache_size: 2GB
  result_bytes: 2147483648

limits:
  # query_timeout: 30s
  default_timeout_ms: 30000

memory:
  # pool_size: 8GB. L1, the result cache and the copies of indexes give way within it.
  limit_bytes: 8589934592

tiering:
  # Name your own directory or s3://bucket/prefix.
  store: /mnt/big/vicinal
  # compression_threshold: 1GB. Shards with more vectors go to the store.
  tier: far
  far_above_bytes: 1073741824
  # l1_cache_size: 4GB
  l1_bytes: 4294967296
  # l2_cache_size: 16GB
  l2_bytes: 17179869184
  # eviction_policy: lru
  eviction: lru
  # warmup_strategy: frequency
  warm_up: [frequency]
  # enable_compression: true, for far columns
  compression: auto

flush:
  # build_parallelism: 8
  build_threads: 8

index:
  # enable_compression: true, for the vectors in indexes
  codes: auto

gpu:
  # gpu_acceleration: true. `required` refuses to start without a GPU.
  enabled: auto
  # gpu_memory_pool: true
  memory_percent: 80
