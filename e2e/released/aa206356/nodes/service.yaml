name: contoso
zone: gtm.test
include: [teams/*.yaml]
nameServers: [{name: ns1.gtm.test, addresses: [127.77.0.1]}, {name: ns2.gtm.test, addresses: [127.77.0.2]}]
records: |
  www 300 IN CNAME contoso
  txt 300 IN TXT "released fd5da02a"
  static 300 IN A 127.77.9.9
locations:
  - {name: West US 2, primary: true, sku: {capacity: 1}, unitCapacity: {requestsPerSecond: 100}}
  - {name: West Europe, sku: {capacity: 1}, unitCapacity: {requestsPerSecond: 100}}
  - {name: Japan East, sku: {capacity: 1}, unitCapacity: {requestsPerSecond: 100}}
  - {name: Brazil South, gateways: [{name: brazilsouth-x, addresses: [127.77.0.21], port: 8080}]}
  - {name: UK South, gateways: [{name: uksouth-x, addresses: [127.77.0.22], port: 8080}]}
  - {name: Korea Central, gateways: [{name: koreacentral-x, addresses: [127.77.0.23], port: 8080}]}
profiles:
  - name: contoso
    trafficRoutingMethod: Performance
    ttl: 2
    steering: apply
    monitorConfig: {protocol: HTTP, port: 8080, intervalInSeconds: 2, timeoutInSeconds: 2, toleratedNumberOfFailures: 2}
  - name: shop
    trafficRoutingMethod: Weighted
    ttl: 20
    monitorConfig: {protocol: TCP, port: 9000, intervalInSeconds: 5, timeoutInSeconds: 2}
    endpoints:
      - {name: a, target: 127.77.0.9, weight: 2}
      - {name: b, target: 127.77.0.10, weight: 1}
      - {name: c, target: 127.77.0.11, weight: 1}
  - name: old
    trafficRoutingMethod: Priority
    endpoints:
      - {name: one, target: 127.77.0.31, alwaysServe: Enabled}
      - {name: two, target: 127.77.0.32, alwaysServe: Enabled}
  - name: flat
    trafficRoutingMethod: Priority
    flatten: true
    endpoints:
      - {name: one, target: flat.elsewhere.test, alwaysServe: Enabled}
  - name: fastest
    trafficRoutingMethod: Performance
    endpoints:
      - {name: us, target: 127.77.0.51, endpointLocation: West US 2, alwaysServe: Enabled}
      - {name: eu, target: 127.77.0.52, endpointLocation: West Europe, alwaysServe: Enabled}
backends:
  - name: orders-us
    url: "http://us.elsewhere.test:9000/us"
    azureRegion: West US 2
    credentials: {authorization: {scheme: Bearer, secret: orders-token}}
    circuitBreaker: {rules: [{name: failures, failureCondition: {count: 3, interval: PT5M, statusCodeRanges: [{min: 500, max: 599}]}, tripDuration: PT1M}]}
  - name: orders-eu
    url: "http://eu.elsewhere.test:9000/eu"
    azureRegion: West Europe
    circuitBreaker: {rules: [{name: failures, failureCondition: {count: 3, interval: PT5M, statusCodeRanges: [{min: 500, max: 599}]}, tripDuration: PT1M}]}
  - {name: orders-jp, url: "http://127.77.0.12:9000/jp", azureRegion: Japan East}
  - name: orders
    type: Pool
    pool: {services: [{id: orders-us}, {id: orders-eu}, {id: orders-jp}], sessionAffinity: {sessionId: {source: cookie, name: backend-id}}}
  - {name: sticky-1, url: "http://127.77.0.5:8053/healthz"}
  - {name: sticky-2, url: "http://127.77.0.5:8053/metrics"}
  - {name: sticky-3, url: "http://127.77.0.5:8053/nothing"}
  - {name: sticky, type: Pool, pool: {services: [{id: sticky-1}, {id: sticky-2}, {id: sticky-3}], sessionAffinity: {sessionId: {source: cookie, name: stick}}}}
  - {name: broker, url: "tcp://127.77.0.5:8053"}
  - {name: names, url: "udp://127.77.0.5:5300"}
apis:
  - {name: sticky, path: /sticky, backend: sticky}
  - {name: orders, path: /orders, backend: orders, policies: {file: orders.xml}}
  - {name: lifetime-3, path: /lifetime-3, backend: sticky-1, policies: {file: lifetime-3.xml}}
  - {name: lifetime-4, path: /lifetime-4, backend: sticky-1, policies: {file: lifetime-4.xml}}
  - {name: period-3, path: /period-3, backend: sticky-1, policies: {file: period-3.xml}}
  - {name: period-4, path: /period-4, backend: sticky-1, policies: {file: period-4.xml}}
  - {name: keyed, path: /keyed, backend: sticky-1, subscriptionRequired: true}
  - {name: metered, path: /metered, backend: sticky-1, subscriptionRequired: true, policies: {file: metered.xml}}
  - {name: members, path: /members, backend: sticky-1, jwt: {issuer: "https://login.gtm.test", jwksUrl: "http://127.77.0.6:9001/keys", audiences: [members]}}
  - {name: catalog, path: /catalog, backend: sticky-1, cache: {maxTtl: 5m}}
products: [{name: gold, apis: [keyed, metered]}]
geo: {learn: apply, explorationPercent: 0, learnInterval: 2s}
dnssec: {enabled: true, keyTTL: 1s, cacheTime: 1s, propagationDelay: 0s, checkInterval: 1s}
namedValues: [{name: stage, value: released}]
drills:
  - {name: weekly, location: West Europe, for: 15m, window: {days: [Tuesday], start: "10:00", duration: 1h, timeZone: Europe/Berlin}, blocked: [{from: "2026-12-20", to: "2099-01-06"}]}
certificates: {directory: "https://127.77.0.7:14000/dir", roots: ca.pem, termsAgreed: true, email: ops@gtm.test, hosts: ["*.shop.gtm.test"]}
updates: [{key: certbot, secret: tsig, names: ["_acme-challenge.*"]}]
listeners:
  - {name: mqtt, port: 8883, tls: terminate, backend: broker}
  - {name: plain, port: 7000, backend: broker, idleTimeout: 5m}
  - {name: routed, port: 7443, tls: passthrough, routes: [{serverNames: [db.gtm.test], backend: broker}]}
  - {name: datagrams, protocol: UDP, port: 7053, backend: names}
notifications:
  - {name: tickets, type: Webhook, url: "http://127.77.0.7:9100/tickets", secret: hook, events: [plans]}
  - {name: on-call, type: PagerDuty, url: "http://127.77.0.9:9100/enqueue", secret: pager, locations: [West Europe]}
autoscale:
  - name: gateways
    locations: [West Europe]
    profiles:
      - name: default
        capacity: {minimum: 1, maximum: 4, default: 1}
        rules:
          - metricTrigger: {metricName: Capacity, timeWindow: 30m, operator: GreaterThan, threshold: 70}
            scaleAction: {direction: Increase, value: 1, cooldown: 60m}
nodeKeys: [{"key":"a66f154ab3a9c3d204bf7f1d1aa3f9c6","name":"japaneast-1"},{"key":"c4355f11262e53f413ae3e9aa6b1fa05","name":"westeurope-1"},{"key":"9e5f1d3f51927f22fb3dc49d7f05d51d","name":"westus2-1"}]
