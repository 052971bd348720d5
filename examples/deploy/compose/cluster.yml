host: 0.0.0.0
nodes:
  - { id: 1, advertisedHost: node1, kafkaPort: 9092, peerPort: 9193, httpPort: 9293 }
  - { id: 2, advertisedHost: node2, kafkaPort: 9092, peerPort: 9193, httpPort: 9293 }
  - { id: 3, advertisedHost: node3, kafkaPort: 9092, peerPort: 9193, httpPort: 9293 }
listeners:
  # For other containers: node1:9092, node2:9092 and node3:9092.
  - { name: kafka, protocol: kafka, tls: true, sasl: [SCRAM-SHA-256, SCRAM-SHA-512, PLAIN] }
  # For the Docker host: localhost:19092, 19093 and 19094.
  - name: outside
    protocol: kafka
    port: 9094
    advertisedHost: localhost
    advertisedPort: 19092
    tls: true
    sasl: [SCRAM-SHA-256, SCRAM-SHA-512, PLAIN]
  - { name: http, protocol: http, tls: true, sasl: [PLAIN] }
tls:
  cert: /secrets/node-{id}.crt
  key: /secrets/node-{id}.key
  ca: /secrets/ca.crt
peers: { security: tls }
authorization: { enabled: true, superUsers: ["User:admin"] }
initialUsers: [{ name: admin, credentials: /secrets/admin.credentials }]
