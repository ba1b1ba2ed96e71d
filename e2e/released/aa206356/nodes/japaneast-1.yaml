node: {name: japaneast-1, location: Japan East, dataDir: data-japaneast-1, secretsKeyFile: secrets.key}
dns: {listen: ["127.77.0.3:5300"]}
gateway: {listen: [{address: "127.77.0.3:8080"}, {address: "127.77.0.3:8443", tls: true}], peer: "127.77.0.3:7947", backend: "http://127.77.0.9:9000", backends: {allow: [127.77.0.0/24]}}
probe: {limitFastProbes: true, references: ["127.77.0.9:9000"]}
resolver: {servers: ["127.77.0.8:5399"]}
admin: {listen: "127.77.0.3:8053", socket: japaneast-1.sock, auditView: cluster}
cluster:
  bind: 127.77.0.3:7946
  join: ["127.77.0.1:7946", "127.77.0.2:7946", "127.77.0.3:7946"]
  keyFile: gossip.key
  trust: pinned
planSource: api
