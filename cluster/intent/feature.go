package intent

import "slices"

// Features returns the names that a node announces in its registration. Other nodes fall back to
// older behaviour if it lacks one. Release 0.6.0 reads all but the last.
func Features() []string {
	return []string{
		"outageDrills", "drillReports", "drillTimes", "owners", "profileLocations", "steering", "steeringStop",
		"ramps", "learnedLatency", "closeConnections", "renewals", "subscriptions", "signIn", "dnssec",
		"dsState", "zoneDNSSEC", "foreignKeys", "jwtKeys", "purges", "history", "auditCopies", "retirement",
		"readiness", "emptyAliases", "probeValues", "switchover", "probeStandby", "hostNameAliases",
	}
}

// NeedsOldAliases reports whether the node is a name server that denies names such as meridian-no-aaaa.www.
func (n Node) NeedsOldAliases() bool {
	return n.State != Left && n.Has(RoleDNS) && !slices.Contains(n.Features, "hostNameAliases")
}
