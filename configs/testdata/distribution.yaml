# Sections that no example has, for TestValidDocumentsSurviveDistribution.
name: contoso
zone: gtm.test
generatedNames: all
nameServers: [{name: ns1.gtm.test, addresses: [192.0.2.1]}]
hostnames: [{name: shop.test, dns: zone, profile: www}]
dnssec: {enabled: true, deleteDS: true, zones: [{name: shop.test, enabled: false}]}
locations: [{name: West US, primary: true}]
drills: [{name: one, location: West US, profile: contoso, for: 5m, window: {days: [Monday], start: "10:00", duration: 1h}}]
backends:
  - {name: one, url: "https://one.test", region: West US, probe: {expectedBody: {contains: ok}}}
  - {name: pool, type: Pool, pool: {prefer: latency, latencySensitivity: 0s, services: [{id: one}]}}
  - {name: proxied, url: "https://two.test", proxy: {url: "http://192.0.2.8:3128"}}
  - {name: tcp, url: "tcp://one.test:1", probe: &tcp {protocol: TCP, greeting: {contains: a}, send: b, expect: {hex: "ff"}}}
  - name: dns
    url: "tcp://one.test:2"
    probe: &dns
      protocol: DNS
      dns: &query {name: a.test, expect: {contains: a}}
      additionalChecks:
        - *tcp
        - {protocol: DNS, port: 53, dns: *query}
        - protocol: HTTP
          expectedBody: {contains: ok}
          expectedStatusCodeRanges: &ranges [{min: 200, max: 299}]
          customHeaders: &headers [{name: A, value: b}]
  - {name: probed, url: "http://three.test", probe: {expectedStatusCodeRanges: *ranges, customHeaders: *headers}}
apiDefaults: {forwardAuth: &auth {url: "http://auth.test/verify"}}
apis:
  - {name: old, path: /old, redirect: {to: "https://new.test"}}
  - {name: account, path: /account, backend: probed, forwardAuth: *auth}
profiles:
  - {name: tcp, trafficRoutingMethod: Priority, monitorConfig: *tcp, endpoints: [{name: a, target: a.test, monitorConfig: *tcp}]}
  - {name: dns, trafficRoutingMethod: Priority, monitorConfig: *dns, endpoints: [{name: a, target: a.test, monitorConfig: *dns}]}
  - name: www
    trafficRoutingMethod: Priority
    steering: apply
    steerToStandby: true
    monitorConfig: {protocol: HTTPS, path: /, expectedBody: {contains: ok}}
    endpoints:
      - name: one
        target: 192.0.2.9
        monitorConfig:
          host: health.test
          expectedBody: {contains: ok}
          expectedStatusCodeRanges: *ranges
          customHeaders: *headers
  - name: db
    trafficRoutingMethod: Priority
    singleActive: true
    endpoints:
      - name: one
        target: 192.0.2.10
        location: West US
        primaryCheck: {urls: ["https://db.test/primary"], expectedBody: {contains: ok}, customHeaders: *headers}
products: [{name: trial, policies: {file: policies/create.xml}}]
clientCertificates: [{name: client, secret: client}]
clientAuth: {hosts: [{name: "*", mode: request}]}
autoscale:
  - name: gateways
    notifications: [{webhooks: [{serviceUri: "https://hook.test"}]}]
    profiles:
      - {name: sale, capacity: {maximum: 4}, fixedDate: {start: "2030-12-24T18:00", end: "2030-12-25T18:00"}}
      - name: default
        capacity: {maximum: 4}
        rules:
          - metricTrigger: {prometheus: {url: "http://metrics.test", query: up}, timeWindow: 5m, operator: GreaterThan, threshold: 70}
            scaleAction: &up {direction: Increase, cooldown: 5m}
          - metricTrigger:
              {metricName: Capacity, timeWindow: 5m, operator: GreaterThan, threshold: 70, dimensions: &west [{DimensionName: Location, Operator: Equals, Values: [West US]}]}
            scaleAction: *up
          - metricTrigger: {metricName: Requests, timeWindow: 5m, operator: GreaterThan, threshold: 70, Dimensions: *west}
            scaleAction: *up
access:
  signIn:
    issuer: https://id.example.com
    clientId: web
    deviceClient: {clientId: device}
    scopes: [groups]
    dashboards: ["https://admin.example.com"]
    rules: [{claims: {groups: [pay]}, role: admin, profiles: [pay], allowedAddresses: [10.1.0.0/16]}]
  workloads:
    - name: ci
      issuer: https://ci.example.com
      audience: prod
      rules: [{claims: {sub: [pay]}, role: admin, profiles: [pay], allowedAddresses: [10.1.0.0/16]}]
services: [{name: short, backends: [{region: West US, url: "http://192.0.2.7"}]}]
playbooks:
  - name: leave
    from: West US
    steps: &steps [{move: [short]}, {approve: Ready?}, {call: {url: "https://ops.test/promote", timeout: 5s}}]
    back: *steps
