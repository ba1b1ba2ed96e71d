name: contoso
zone: gtm.example.com
nameServers: [{name: ns1.gtm.example.com, addresses: [192.0.2.1]}, {name: ns2.gtm.example.com, addresses: [192.0.2.2]}]
apis:
  - {name: a, path: /a}
  - {name: b, path: /b, subscriptionRequired: true, subscriptionKeyParameterNames: {header: "api key", query: "a=b"}}
  - {name: c, path: /c, subscriptionKeyParameterNames: {header: X-Request-Id}}
products:
  - {name: gold, apis: [a, A, d]}
  - {name: Gold, apis: [b], subscriptionRequired: false}
  - {name: free, apis: [b], subscriptionRequired: false}
