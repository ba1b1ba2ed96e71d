package main

import "meridian/configs"

// followGatewayProfile completes a new profile in a document that has chosen no defaults. Such a document keeps its
// choices in the gateway profile, and the new service would otherwise fail over much more slowly than the first.
func (x *addition) followGatewayProfile(profile object, hasTargets bool) {
	first, missing := x.plan.profile(x.plan.Name), configs.Recommended(true, x.bundle.Inherited())
	for key, value := range (object{"ttl": first.TTL, "clientCacheTime": first.ClientCacheTime, "steering": first.Steering}) {
		if missing[key] != nil && value != nil {
			profile[key] = value
		}
	}
	if missing["steering"] != nil && first.Steering == nil {
		x.step("To move traffic away from errors and overload, add `steering: apply` to the profile.")
	}
	check, hasCheck := profile["monitorConfig"].(object)
	timing, _ := missing["monitorConfig"].(object)
	for key := range timing {
		if hasTargets && first.MonitorConfig[key] != nil { // location endpoints inherit these
			check[key] = first.MonitorConfig[key]
		}
	}
	if hasCheck && timing["timeoutInSeconds"] != nil && len(x.plan.APIs) > 0 {
		allowForApplication(check, first.MonitorConfig)
	}
}

// allowForApplication raises the timeout of a check, because that of Meridian's gateways is too short for
// an application.
func allowForApplication(check, gateways object) {
	const applicationTimeout = 5
	timeout, _ := gateways["timeoutInSeconds"].(float64)
	interval, _ := gateways["intervalInSeconds"].(float64)
	if timeout > 0 && timeout < applicationTimeout && interval > applicationTimeout {
		check["timeoutInSeconds"] = applicationTimeout
	}
}
