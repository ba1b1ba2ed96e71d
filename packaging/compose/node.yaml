# The node file of all three nodes. compose.yaml sets the variables.
node: {name: "${LOCATION}-1", location: "${LOCATION}", dataDir: /var/lib/meridian, secretsKeyFile: /keys/secrets.key}
dns: {listen: ["0.0.0.0:53"]}
gateway:
  listen: [{address: "0.0.0.0:80"}]
  advertise: ["${ADDRESS}"]
admin: {listen: "127.0.0.1:8053", socket: /run/meridian/admin.sock, auth: auto}
cluster:
  advertise: "${ADDRESS}:7946"
  join: ["172.30.0.11:7946", "172.30.0.12:7946", "172.30.0.13:7946"]
  keyFile: /keys/gossip.key
service: service.yaml
