# yaml-language-server: $schema=../schema/service.json
# Listeners for protocols other than HTTP: a message broker, several databases on one
# port, and a UDP game server.
name: contoso
zone: gtm.example.com
nameServers:
  - {name: ns1.gtm.example.com, addresses: [203.0.113.10]}
  - {name: ns2.gtm.example.com, addresses: [198.51.100.7]}
locations:
  - name: West US 2
    primary: true
    gateways: [{name: westus2-1, addresses: [198.51.100.20], tls: true}]
  - name: West Europe
    gateways: [{name: westeurope-1, addresses: [203.0.113.30], tls: true}]
listeners:
  - name: mqtt
    port: 8883
    tls: terminate                       # devices use TLS, but the brokers do not
    backend: brokers
    drainTimeout: 30m                    # connections stay open this long after the location is disabled
  - name: databases
    port: 5432
    tls: passthrough                     # the databases terminate TLS themselves
    routes:
      - {serverNames: [orders.db.example.com], backend: orders-db}
      - {serverNames: ["*.db.example.com"], backend: other-db}
  - name: game
    protocol: UDP
    port: 27015
    backend: game
    locations: [West Europe]
backends:
  - {name: broker-1, url: "tcp://10.0.0.5:1883", proxyProtocol: v2}   # the broker sees the device's address
  - {name: broker-2, url: "tcp://10.0.0.6:1883", proxyProtocol: v2}
  - name: brokers
    type: Pool
    pool: {services: [{id: broker-1}, {id: broker-2}]}
  - {name: orders-db, url: "tcp://10.0.0.7:5432"}
  - {name: other-db, url: "tcp://10.0.0.8:5432"}
  - {name: game, url: "udp://10.0.0.9:27015"}
