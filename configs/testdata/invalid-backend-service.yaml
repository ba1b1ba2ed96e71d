name: contoso
zone: gtm.example.com
nameServers:
  - {name: ns1.gtm.example.com, addresses: [203.0.113.10]}
  - {name: ns2.gtm.example.com, addresses: [198.51.100.7]}
backends:
  - {name: a, url: "http://web.example.com", resolve: kubernetes}
  - {name: b, url: "http://10.0.0.5", resolve: kubernetes}
  - {name: c, url: "http://web", servicePort: http}
  - {name: d, url: "http://web", resolve: kubernetes, servicePort: My_Port}
  - {name: e, url: "http://web", resolve: kubernetes, emptyAnswer: keep, proxy: {url: "http://192.0.2.8:3128"}}
  - {name: valid, url: "udp://web.shop.svc.cluster.local.:53", resolve: kubernetes}
