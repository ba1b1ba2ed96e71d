name: contoso
zone: gtm.example.com
nameServers:
  - {name: ns1.gtm.example.com, addresses: [203.0.113.10]}
  - {name: ns2.gtm.example.com, addresses: [198.51.100.7]}
locations:
  - {name: West US 2, sku: {capacity: 2}}
  - {name: West Europe, sku: {capacity: 2}}
profiles:
  - name: search
    endpoints: [{name: us, location: West US 2}, {name: eu, location: West Europe}]
  - name: local
    endpoints: [{name: eu, location: West Europe}]
  - name: orders
    trafficRoutingMethod: Priority
    singleActive: true
    endpoints: [{name: us, location: West US 2}, {name: eu, location: West Europe}]
playbooks:
  - name: unknown
    from: West US 2
    steps:
      - move: [serach, local]
      - move: [orders]
      - {move: [search], approve: Really?}
      - {}
  - name: pauses
    from: West US 2
    to: West Europe
    steps:
      - move: [search]
      - move: [search]
      - pause: [orders]
      - approve: Is it promoted?
      - call: {url: "ftp://ops.example.com", timeout: 2h}
    back:
      - pause: [search]
  - name: incomplete
    from: West US 2
    to: West Europe
    steps: [{move: [orders]}]
    back: [{move: [search]}]
  - {name: circle, from: West US 2, to: West US 2, steps: []}
