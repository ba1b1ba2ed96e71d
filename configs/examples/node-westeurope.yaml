# yaml-language-server: $schema=../schema/node.json
# A node that joins node-westus2.yaml and receives the plan from it.
node: {name: westeurope-1, location: West Europe, dataDir: /var/lib/meridian, secretsKeyFile: secrets.key}
gateway:
  listen: [{address: ":443", tls: true, certificate: tls/contoso.pem, key: tls/contoso.key}]
  advertise: [198.51.100.7]
  backend: http://127.0.0.1:8080                 # receives requests that match no API
  backends: {allow: [127.0.0.0/8]}               # allows backends on this machine
  accessLog: {file: /var/log/meridian/access.json, rate: 1000}
probe: {references: ["192.0.2.53:53"]}
admin: {socket: /run/meridian/admin.sock}
cluster:
  label: meridian
  bind: 0.0.0.0:7946
  advertise: 198.51.100.7:7946
  join: ["203.0.113.10:7946"]
  keyFile: gossip.key
  trust: pinned
service: cluster.yaml # lists the nodes to trust until the first plan arrives
