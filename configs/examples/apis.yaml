# yaml-language-server: $schema=../schema/service.json
# Two regions, each with a gateway and a backend. DNS sends a client to the nearest
# gateway, which forwards its requests to the nearest healthy backend.
name: contoso
zone: gtm.example.com
nameServers:
  - {name: ns1.gtm.example.com, addresses: [203.0.113.10]}
  - {name: ns2.gtm.example.com, addresses: [198.51.100.7]}
hostnames: [{name: api.contoso.com, dns: cname}]
locations:
  - name: West US 2
    primary: true
    gateways: [{name: westus2-1, addresses: [198.51.100.20], tls: true}]
  - name: West Europe
    gateways: [{name: westeurope-1, addresses: [203.0.113.30], tls: true}]
backends:
  - name: orders-us
    url: https://orders-us.example.net/v1
    region: West US 2
    circuitBreaker: &breaker
      rules:
        - name: failures
          failureCondition:
            count: 3
            interval: PT5M
            statusCodeRanges: [{min: 500, max: 599}]
            errorReasons: [Server errors, Timeout]
          tripDuration: PT1M
          acceptRetryAfter: true
    credentials:
      authorization: {scheme: Bearer, secret: orders-token}
      header: {x-functions-key: [{secret: orders-key}], x-client: ["contoso-{{stage}}"]}
  - name: orders-eu
    url: https://orders-eu.example.net/v1
    region: West Europe
    circuitBreaker: *breaker
    timeouts: {connect: 2s, response: 30s}
    probe: {path: /ready, interval: 10s} # the pool skips this backend while the probe fails
  - name: orders                         # a pool replaces Azure's per-region routing policy
    type: Pool
    pool:
      services: [{id: orders-us}, {id: /backends/orders-eu}]
      prefer: region
      healthOf: location                 # withdraw a gateway from DNS if too few members are healthy
  - name: search
    url: http://search.gtm.example.com   # a name in this zone follows health changes immediately
    circuitBreaker:
      rules:
        - name: share
          failureCondition: {percentage: 50, minimumVolume: 20, interval: 30s, statusCodeRanges: [{min: 500, max: 599}]}
          tripDuration: 30s
          recovery: halfOpen
          halfOpen: {probes: 2, successes: 5, ramp: 30s}
namedValues:
  - {name: stage, value: production}
  - {name: partner-key, secret: partner-key}
fragments:
  - {name: correlation, file: policies/correlation.xml}
policies: {file: policies/global.xml}
apis:
  - name: orders
    path: /orders
    hosts: [api.contoso.com, contoso.gtm.example.com]
    backend: orders
    policies: {file: policies/orders.xml}
    operations:
      - {name: list, method: GET, urlTemplate: /}
      - {name: get, method: GET, urlTemplate: "/{id}"}
      - {name: create, method: POST, urlTemplate: /, policies: {file: policies/create.xml}}
  - name: search
    displayName: Search
    path: /search
    backend: search
  - name: status-page
    path: /help
    serviceUrl: https://help.example.net
profiles:
  - name: search
    trafficRoutingMethod: Priority
    monitorConfig: {intervalInSeconds: 5, timeoutInSeconds: 3, toleratedNumberOfFailures: 1}
    endpoints:
      - {name: first, target: 198.51.100.80}
      - {name: second, target: 203.0.113.80}
safety: {retryBudget: 20%}
