# A thousand users of a cluster for half an hour.
users: 1000
rate: 1
duration: 30min
success_percent: 99.5
mix:
  - search:
      weight: 9
      k: 10
  - replace:
      weight: 1
      ids: 10000
