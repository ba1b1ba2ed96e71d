node: {name: us, location: West US 2, dataDir: data, secretsKeyFile: test.key}
dns: {listen: ["127.0.1.1:5353"], rateLimit: {enabled: false}}
admin: {listen: "127.0.1.1:8053", auth: auto}
gateway: {listen: [{address: "127.0.1.1:8080"}], backends: {allow: [127.0.0.11]}}
resolver: {servers: [127.0.0.11]}
service: service.yaml
