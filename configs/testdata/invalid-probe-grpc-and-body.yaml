name: contoso
zone: gtm.example.com
nameServers:
  - {name: ns1.gtm.example.com, addresses: [203.0.113.10]}
  - {name: ns2.gtm.example.com, addresses: [198.51.100.7]}
profiles:
  - name: shop
    trafficRoutingMethod: Priority
    monitorConfig: {grpcService: shop.Orders, expectedBody: {regex: "(ok"}, tls: {clientCertificate: nobody}}
    endpoints: [{name: a, target: 192.0.2.1}]
backends:
  - {name: a, url: "http://10.0.0.5", probe: {protocol: GRPC, path: /ready, expectedBody: ok}}
  - {name: b, url: "http://10.0.0.5", probe: {protocol: GRPC, tls: {serverName: b.example.com}}}
  - {name: c, url: "http://10.0.0.5", probe: {expectedBody: {}}}
  - {name: d, url: "tcp://10.0.0.5:50051", proxyProtocol: v2, probe: {protocol: GRPC}}
