node: {name: westeurope-1, location: West Europe, dataDir: data-westeurope-1, secretsKeyFile: secrets.key}
dns: {listen: ["127.77.0.2:5300"]}
gateway: {listen: [{address: "127.77.0.2:8080"}, {address: "127.77.0.2:8443", tls: true}], peer: "127.77.0.2:7947", backend: "http://127.77.0.9:9000", backends: {allow: [127.77.0.0/24]}}
probe: {references: ["127.77.0.9:9000"]}
resolver: {servers: ["127.77.0.8:5399"]}
admin: {listen: "127.77.0.2:8053", socket: westeurope-1.sock}
cluster:
  bind: 127.77.0.2:7946
  join: ["127.77.0.1:7946", "127.77.0.2:7946", "127.77.0.3:7946"]
  keyFile: gossip.key
  trust: pinned
planSource: api
scaling:
  command: {run: [/bin/sh, -c, 'echo "$MERIDIAN_LOCATION $MERIDIAN_OLD_UNITS $MERIDIAN_UNITS" >> scaled.txt'], count: [/bin/sh, -c, 'tail -n 1 scaled.txt | cut -d " " -f 3']}
