name: closed
zone: closed.test
nameServers: [{name: ns1.closed.test, addresses: [127.77.0.4]}]
locations: [{name: West US 2, primary: true}]
profiles: [{name: www, trafficRoutingMethod: Priority, endpoints: [{name: a, target: 127.77.0.44, alwaysServe: Enabled}]}]
