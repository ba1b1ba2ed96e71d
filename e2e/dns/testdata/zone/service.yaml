# The zone of the tests that ask through real resolvers: a name of every kind.
name: contoso
zone: gtm.test
nameServers:
  - {name: ns1.gtm.test, addresses: [10.53.0.11, "fd53::11"]}
  - {name: ns2.gtm.test, addresses: [10.53.0.12, "fd53::12"]}
hostnames:
  - {name: api.example.test, dns: zone}
geo:
  overrides:                           # the resolvers of the tests, and their clients without subnet
    - {cidr: 10.53.0.0/16, code: DE, location: West Europe}
    - {cidr: "fd53::/64", code: DE, location: West Europe}
    - {cidr: 203.0.113.0/28, code: JP, location: Japan East}
locations:
  - name: West US 2
    gateways: [{name: westus2-1, addresses: [198.51.100.1, "2001:db8:1::1"], tls: true, alpn: [h2, http/1.1]}]
  - name: West Europe
    gateways: [{name: westeurope-1, addresses: [198.51.100.2, "2001:db8:2::1"], tls: true, alpn: [h2, http/1.1]}]
  - name: Japan East
    disableGateway: true
    gateways: [{name: japaneast-1, addresses: [198.51.100.3, "2001:db8:3::1"], tls: true, alpn: [h2, http/1.1]}]
profiles:
  - name: performance
    trafficRoutingMethod: Performance
    endpoints:
      - {name: us, target: 198.51.100.11, endpointLocation: West US 2}
      - {name: eu, target: 198.51.100.12, endpointLocation: West Europe}
      - {name: jp, target: 198.51.100.13, endpointLocation: Japan East}
  - name: priority
    trafficRoutingMethod: Priority
    endpoints:
      - {name: first, target: 198.51.100.21, endpointStatus: Disabled}
      - {name: second, target: 198.51.100.22}
      - {name: third, target: 198.51.100.23}
  - name: weighted
    trafficRoutingMethod: Weighted
    ttl: 20
    endpoints:
      - {name: a, target: 198.51.100.31, weight: 90}
      - {name: b, target: 198.51.100.32, weight: 10}
  - name: geographic
    trafficRoutingMethod: Geographic
    endpoints:
      - {name: de, target: 198.51.100.41, geoMapping: [DE]}
      - {name: eu, target: 198.51.100.42, geoMapping: [GEO-EU]}
      - {name: us, target: 198.51.100.43, geoMapping: [US]}
      - {name: world, target: 198.51.100.44, geoMapping: [WORLD]}
  - name: multivalue
    trafficRoutingMethod: MultiValue
    maxReturn: 3
    endpoints:
      - {name: a, target: 198.51.100.51}
      - {name: b, target: 198.51.100.52}
      - {name: c, target: 198.51.100.53}
  - name: subnet
    trafficRoutingMethod: Subnet
    endpoints:
      - {name: resolvers, target: 198.51.100.61, subnets: [{first: 10.53.0.0, scope: 16}, {first: "fd53::", scope: 64}]}
      - {name: office, target: 198.51.100.62, subnets: [{first: 203.0.113.0, scope: 24}]}
      - {name: everybody, target: 198.51.100.63}
  - name: nested
    trafficRoutingMethod: Performance
    endpoints:
      - {name: us, profile: us.nested, endpointLocation: West US 2}
      - {name: eu, profile: eu.nested, endpointLocation: West Europe}
  - name: us.nested
    trafficRoutingMethod: Priority
    endpoints: [{name: a, target: 198.51.100.71}]
  - name: eu.nested
    trafficRoutingMethod: Priority
    endpoints: [{name: a, target: 198.51.100.72}]
  - name: six
    trafficRoutingMethod: Priority
    endpoints: [{name: a, target: "2001:db8::6"}]
  - name: alias
    trafficRoutingMethod: Priority
    endpoints:
      - {name: a, target: www.example.test}
      - {name: b, target: backup.example.test}
  - name: "off"
    profileStatus: Disabled
    trafficRoutingMethod: Priority
    endpoints: [{name: a, target: 198.51.100.81}]
  - name: short
    trafficRoutingMethod: Performance
    ttl: 5
    endpoints:
      - {name: us, location: West US 2}
      - {name: eu, location: West Europe}
records: |
  @           CAA   0 issue "ca.example.test"
  @           TXT   "the zone"
  @           MX    10 mail
  mail        A     198.51.100.90
  www         CNAME priority
  outside     CNAME www.example.test.
  chain1      CNAME chain2
  chain2      CNAME a.ent
  to-nothing  CNAME nothing
  a.ent       A     198.51.100.91
  a.ent       AAAA  2001:db8::91
  *.wild      A     198.51.100.92
  *.wild      TXT   "wild"
  under.wild  A     198.51.100.93
  x._tcp      SRV   0 0 443 mail
  unknown     TYPE65280 \# 4 0a000001
  sub         NS    ns1.sub
  ns1.sub     A     10.53.0.3
  ns1.sub     AAAA  fd53::3
  big         TXT   ( "0123456789012345678901234567890123456789012345678901234567890123456789012345678901234567890123456789"
      "0123456789012345678901234567890123456789012345678901234567890123456789012345678901234567890123456789"
      "0123456789012345678901234567890123456789012345678901234567890123456789012345678901234567890123456789"
      "0123456789012345678901234567890123456789012345678901234567890123456789012345678901234567890123456789"
      "0123456789012345678901234567890123456789012345678901234567890123456789012345678901234567890123456789"
      "0123456789012345678901234567890123456789012345678901234567890123456789012345678901234567890123456789"
      "0123456789012345678901234567890123456789012345678901234567890123456789012345678901234567890123456789"
      "0123456789012345678901234567890123456789012345678901234567890123456789012345678901234567890123456789"
      "0123456789012345678901234567890123456789012345678901234567890123456789012345678901234567890123456789"
      "0123456789012345678901234567890123456789012345678901234567890123456789012345678901234567890123456789"
      "0123456789012345678901234567890123456789012345678901234567890123456789012345678901234567890123456789"
      "0123456789012345678901234567890123456789012345678901234567890123456789012345678901234567890123456789"
      "0123456789012345678901234567890123456789012345678901234567890123456789012345678901234567890123456789" )
