package configs

import (
	"time"

	"meridian/configs/yamldoc"
	"meridian/healthprobe"
)

// builtInProfile returns the defaults of a profile. proxied is set if its clients reach Meridian's gateways.
func builtInProfile(proxied bool) ProfileDefaultsDocument {
	if proxied { // a failed gateway is found sooner than a failed application, so a short TTL gains more
		return ProfileDefaultsDocument{TTL: new(10), Steering: "apply", ClientCacheTime: yamldoc.Duration(30 * time.Second)}
	}
	return ProfileDefaultsDocument{TTL: new(30), Steering: "apply"}
}

// DefaultTTL returns the built-in TTL of a profile, in seconds.
func DefaultTTL(proxied bool) int { return *builtInProfile(proxied).TTL }

// defaultMaxTeamTTL is the default of safety.maxTeamTTL.
const defaultMaxTeamTTL = 120

// checkKind says what a health check probes.
type checkKind int

const (
	targetCheck  checkKind = iota // the target of an endpoint
	serverCheck                   // an application at the address of a location, or a target of the gateway profile
	gatewayCheck                  // one of Meridian's gateways
)

// builtInTiming returns the default timing of a health check. The user's own servers can be slow under load, so
// they get a longer timeout and fastInterval than Meridian's gateways.
func builtInTiming(kind checkKind) ProbeTimingDocument {
	if kind == gatewayCheck {
		return timing(10, 3, 2, 250*time.Millisecond) // a shorter timeout takes brief pauses for failures
	}
	return timing(10, 5, 2, 500*time.Millisecond)
}

func timing(interval, timeout, tolerated int, fast time.Duration) ProbeTimingDocument {
	return ProbeTimingDocument{
		IntervalInSeconds: interval, TimeoutInSeconds: timeout,
		ToleratedNumberOfFailures: &tolerated, FastInterval: yamldoc.DurationOrOff(fast),
	}
}

// azureTiming returns the defaults of Azure Traffic Manager for the health check of a target.
func azureTiming() ProbeTimingDocument { return timing(30, 10, 3, 0) }

// RootStatuses returns the statuses that a check without a path accepts from /.
func RootStatuses() (out []StatusRangeDocument) {
	for _, r := range healthprobe.RootStatuses() {
		out = append(out, StatusRangeDocument(r))
	}
	return out
}
