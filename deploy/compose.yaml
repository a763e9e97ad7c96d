# A cluster of three nodes on one machine. docs/kubernetes.md explains it.
#
#   make image
#   install -d -m 0700 deploy/secrets
#   docker run --rm vicinal cluster secret > deploy/secrets/cluster
#   chmod 0644 deploy/secrets/cluster    # for the containers' user; the folder keeps others out
#   docker compose -f deploy/compose.yaml up -d
name: vicinal

x-environment: &environment
  VICINAL_CLUSTER__ADDRESS: 0.0.0.0:7880
  VICINAL_CLUSTER__JOIN: node-1:7880,node-2:7880,node-3:7880
  VICINAL_CLUSTER__SECRET_FILE: /run/secrets/cluster
  # This volume is lost with the machine. A bucket is not: s3://bucket/prefix.
  VICINAL_SNAPSHOTS__STORE: /backups

x-node: &node
  image: vicinal
  restart: unless-stopped
  # A stop hands over leaderships for at most 2 s, and finishes requests for at most 30 s.
  stop_grace_period: 45s
  secrets: [cluster]

services:
  node-1:
    <<: *node
    environment:
      <<: *environment
      VICINAL_CLUSTER__ADVERTISE: node-1:7880
      # The address that clients are told. Use node-1:7878 for clients in this network.
      VICINAL_CLUSTER__ADVERTISE_CLIENT: 127.0.0.1:7878
      # One of two nodes takes the backups, and the other stands in.
      VICINAL_SNAPSHOTS__EVERY_S: "3600"
    ports: ["127.0.0.1:7878:7878", "127.0.0.1:7879:7879"]
    volumes: ["node-1:/data", "backups:/backups"]

  node-2:
    <<: *node
    environment:
      <<: *environment
      VICINAL_CLUSTER__ADVERTISE: node-2:7880
      VICINAL_CLUSTER__ADVERTISE_CLIENT: 127.0.0.1:7888
      VICINAL_SNAPSHOTS__EVERY_S: "3600"
    ports: ["127.0.0.1:7888:7878", "127.0.0.1:7889:7879"]
    volumes: ["node-2:/data", "backups:/backups"]

  node-3:
    <<: *node
    environment:
      <<: *environment
      VICINAL_CLUSTER__ADVERTISE: node-3:7880
      VICINAL_CLUSTER__ADVERTISE_CLIENT: 127.0.0.1:7898
    ports: ["127.0.0.1:7898:7878", "127.0.0.1:7899:7879"]
    volumes: ["node-3:/data", "backups:/backups"]

  # Founds the cluster and writes the first admin key. Later runs change nothing.
  init:
    image: vicinal
    restart: on-failure
    command:
      - cluster
      - init
      - --address=node-1:7878
      - --secret-file=/run/secrets/cluster
      - --key-out=/data/admin.key
    healthcheck:
      disable: true
    # The nodes are not healthy before this has run, so it only waits for them to start.
    depends_on: [node-1, node-2, node-3]
    secrets: [cluster]
    volumes: ["admin:/data"]

secrets:
  cluster:
    file: secrets/cluster

volumes:
  node-1:
  node-2:
  node-3:
  admin:
  backups:
