# A lograft cluster on this machine: three nodes that only this machine can reach.
#
#   lograft up                          start it; Ctrl-C stops it
#   lograft up --set num.partitions=6   the same with another value for one setting
#   LOGRAFT_NUM_PARTITIONS=6 lograft up the same from the environment
#
# --set wins over the environment, the environment over this file, this file over the defaults.
# What a setting means, its unit and its bounds: lograft broker --list-settings

# Where the nodes keep their data, one folder each; beside this file unless the path is absolute.
dataDir: data

# Nodes listen here. There is no authentication yet, so anything but a loopback address is refused
# unless you start with --insecure.
host: 127.0.0.1

# Node i serves Kafka clients on basePort + i - 1 (9092, 9093, 9094) and the other nodes on
# basePort + 100 + i; basePort + 200 + i serves HTTP. If there is a node 0, it has the first ports.
basePort: 9092

# A majority of the nodes must be up: three survive the loss of one, five the loss of two. On
# several hosts, put a file like this on each, and run `lograft broker --id N --insecure` there
# (docs/deployment.md):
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

# Kafka's settings under Kafka's names, and a few of our own.
settings:
  # Topics that are created without saying how.
  auto.create.topics.enable: true
  num.partitions: 1
  default.replication.factor: 3

  # What an acknowledgement with acks=all means: "synced" is on the disk of a majority, "cached" is
  # in the page cache of a majority, which a power cut of all of them would lose.
  durability: synced

  # Records are kept for seven days, however many they are (-1: no limit), and removed a whole
  # segment file at a time.
  log.retention.ms: 604800000
  log.retention.bytes: -1
  log.segment.bytes: 1073741824

  # The greatest record batch that a client may send.
  message.max.bytes: 1048588

  # Threads that own partitions and connections on each node.
  num.shards: 1

  # A replica that has not caught up for this long is shown as out of sync.
  replica.lag.time.max.ms: 10000

  # Consumer groups: partitions of the topic that holds their offsets (fixed once it exists), and no
  # waiting for more members when a group starts, because a developer starts one consumer.
  offsets.topic.num.partitions: 8
  offsets.topic.replication.factor: 3
  group.initial.rebalance.delay.ms: 0
