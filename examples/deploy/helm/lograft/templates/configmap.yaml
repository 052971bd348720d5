apiVersion: v1
kind: ConfigMap
metadata: {{- include "lograft.metadata" . | nindent 2 }}
data:
  cluster.yml: |
    host: 0.0.0.0
    nodes:
      {{- range $index, $host := include "lograft.hosts" . | splitList "," }}
      - id: {{ add1 $index }}
        advertisedHost: {{ $host }}
        kafkaPort: 9092
        peerPort: 9193
        httpPort: 9293
      {{- end }}
    listeners:
      - { name: kafka, protocol: kafka, tls: true, sasl: [SCRAM-SHA-256, SCRAM-SHA-512, PLAIN] }
      - { name: http, protocol: http, tls: true, sasl: [PLAIN] }
    tls:
      cert: /secrets/node-{id}.crt
      key: /secrets/node-{id}.key
      ca: /secrets/ca.crt
    peers: { security: tls }
    authorization: { enabled: true, superUsers: ['User:admin'] }
    initialUsers: [{ name: admin, credentials: /secrets/admin.credentials }]
    settings: {{ toJson .Values.settings }}
