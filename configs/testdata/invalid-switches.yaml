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
  - name: a
    path: /a
    jwt: {issuer: login.example.com, audience: a, header: X Token, clockSkew: 2h}
    rateLimit: {calls: 10, period: 1h}
    cors: {origins: ["*", "https://*.example.com", example.com], credentials: true, methods: ["GET, PUT"]}
    cache: {defaultTtl: 2h, maxTtl: 1h, staleIfError: 1500ms}
  - {name: b, path: /b, jwt: {issuer: "https://login.example.com/.well-known/openid-configuration"}}
  - {name: c, path: /c, rateLimit: {calls: 1, by: subject}, cors: {origins: []}}
  - {name: d, path: /d, jwt: {issuer: me, jwksUrl: "http://login.example.com/keys", audience: a}}
  - {name: e, path: /e, jwt: {}, cache: true}
  - name: f
    path: /f
    jwt:
