node: {name: one, location: nodes}
service: service.yaml
dns: {listen: ["192.0.2.2:53"]}
gateway: {listen: [{address: "192.0.2.2:80"}]}
