# Required: an image built from examples/deploy/Dockerfile, in your registry.
image: ""
imagePullSecrets: []

# Changing this moves no data: see "Add and remove nodes" in docs/operations.md.
nodes: 3

# The Secret with certs/* and admin.credentials from `lograft init`. Default: the release name.
secretName: ""
clusterDomain: cluster.local

# Broker settings, such as `num.shards: 2`. A change restarts the pods one at a time.
settings: {}

storage:
  size: 20Gi
  className: ""

# There is no CPU limit, because throttling delays heartbeats. Memory includes the page cache.
resources:
  requests: { cpu: "1", memory: 2Gi }
  limits: { memory: 2Gi }

# No two pods share a value of this label. Empty turns the rule off, for a single-machine cluster.
antiAffinityKey: kubernetes.io/hostname
nodeSelector: {}
tolerations: []

# A ready pod may still be catching up, so a rolling update waits this long before the next one.
minReadySeconds: 30
