name: contoso
zone: gtm.example.com
nameServers:
  - {name: ns1.gtm.example.com, addresses: [203.0.113.10]}
  - {name: ns2.gtm.example.com, addresses: [198.51.100.7]}
backends: [{name: a, url: "tcp://10.0.0.5:50051"}]
listeners:
  - {name: one, port: 7001, backend: a, alpn: [h2]}
  - {name: two, port: 7002, backend: a, tls: terminate, alpn: [h2, "h2,http/1.1", h2, ""]}
  - {name: three, port: 7003, tls: passthrough, routes: [{serverNames: [a.example.com], backend: a, alpn: [h2]}]}
