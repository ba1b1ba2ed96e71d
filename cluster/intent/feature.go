package intent

import "slices"

// Feature names something that nodes of earlier releases cannot do. A node lists its
// features in its registration, and unknown ones are ignored.
type Feature string

// The features that a node can announce.
const (
	// FeatureOutageDrills means that the node can run drills that simulate an outage.
	FeatureOutageDrills Feature = "outageDrills"
	// FeatureDrillReports means that the node stores and replicates drill reports.
	FeatureDrillReports Feature = "drillReports"
	// FeatureDrillTimes means that the node checks limits on the detection, DNS and recovery time of a drill.
	FeatureDrillTimes Feature = "drillTimes"
	// FeatureOwners means that the node can start drills while the primary node is down (see
	// members.Owners).
	FeatureOwners Feature = "owners"

	// FeatureProfileLocations means that the node can disable a location, or run a drill on it, for
	// one profile without affecting the others.
	FeatureProfileLocations Feature = "profileLocations"
	// FeatureSteering means that the node can shift traffic based on request measurements.
	FeatureSteering Feature = "steering"
	// FeatureSteeringStop means that the node follows the SteeringStopped override.
	FeatureSteeringStop Feature = "steeringStop"
	// FeatureRamps means that the node can return traffic to a location gradually (see Ramp).
	FeatureRamps Feature = "ramps"

	// FeatureLearnedLatency means that the node builds a latency table from measured samples.
	FeatureLearnedLatency Feature = "learnedLatency"

	// FeatureCloseConnections means that the node can close open connections to a disabled backend.
	FeatureCloseConnections Feature = "closeConnections"
	// FeatureRenewals means that the node accepts renewals, which are messages confirming that a
	// replicated record is still current.
	FeatureRenewals Feature = "renewals"

	// FeatureSubscriptions means that the node replicates API subscriptions and checks their keys.
	FeatureSubscriptions Feature = "subscriptions"
	// FeatureSignIn means that the node replicates the sessions of people.
	FeatureSignIn Feature = "signIn"
	// FeatureDNSSEC means that the node replicates DNSSEC keys and signs answers.
	FeatureDNSSEC Feature = "dnssec"
	// FeatureDSState means that the node tracks whether a DNSSEC DS record may have been published
	// for a zone.
	FeatureDSState Feature = "dsState"
	// FeatureZoneDNSSEC means that the node can enable DNSSEC for each zone separately.
	FeatureZoneDNSSEC Feature = "zoneDNSSEC"
	// FeatureForeignKeys means that the node can publish another DNS provider's DNSKEY records.
	FeatureForeignKeys Feature = "foreignKeys"
	// FeatureJWTKeys means that the node replicates the signing keys of identity providers.
	FeatureJWTKeys Feature = "jwtKeys"
	// FeaturePurges means that the node replicates requests to purge the response cache.
	FeaturePurges Feature = "purges"
	// FeatureHistory means that the node records and replicates history.
	FeatureHistory Feature = "history"
	// FeatureAuditCopies means that the node copies its audit log to other nodes, and stores theirs.
	FeatureAuditCopies Feature = "auditCopies"

	// FeatureRetirement means that, when a peer is removed from the cluster, the node can either
	// keep or drop the replicated records that the peer wrote.
	FeatureRetirement Feature = "retirement"
	// FeatureReadiness means that the node reports why it is not ready, and that it lets new nodes
	// replace unreachable ones.
	FeatureReadiness Feature = "readiness"
	// FeatureEmptyAliases means that the node's name server knows names such as _no-aaaa.www, to which
	// an empty answer for some clients can refer.
	FeatureEmptyAliases Feature = "emptyAliases"
	// FeatureProbeValues means that the node inserts named values into the headers of probes.
	FeatureProbeValues Feature = "probeValues"
	// FeatureSwitchover means that the node supports switchovers, and shares the vote of its location when
	// an active location is elected.
	FeatureSwitchover Feature = "switchover"
	// FeatureProbeStandby means that the node alerts the nodes that rely on its probes when a target fails.
	FeatureProbeStandby Feature = "probeStandby"
)

// Features returns the features of this build.
func Features() []Feature {
	return []Feature{
		FeatureOwners, FeatureProfileLocations, FeatureSteering, FeatureRamps, FeatureHistory,
		FeatureDrillTimes, FeatureSignIn, FeatureAuditCopies,
		FeatureOutageDrills, FeatureDrillReports, FeatureLearnedLatency, FeatureCloseConnections,
		FeatureRenewals, FeatureSubscriptions, FeatureDNSSEC, FeatureDSState,
		FeatureRetirement, FeatureJWTKeys, FeatureReadiness, FeatureZoneDNSSEC, FeaturePurges, FeatureForeignKeys,
		FeatureEmptyAliases, FeatureSteeringStop, FeatureProbeValues, FeatureSwitchover, FeatureProbeStandby,
	}
}

// Supports reports whether a node has a feature.
func (n Node) Supports(f Feature) bool { return slices.Contains(n.Features, f) }
