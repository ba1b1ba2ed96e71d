# yaml-language-server: $schema=../schema/service.json
# Static records in the zone, and host names outside the zone that point to the gateways.
name: contoso
zone: gtm.example.com
nameServers:
  - {name: ns1.gtm.example.com, addresses: [203.0.113.10]}
  - {name: ns2.gtm.example.com, addresses: [198.51.100.7]}
hostnames:
  - {name: www.example.org, dns: cname}   # you create a CNAME to contoso.gtm.example.com
  - {name: api.example.net, dns: zone}    # you delegate it, and its apex resolves to the gateways
records: |
  @       CAA   0 issue "ca.example.net"
  @       TXT   "v=spf1 -all"
  mail    A     198.51.100.25
  @       MX    10 mail
  _sip._tcp  SRV  10 60 5060 mail
  *.dev   A     198.51.100.26
  api.example.net.      MX     10 mail    ; beside the steered name, and below it
  www.api.example.net.  CNAME  api.example.net.
locations:
  - name: West US 2
    gateways: [{name: westus2-1, addresses: [198.51.100.20], port: 443, tls: true}]
