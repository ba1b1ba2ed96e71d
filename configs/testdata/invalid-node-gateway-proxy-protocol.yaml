node: {name: westus2-1, location: West US 2}
service: service.yaml
gateway: {listen: [{address: "203.0.113.10:80", acceptProxyProtocol: true}]}
