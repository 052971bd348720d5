# A local three-node cluster that listens on loopback only.
#
#   lograft up                          start it; Ctrl-C stops it
#   lograft up --set num.partitions=6   override a setting
#   LOGRAFT_NUM_PARTITIONS=6 lograft up override it from the environment
#
# Precedence: --set, then the environment, then this file, then the built-in defaults.
# Reference: docs/configuration.md, or `lograft broker --list-settings`.

# Data directory, with one subdirectory per node. A relative path is resolved against this file.
dataDir: data

# Listen address. A non-loopback address requires authentication on every port, or --insecure.
host: 127.0.0.1

# Node i serves Kafka clients on basePort + i - 1 (9092, 9093, 9094) and the other nodes on
# basePort + 100 + i; basePort + 200 + i serves HTTP. If there is a node 0, it has the first ports.
basePort: 9092

# A majority of the nodes must be up: three survive the loss of one, five the loss of two. On
# several hosts, start from `lograft init --hosts a,b,c` (docs/security.md). Or, without any
# security, put a file like this on each and run `lograft broker --id N --insecure` there:
#
#   host: 0.0.0.0                               # listen address
#   nodes:
#     - id: 1
#       advertisedHost: node1.example.internal  # name or address that clients and nodes connect to
#       kafkaPort: 9092
#       peerPort: 9192
#       httpPort: 9292
#       rack: a                                 # optional: replicas are spread over racks
#     - id: 2
#       advertisedHost: node2.example.internal
#       kafkaPort: 9092
#       peerPort: 9192
#       httpPort: 9292
#       rack: b
#     - id: 3
#       advertisedHost: node3.example.internal
#       kafkaPort: 9092
#       peerPort: 9192
#       httpPort: 9292
#       rack: c
nodes:
  - id: 1
  - id: 2
  - id: 3

# Each node has the listeners "kafka" and "http". To add one, or to secure one, list them all:
#
# listeners:
# - name: kafka
# - name: http
# - { name: secured, protocol: kafka, port: 9112, sasl: [SCRAM-SHA-512] }
# initialUsers:
# - { name: admin, passwordFile: admin.password }

# Broker settings. They have Kafka's names where Kafka has an equivalent.
settings:
  # Defaults for new topics.
  auto.create.topics.enable: true
  num.partitions: 1
  default.replication.factor: 3

  # With acks=all, "synced" acknowledges a write once a majority has it on disk. "cached" waits only
  # for their page caches, so the write can be lost if they all lose power.
  durability: synced

  # Keep records for seven days, with no size limit. Retention deletes whole segments.
  log.retention.ms: 604800000
  log.retention.bytes: -1
  log.segment.bytes: 1073741824

  # Maximum size of a record batch.
  message.max.bytes: 1048588

  # Threads that own partitions and connections on each node.
  num.shards: 1

  # A replica that has not caught up for this long is shown as out of sync.
  replica.lag.time.max.ms: 10000

  # Consumer groups. The partition count of the offsets topic is fixed once it exists. The initial
  # rebalance is not delayed, so that a single consumer starts immediately.
  offsets.topic.num.partitions: 8
  offsets.topic.replication.factor: 3
  group.initial.rebalance.delay.ms: 0
