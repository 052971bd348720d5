# Three nodes with TLS, SCRAM and ACLs. docs/deployment.md shows how to connect.
name: lograft

x-container: &container
  image: lograft
  # The init service builds the image.
  pull_policy: never
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

x-node: &node
  <<: *container
  depends_on:
    init: { condition: service_completed_successfully }
  restart: unless-stopped
  stop_grace_period: 50s
  ulimits: { nofile: 262144 }
  healthcheck:
    test:
      - CMD
      - env
      - NODE_EXTRA_CA_CERTS=/secrets/ca.crt
      - node
      - -e
      - "fetch('https://127.0.0.1:9293/readyz').then(({ ok }) => process.exit(ok ? 0 : 1))"
    interval: 10s
    timeout: 5s
    start_period: 5m

services:
  init:
    <<: *container
    build: { context: ../../.., dockerfile: examples/deploy/Dockerfile }
    # New volumes belong to root. The group lets the nodes read their files, but not change them.
    user: "0:10001"
    network_mode: none
    entrypoint: [sh, /init.sh]
    volumes:
      - ./init.sh:/init.sh:ro
      - admin:/admin
      - secrets1:/secrets/node1
      - secrets2:/secrets/node2
      - secrets3:/secrets/node3

  node1:
    <<: *node
    command: [broker, --id, "1", --config, /etc/lograft/cluster.yml]
    ports: ["127.0.0.1:19092:9094", "127.0.0.1:19293:9293"]
    volumes:
      - ./cluster.yml:/etc/lograft/cluster.yml:ro
      - secrets1:/secrets:ro
      - data1:/var/lib/lograft

  node2:
    <<: *node
    command: [broker, --id, "2", --config, /etc/lograft/cluster.yml]
    ports: ["127.0.0.1:19093:9094", "127.0.0.1:19294:9293"]
    volumes:
      - ./cluster.yml:/etc/lograft/cluster.yml:ro
      - secrets2:/secrets:ro
      - data2:/var/lib/lograft

  node3:
    <<: *node
    command: [broker, --id, "3", --config, /etc/lograft/cluster.yml]
    ports: ["127.0.0.1:19094:9094", "127.0.0.1:19295:9293"]
    volumes:
      - ./cluster.yml:/etc/lograft/cluster.yml:ro
      - secrets3:/secrets:ro
      - data3:/var/lib/lograft

  # docker compose run --rm cli status
  cli:
    <<: *container
    profiles: [cli]
    environment: { LOGRAFT_CLIENT_CONFIG: /admin/client.properties }
    volumes: ["admin:/admin:ro"]

volumes:
  admin:
  secrets1:
  secrets2:
  secrets3:
  data1:
  data2:
  data3:
