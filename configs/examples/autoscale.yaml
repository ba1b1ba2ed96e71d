# yaml-language-server: $schema=../schema/service.json
# Scales each location independently according to its load. A unit is one gateway node.
# The scaling section of the node files defines how units are started and stopped.
name: contoso
zone: gtm.example.com
nameServers:
  - {name: ns1.gtm.example.com, addresses: [203.0.113.10]}
  - {name: ns2.gtm.example.com, addresses: [198.51.100.7]}
locations:
  - {name: West US 2, primary: true, sku: {capacity: 2, maximum: 6}}
  - {name: Japan East, sku: {capacity: 1}}
autoscale:
  - name: gateways                       # lists no locations, so it applies to all of them
    profiles:
      - name: default
        capacity: {minimum: 1, maximum: 4, default: 2}     # default is the minimum while a metric is unavailable
        rules:
          - metricTrigger: {metricName: Capacity, timeWindow: 30m, operator: GreaterThan, threshold: 70}
            scaleAction: {direction: Increase, value: 1, cooldown: 60m}
          - metricTrigger: {metricName: Capacity, timeWindow: 30m, operator: LessThan, threshold: 35}
            scaleAction: {direction: Decrease, value: 1, cooldown: 90m}
