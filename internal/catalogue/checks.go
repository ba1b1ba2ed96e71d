package catalogue

// The names of the safety checks.
const (
	CheckMinEnabled   = "minEnabledLocations"
	CheckEmptyAnswer  = "emptyAnswer"
	CheckLiveLocation = "liveLocation"
	CheckLiveTraffic  = "liveTraffic"
	CheckDependencies = "apiDependencies"
	CheckDNSSECKeys   = "dnssecKeys"
	CheckParentDS     = "dnssecParentDS"
	CheckShift        = "maxShiftPerMinute"
	CheckNodeLost     = "nodeLost"
	CheckRefusedPlan  = "refusedPlan"
	CheckAccess       = "access"
	CheckProbes       = "probes"
	CheckTrial        = "trial"
	CheckExclusion    = "exclusion"
	CheckLockout      = "lockout"
	CheckMigration    = "migration"
	CheckProtection   = "protection"
	CheckMajority     = "majority"
	CheckNewerPlan    = "newerPlan"
	CheckDegraded     = "degraded"
	CheckRelay        = "relay"
	CheckEmptyPool    = "emptyPool"
	CheckStored       = "stored"
	CheckAlive        = "alive"
	CheckPromotion    = "promotion"

	CheckLocation        = "location"
	CheckOtherDrill      = "otherDrill"
	CheckPlaybook        = "playbook"
	CheckCapacity        = "capacity"
	CheckRemainingHealth = "remainingHealth"
	CheckBlockingSignal  = "blockingSignal"
	CheckBlockedWindow   = "blockedWindow"
	CheckDetection       = "detection"
	CheckFailover        = "failover"
	CheckMeasurable      = "measurable"
)

// CheckScope is what a safety check protects against.
type CheckScope uint8

// The scopes of a safety check. Bypass skips all but those of a drill.
const (
	OfPlan CheckScope = iota
	OfCommand
	OfDrill
)

// Check declares a safety check.
type Check struct {
	Name  string
	Scope CheckScope
	// ForTeams is true if it protects only the caller's own objects, so that a token that is limited
	// to profiles may skip it.
	ForTeams bool
	// Traffic is true if it protects traffic, so that it does not hold a rollback to a recent plan.
	Traffic bool
	// Finds completes the heading of its table in the manual, in Markdown.
	Finds string
}

// CheckOf returns the declaration of a safety check.
func CheckOf(name string) (_ Check, known bool) {
	for _, c := range Checks() {
		if c.Name == name {
			return c, true
		}
	}
	return Check{}, false
}

// Skippable returns the names that bypass accepts.
func Skippable() (names []string) {
	for _, c := range Checks() {
		if c.Scope != OfDrill {
			names = append(names, c.Name)
		}
	}
	return names
}

// Checks returns all declarations.
func Checks() []Check {
	return []Check{
		{Name: CheckProtection, ForTeams: true, Finds: "[lets more clients in](#letting-more-clients-in)"},
		{Name: CheckMinEnabled, Finds: "leaves too few locations enabled; this also applies to overrides and drills"},
		{Name: CheckEmptyAnswer, ForTeams: true, Traffic: true, Finds: "leaves a profile with nothing to return"},
		{Name: CheckLiveLocation, Traffic: true, Finds: "removes a location that is in service"},
		{Name: CheckLiveTraffic, ForTeams: true, Traffic: true, Finds: "removes something that is receiving traffic"},
		{
			Name: CheckDependencies, ForTeams: true, Traffic: true,
			Finds: "[would break an API](#dependencies-of-apis) that is receiving traffic",
		},
		{
			Name: CheckProbes, ForTeams: true, Traffic: true,
			Finds: "[replaces a working server or health check](#probes-before-a-change) with a failing one",
		},
		{
			Name: CheckTrial, ForTeams: true, Traffic: true,
			Finds: "makes requests fail in its [trial](#trials)",
		},
		{
			Name: CheckExclusion, ForTeams: true,
			Finds: "sends requests to a server that an operator has taken out of service",
		},
		{Name: CheckLockout, Finds: "locks out the administrator who applies it"},
		{
			Name: CheckMigration, ForTeams: true,
			Finds: "lacks keys that an [upgrade](upgrading.md#files-from-before-an-upgrade) has added to the plan",
		},
		{Name: CheckAccess, Finds: "is a rollback that would change the `access` section"},
		{
			Name: CheckDNSSECKeys,
			Finds: "starts signing a zone although a name server cannot get the key or another key may exist, " +
				"or could break validation by adding or removing another provider's key",
		},
		{Name: CheckParentDS, Finds: "stops signing a zone although resolvers may still have its DS record"},
		{Name: CheckShift, Traffic: true, Finds: "moves more clients in a minute than `safety` allows"},
		{
			Name:  CheckNodeLost,
			Finds: "another node was checking when it [died or stopped responding](#plans-that-kill-a-node)",
		},
		{
			Name: CheckRefusedPlan,
			Finds: "replaces a plan that the primary can no longer compile, if other nodes may serve it or the change " +
				"is a rollback to the primary's active plan",
		},

		{Name: CheckDegraded, Scope: OfCommand, ForTeams: true, Finds: "enables a location that is down, or where a service fails"},
		{Name: CheckRelay, Scope: OfCommand, Finds: "disables a location whose gateways cannot relay late requests"},
		{Name: CheckEmptyPool, Scope: OfCommand, ForTeams: true, Finds: "disables the last enabled member of a pool"},
		{Name: CheckPromotion, Scope: OfCommand, Finds: "could overtake the webhook of a [playbook](playbooks.md#when-a-run-stops)"},
		{Name: CheckStored, Scope: OfCommand, Finds: "cannot be saved to the disk"},
		{Name: CheckAlive, Scope: OfCommand, Finds: "forgets a node that is running"},
		{Name: CheckMajority, Finds: "comes from a primary, or promotes a node, that reaches a minority of three or more locations"},
		{Name: CheckNewerPlan, Scope: OfCommand, Finds: "promotes a node that cannot apply the newest plan"},

		{Name: CheckLocation, Scope: OfDrill, Finds: "the location is disabled or down already"},
		{Name: CheckOtherDrill, Scope: OfDrill, Finds: "another drill affects the same clients"},
		{Name: CheckPlaybook, Scope: OfDrill, Finds: "a step of a [playbook](playbooks.md) would fail"},
		{Name: CheckRemainingHealth, Scope: OfDrill, Finds: "another location is unhealthy"},
		{
			Name: CheckCapacity, Scope: OfDrill,
			Finds: "the remaining locations, or one of them, would exceed their `unitCapacity`, even after scaling " +
				"and steering",
		},
		{Name: CheckBlockingSignal, Scope: OfDrill, Finds: "a [signal](#aborting-automatically) is not good"},
		{Name: CheckBlockedWindow, Scope: OfDrill, Finds: "the drill overlaps a blocked period"},
		{
			Name: CheckDetection, Scope: OfDrill,
			Finds: "health checks might not detect an outage, for example because automatic failover is paused",
		},
		{Name: CheckFailover, Scope: OfDrill, Finds: "a real loss would not move the clients; this is only a warning"},
		{Name: CheckMeasurable, Scope: OfDrill, Finds: "a limit cannot be measured there; this is only a warning"},
	}
}
