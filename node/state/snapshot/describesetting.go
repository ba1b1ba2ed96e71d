package snapshot

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	"meridian/cluster/intent"
	"meridian/routing"
)

// DescribeSetting describes the new value of a setting.
func DescribeSetting(name string, p intent.Property, text string) string {
	name = strings.Replace(name, "/", " ", 1)
	set := func(when, yes, no string) string {
		if text == when {
			return name + " " + yes
		}
		return name + " " + no
	}
	switch p {
	case intent.DisableGateway, intent.DisableLocation:
		return set("true", "is disabled", "is enabled")
	case intent.EndpointStatus, intent.ProfileStatus, intent.BackendStatus:
		return set("Disabled", "is disabled", "is enabled")
	case intent.Frozen:
		name = "automatic failover"
		return set("true", "was paused", "was resumed")
	case intent.SteeringStopped:
		return describeSteeringStop(name, text)
	case intent.Maintenance:
		_, name, _ = strings.Cut(name, " ")
		return "profile " + set("true", "is in maintenance", "is no longer in maintenance")
	case intent.ActiveLocation:
		return describeActivation(name, text)
	case intent.Forgotten:
		return set("true", "is removed from the cluster", "is no longer marked as removed")
	case intent.Removing:
		return set("true", "is marked for removal from the plan once clients stop arriving", "is no longer marked for removal")
	case intent.Verdict:
		return set("", "follows its health checks again", "is forced "+text)
	case intent.Shed, intent.ShedLocation:
		return describeShed(name, text)
	case intent.Breaker:
		return "the circuit breaker of " + set("", "follows its rule again", "is forced "+text)
	case intent.Units:
		return "the number of units of " + name + " is " + cmp.Or(text, "no longer overridden")
	}
	return fmt.Sprintf("%s of %s is %s", p, name, text)
}

func describeShed(name, text string) string {
	if slots, _ := strconv.Atoi(text); slots > 0 {
		percent := (100*slots + routing.Slots/2) / routing.Slots
		return fmt.Sprintf("%s has %d %% of its clients sent elsewhere", name, percent)
	}
	return name + " receives all of its clients again"
}

// describeActivation is DescribeSetting for an object such as "profileActivation shop".
func describeActivation(name, location string) string {
	_, profile, _ := strings.Cut(name, " ")
	if location == "" {
		return "the active location of profile " + profile + " is chosen automatically"
	}
	return "location " + location + " was activated for profile " + profile
}

// describeSteeringStop is DescribeSetting for an object such as "service" or "profileSteering shop".
func describeSteeringStop(name, text string) string {
	verb := "resumed"
	if text == True {
		verb = "stopped"
	}
	if _, profile, one := strings.Cut(name, " "); one {
		return "automatic steering of profile " + profile + " was " + verb
	}
	return "automatic steering was " + verb
}
