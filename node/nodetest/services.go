package nodetest

import "meridian/cluster/intent"

// Services is a document with two locations, and a service for each way of using them.
const Services = Header + `
locations:
  - {name: West US 2, primary: true, gateways: [{name: w1, addresses: [192.0.2.10]}]}
  - {name: West Europe, gateways: [{name: e1, addresses: [192.0.2.20]}]}
profiles:
  - {name: contoso, trafficRoutingMethod: Performance}
  - {name: alias, trafficRoutingMethod: Priority, endpoints: [{name: all, profile: contoso}]}
  - {name: blog, endpoints: [{name: us, location: westus2}, {name: eu, location: westeurope}]}
  - name: pay
    endpoints: [{name: us, target: 192.0.2.1, location: westus2}, {name: eu, profile: pay-eu, location: westeurope}]
  - {name: pay-eu, trafficRoutingMethod: Priority, endpoints: [{name: a, target: 192.0.2.2}]}
  - {name: shop, trafficRoutingMethod: Priority, endpoints: [{name: all, profile: shop-all}]}
  - name: shop-all
    endpoints: [{name: us, target: 192.0.2.3, location: westus2}, {name: eu, target: 192.0.2.4, location: westeurope, alwaysServe: Enabled}]
  - name: loose
    endpoints: [{name: us, target: 192.0.2.5, endpointLocation: westus2}, {name: eu, target: 192.0.2.6, endpointLocation: westeurope}]
  - name: standby
    trafficRoutingMethod: Priority
    endpoints: [{name: us, target: 192.0.2.7}, {name: eu, target: 192.0.2.8, endpointLocation: westeurope}]
  - {name: single, endpoints: [{name: eu, target: 192.0.2.9, location: westeurope}]}
`

// SingleActive is a service document in which the profile db has singleActive.
const SingleActive = Header + `
locations: [{name: West US 2, primary: true}, {name: West Europe}, {name: Japan East}]
profiles:
  - name: db
    trafficRoutingMethod: Priority
    singleActive: true
    endpoints: [{name: us, target: 192.0.2.1, location: westus2}, {name: eu, target: 192.0.2.2, location: westeurope}]
  - name: blog
    endpoints: [{name: us, target: 192.0.2.3, location: westus2}, {name: eu, target: 192.0.2.4, location: westeurope}]
`

// SteeringStop returns an override that stops the automatic steering of an object.
func SteeringStop(o intent.Object) intent.Held {
	key := intent.Key{Object: o, Property: intent.SteeringStopped}
	return intent.Held{Key: key, ID: intent.ID{Time: 1}, Text: "true", By: "token:alice", Reason: "harmful"}
}
