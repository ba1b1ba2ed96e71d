# yaml-language-server: $schema=../schema/service.json
# The Priority method returns the available endpoint with the lowest priority number.
name: contoso
zone: gtm.example.com
nameServers:
  - {name: ns1.gtm.example.com, addresses: [203.0.113.10]}
  - {name: ns2.gtm.example.com, addresses: [198.51.100.7]}
profiles:
  - name: shop
    trafficRoutingMethod: Priority
    endpoints:
      - {name: primary, target: shop-us.example.net, priority: 1}
      - {name: secondary, target: shop-eu.example.net, priority: 2}
      - {name: sorry, target: sorry.example.net, priority: 1000, alwaysServe: Enabled}
