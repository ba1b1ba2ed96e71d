node: {name: westus2-1, location: West US 2, secretsKeyFile: secrets.key}
service: service.yaml
gateway:
  lateRequestTimeout: 5m
  listen:
    - {address: "203.0.113.10:80", preferHttp1: true}
    - {address: "203.0.113.10:443", tls: true, preferHttp1: true}
    - {address: "[2001:db8::10]:443", tls: true}
    - {address: "203.0.113.10:8443", tls: true}
