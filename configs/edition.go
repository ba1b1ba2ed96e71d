package configs

import (
	"time"

	"meridian/configs/yamldoc"
	"meridian/gateway/backend"
)

// LatestEdition is the edition of new files.
const LatestEdition = 2

// defaults holds the default values that depend on the edition of a file.
type defaults struct {
	edition int

	// Profiles whose clients reach Meridian's gateways, and all other profiles.
	proxied, direct ProfileDefaultsDocument

	checks       [checkKinds]ProbeTimingDocument
	serverPath   string                // probed on the user's own servers under locations[].gateways, instead of /
	rootStatuses []StatusRangeDocument // accepted from / by a check without a path; nil means 200

	hostHeader     backend.HostHeader
	secondAttempt  bool
	transparent    bool
	protective     bool
	probeStandby   bool
	manualFailback bool // of the active location, not of health checks
	learn          LearnMode
	generatedNames string
	groupBy        string
	maxTeamTTL     int
	upgradeNotes   bool // the document may have been written for an earlier release
}

// checkKind says what a health check probes.
// The user's own servers can be slow under load, so edition 2 gives them a longer timeout and fastInterval
// than Meridian's gateways.
type checkKind int

const (
	targetCheck  checkKind = iota // the target of an endpoint
	serverCheck                   // an application at the address of a location, or a target of the gateway profile
	gatewayCheck                  // one of Meridian's gateways
	checkKinds
)

// defaultsOf returns the defaults of an edition. Those of a released edition must never change.
func defaultsOf(edition int) *defaults {
	if edition < 2 {
		return &defaults{
			edition: 1,
			proxied: ProfileDefaultsDocument{TTL: new(30), Steering: "observe"},
			direct:  ProfileDefaultsDocument{TTL: new(30), Steering: "observe"},
			checks: [...]ProbeTimingDocument{
				targetCheck:  timing(30, 10, 3, 0),
				serverCheck:  timing(5, 3, 2, 0),
				gatewayCheck: timing(5, 3, 2, 0),
			},
			serverPath:     statusPath,
			hostHeader:     backend.HostOfURL,
			learn:          LearnObserve,
			generatedNames: "all",
			groupBy:        "time",
			upgradeNotes:   true,
		}
	}
	return &defaults{
		edition: 2,
		// A failed gateway is found sooner than a failed application, so a short TTL gains more there.
		proxied: ProfileDefaultsDocument{
			TTL: new(10), Steering: "apply",
			ClientCacheTime: yamldoc.Duration(30 * time.Second),
		},
		direct: ProfileDefaultsDocument{TTL: new(30), Steering: "apply"},
		checks: [...]ProbeTimingDocument{
			targetCheck:  timing(10, 5, 2, 500*time.Millisecond),
			serverCheck:  timing(10, 5, 2, 500*time.Millisecond),
			gatewayCheck: timing(10, 3, 2, 250*time.Millisecond), // a shorter timeout takes brief pauses for failures
		},
		rootStatuses:   []StatusRangeDocument{{200, 399}, {401, 401}, {403, 404}},
		hostHeader:     backend.HostByScheme,
		secondAttempt:  true,
		transparent:    true,
		protective:     true,
		probeStandby:   true,
		manualFailback: true,
		learn:          LearnApply,
		generatedNames: "used",
		groupBy:        "cause",
		maxTeamTTL:     120,
	}
}

func timing(interval, timeout, tolerated int, fast time.Duration) ProbeTimingDocument {
	return ProbeTimingDocument{
		IntervalInSeconds: interval, TimeoutInSeconds: timeout,
		ToleratedNumberOfFailures: &tolerated, FastInterval: yamldoc.DurationOrOff(fast),
	}
}

func (d *defaults) profile(proxied bool) ProfileDefaultsDocument {
	if proxied {
		return d.proxied
	}
	return d.direct
}
