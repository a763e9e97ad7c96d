# A few busy users for ten minutes.
users: 100
rate: 10
duration: 10min
success_percent: 99.9
mix:
  - search:
      weight: 9
      k: 10
  - replace:
      weight: 1
      ids: 10000
