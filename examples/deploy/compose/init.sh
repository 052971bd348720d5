#!/bin/sh
# Creates the CA, the certificates and the admin user once, and gives each node only its own files.
set -eu
cd /admin
[ -e cluster.yml ] || lograft init --hosts node1,node2,node3
# For the cli service, which shares the group.
chmod g+r client.properties
chmod g+rx certs
for id in 1 2 3; do
  install -m 0640 -t "/secrets/node$id" \
    admin.credentials certs/ca.crt "certs/node-$id.crt" "certs/node-$id.key"
done
