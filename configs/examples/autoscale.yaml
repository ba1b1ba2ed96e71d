# yaml-language-server: $schema=../schema/service.json
# Locations that grow and shrink with their load, each by itself. A unit is a node
# with a gateway; the scaling section of the node files says how one is started.
name: contoso
zone: gtm.example.com
nameServers:
  - {name: ns1.gtm.example.com, addresses: [203.0.113.10]}
  - {name: ns2.gtm.example.com, addresses: [198.51.100.7]}
locations:
  - {name: West US 2, primary: true, sku: {capacity: 2, maximum: 6}}
  - {name: Japan East, sku: {capacity: 1}}
autoscale:
  - name: gateways                       # covers every location, as none is named
    profiles:
      - name: default
        capacity: {minimum: 1, maximum: 4, default: 2}     # default: at least so many while a metric is missing
        rules:
          - metricTrigger: {metricName: Capacity, timeWindow: 30m, operator: GreaterThan, threshold: 70}
            scaleAction: {direction: Increase, value: 1, cooldown: 60m}
          - metricTrigger: {metricName: Capacity, timeWindow: 30m, operator: LessThan, threshold: 35}
            scaleAction: {direction: Decrease, value: 1, cooldown: 90m}
