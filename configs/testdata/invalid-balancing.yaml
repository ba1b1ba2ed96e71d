name: contoso
zone: gtm.example
nameServers: [{name: ns1.gtm.example, addresses: [192.0.2.1]}, {name: ns2.gtm.example, addresses: [192.0.2.2]}]
locations: [{name: westus2, primary: true}]
backends:
  - {name: web, url: "http://10.0.0.5", closeConnectionsAfter: 25h}
  - {name: db, url: "tcp://10.0.0.5:5432", closeConnectionsAfter: 0s}
  - {name: p1, type: Pool, pool: {services: [{id: web}], balance: leastRequest}}
  - {name: p2, type: Pool, pool: {services: [{id: web}], hashHeader: X-Tenant}}
  - {name: p3, type: Pool, pool: {services: [{id: db}], balance: hash, hashHeader: X-Tenant}}
  - {name: p4, type: Pool, pool: {services: [{id: web}], balance: hash, hashHeader: "X Tenant"}}
  - {name: p5, type: Pool, pool: {services: [{id: web}], balance: hash, hashHeader: host}}
  - {name: p6, type: Pool, pool: {services: [{id: db}]}, closeConnectionsAfter: 1s}
