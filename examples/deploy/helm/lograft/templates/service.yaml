apiVersion: v1
kind: Service
metadata: {{- include "lograft.metadata" . | nindent 2 }}
spec:
  clusterIP: None
  # Nodes become ready only after they have reached each other.
  publishNotReadyAddresses: true
  selector: {{- include "lograft.labels" . | nindent 4 }}
  ports:
    - { name: kafka, port: 9092 }
    - { name: peer, port: 9193 }
    - { name: https, port: 9293 }
