apiVersion: v2
name: lograft
description: A lograft cluster with TLS, SCRAM and ACLs
version: 0.3.0
# For the start ordinal of the StatefulSet, and the pod index label.
kubeVersion: ">=1.28.0-0"
