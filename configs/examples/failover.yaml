# yaml-language-server: $schema=../schema/service.json
# Failover with custom health checks and manual failback.
name: contoso
zone: gtm.example.com
nameServers:
  - {name: ns1.gtm.example.com, addresses: [203.0.113.10]}
  - {name: ns2.gtm.example.com, addresses: [198.51.100.7]}
profiles:
  - name: shop
    trafficRoutingMethod: Priority
    ttl: 10
    monitorConfig:
      protocol: HTTPS
      port: 443
      path: /status
      intervalInSeconds: 5
      timeoutInSeconds: 3
      toleratedNumberOfFailures: 1        # unhealthy after two consecutive failures
      expectedStatusCodeRanges: [{min: 200, max: 202}, {min: 301, max: 301}]
      customHeaders:
        - {name: Host, value: shop.example.com}
        - {name: X-Probe, value: meridian}
      rise: 3                             # healthy after three consecutive successes
      failback: manual                    # an operator must approve its return to DNS
      initial: serve
      holdDown: PT5M
      tls: {validateCertificateChain: true, validateCertificateName: true, serverName: shop.example.com}
    endpoints:
      - {name: primary, target: 198.51.100.20, priority: 1}
      - name: secondary
        target: 203.0.113.30
        priority: 2
        customHeaders: [{name: X-Probe, value: secondary}]
