# yaml-language-server: $schema=../schema/node.json
# A gateway node without a DNS server, in an Internal location. It is behind NAT,
# so other nodes reach it at 192.0.2.40.
node: {name: tokyo-1, location: Tokyo DC, roles: [gateway, probe, admin], dataDir: /var/lib/meridian, secretsKeyFile: secrets.key}
probe: {references: ["192.0.2.53:53"]}
gateway:
  listen: [{address: "10.1.2.3:80"}]                    # also the address that DNS returns
  peer: 10.1.2.3:7947
  backend: http://127.0.0.1:8080
admin: {socket: /run/meridian/admin.sock}
cluster:
  bind: 10.1.2.3:7946
  advertise: 192.0.2.40:7946
  peerAdvertise: 192.0.2.40:7947
  join: ["203.0.113.10:7946", "198.51.100.7:7946"]
  keyFile: gossip.key
