edition: 2 # selects today's defaults in 0.6.0
name: contoso
zone: gtm.example
nameServers: [{name: ns1.gtm.example, addresses: [127.0.1.1]}, {name: ns2.gtm.example, addresses: [127.0.2.1]}]
locations: [{name: West US 2, primary: true}]
