node: {name: westus2-1, location: West US 2, dataDir: data-westus2-1, secretsKeyFile: secrets.key}
dns: {listen: ["127.77.0.1:5300", "127.77.0.2:5300", "127.77.0.3:5300"]}
gateway:
  listen:
    - {address: "127.77.0.1:8080"}
    - {address: "127.77.0.2:8080"}
    - {address: "127.77.0.3:8080"}
    - {address: "127.77.0.1:8443", tls: true}
    - {address: "127.77.0.2:8443", tls: true}
    - {address: "127.77.0.3:8443", tls: true}
  peer: "127.77.0.1:7947"
  backend: "http://127.77.0.9:9000"
  backends: {allow: [127.77.0.0/24]}
resolver: {servers: ["127.77.0.8:5399"]}
admin: {listen: "127.77.0.1:8053", socket: westus2-1.sock}
cluster: {bind: "127.77.0.1:7946", keyFile: gossip.key, trust: pinned}
planSource: api
