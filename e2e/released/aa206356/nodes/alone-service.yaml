name: solo
zone: solo.test
include: [alone-teams/*.yaml]
nameServers: [{name: ns1.solo.test, addresses: [127.77.0.5]}]
locations: [{name: West US 2, primary: true, gateways: [{name: alone, addresses: [127.77.0.5], port: 8080}]}]
profiles: [{name: two, trafficRoutingMethod: Priority, ttl: 5, endpoints: [{name: a, target: 127.77.0.41, alwaysServe: Enabled}, {name: b, target: 127.77.0.42, alwaysServe: Enabled}]}]
backends:
  - {name: sticky-1, url: "http://127.77.0.5:8053/healthz"}
  - {name: sticky-2, url: "http://127.77.0.5:8053/metrics"}
  - {name: sticky-3, url: "http://127.77.0.5:8053/nothing"}
  - {name: sticky, type: Pool, pool: {services: [{id: sticky-1}, {id: sticky-2}, {id: sticky-3}], sessionAffinity: {sessionId: {source: cookie, name: stick}}}}
apis: [{name: sticky, path: /sticky, backend: sticky}]
