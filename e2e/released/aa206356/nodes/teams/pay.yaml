profiles:
  - name: pay
    trafficRoutingMethod: Performance
    ttl: 2
    steering: apply
    endpoints:
      - {name: us, location: West US 2}
      - {name: eu, location: West Europe}
      - {name: jp, location: Japan East}
backends:
  - {name: pay, url: "http://127.77.0.6:9001"}
apis:
  - {name: pay, hosts: [pay.gtm.test], path: /, backend: pay, policies: {file: pay.xml}}
