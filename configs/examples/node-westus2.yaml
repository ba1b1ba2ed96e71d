# yaml-language-server: $schema=../schema/node.json
# The primary node of cluster.yaml. Its service document becomes the plan of the whole cluster.
node: {name: westus2-1, location: West US 2, zone: "1", dataDir: /var/lib/meridian, secretsKeyFile: secrets.key}
dns: {listen: ["0.0.0.0:53", "[::]:53"]}
gateway:
  listen:
    - {address: ":80"}
    - {address: ":443", tls: true, certificate: tls/contoso.pem, key: tls/contoso.key}
  advertise: [203.0.113.10, "2001:db8::10"]             # the addresses that DNS returns for this gateway
  peer: ":7947"                                         # plan transfers and relayed requests from other nodes
  backend: http://127.0.0.1:8080
  direct: {allow: [10.0.0.0/8, 127.0.0.0/8]}
  limits: {maxConnections: 10000, headerTimeout: 10s, idleTimeout: 2m, maxRelays: 4096}
probe: {references: ["192.0.2.53:53"]}
admin:
  listen: 0.0.0.0:8053                                  # not loopback, so TLS and authentication are required
  socket: /run/meridian/admin.sock
  tls: {certificate: tls/admin.pem, key: tls/admin.key}
  clientCAs: tls/clients.pem
  clientRoles: {deploy: operator, watcher: viewer}
cluster: {bind: "0.0.0.0:7946", advertise: "203.0.113.10:7946", join: ["198.51.100.7:7946", "tokyo-1.example.com:7946"], keyFile: gossip.key, trust: pinned}
planSource: file
service: cluster.yaml
