# yaml-language-server: $schema=../schema/service.json
# Three APIs that are protected without any policy files.
name: contoso
zone: gtm.example.com
nameServers:
  - {name: ns1.gtm.example.com, addresses: [203.0.113.10]}
  - {name: ns2.gtm.example.com, addresses: [198.51.100.7]}
locations:
  - name: West US 2
    primary: true
    gateways: [{name: westus2-1, addresses: [198.51.100.20], tls: true}]
  - name: West Europe
    gateways: [{name: westeurope-1, addresses: [203.0.113.30], tls: true}]
apis:
  - name: orders                 # for the signed-in users of a web application
    path: /orders
    serviceUrl: https://orders.example.net
    jwt:
      issuer: https://login.example.com
      audience: orders
      claims: [{name: scope, values: [orders.read]}]
    rateLimit: {calls: 100, period: 1m, by: subject}
    cors: {origins: ["https://shop.example.com"]}
  - name: stock                  # for partners, who each have a subscription key
    path: /stock
    serviceUrl: https://stock.example.net
    subscriptionRequired: true
    rateLimit: {calls: 50, period: 10s}
  - name: catalog                # public
    path: /catalog
    serviceUrl: https://catalog.example.net
    rateLimit: {calls: 600, by: address}
    cors: {origins: ["*"], methods: [GET]}
    cache: {defaultTtl: 1m, staleIfError: 1h}
