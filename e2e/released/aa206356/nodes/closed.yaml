node: {name: closed, location: West US 2, dataDir: data-closed}
dns: {listen: ["127.77.0.4:5300"]}
resolver: {servers: ["127.77.0.8:5399"]}
admin: {listen: "127.77.0.4:8053", socket: closed.sock}
service: closed-service.yaml
