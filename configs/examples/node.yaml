# yaml-language-server: $schema=../schema/node.json
# A node file configures one machine. Paths are relative to this file.
node:
  name: ${MERIDIAN_NODE:-westus2-1}
  location: West US 2
  roles: [dns, probe, admin]
  dataDir: /var/lib/meridian
dns:
  listen: ["0.0.0.0:53", "[::]:53"]
  tcp: {maxConnections: 1000, maxConnectionsPerClient: 64, idleTimeout: 10s}
  rateLimit: {enabled: true, responsesPerSecond: 1000}
probe:
  references: ["192.0.2.53:53"]     # failed probes are ignored while this address is unreachable too
resolver:
  servers: ["192.0.2.53"]
admin:
  listen: 127.0.0.1:8053
  socket: /run/meridian/admin.sock       # the directory must exist; the systemd unit creates it
log: {level: info, format: json}
planSource: file
service: service.yaml
