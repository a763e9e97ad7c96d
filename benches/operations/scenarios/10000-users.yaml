# Ten thousand users for an hour, each with a connection.
users: 10000
rate: 0.2
duration: 1h
success_percent: 95
mix:
  - search:
      weight: 9
      k: 10
  - replace:
      weight: 1
      ids: 10000
