apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {{- include "lograft.metadata" . | nindent 2 }}
spec:
  # A partition with three replicas needs two of them, however many nodes there are.
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "lograft.labels" . | nindent 6 }}
