package intent

// Features returns the names that a node announces in its registration. Only release 0.6.0 reads them,
// and it falls back to older behaviour if a node lacks one.
func Features() []string {
	return []string{
		"outageDrills", "drillReports", "drillTimes", "owners", "profileLocations", "steering", "steeringStop",
		"ramps", "learnedLatency", "closeConnections", "renewals", "subscriptions", "signIn", "dnssec",
		"dsState", "zoneDNSSEC", "foreignKeys", "jwtKeys", "purges", "history", "auditCopies", "retirement",
		"readiness", "emptyAliases", "probeValues", "switchover", "probeStandby",
	}
}
