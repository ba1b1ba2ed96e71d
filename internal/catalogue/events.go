package catalogue

// The kinds of event that are not also the code of a problem. Scripts rely on them, so a released
// one never changes.
const (
	ActiveLocationChanged = "active_location_changed"
	BackendOutlierEnded   = "backend_outlier_ended"
	BackendUp             = "backend_up"
	BreakerClosed         = "breaker_closed"
	BreakerForcedClosed   = "breaker_forcedClosed"
	BreakerForcedOpen     = "breaker_forcedOpen"
	BreakerHalfOpen       = "breaker_halfOpen"
	CertificateFailed     = "certificate_failed"
	CertificateIssued     = "certificate_issued"
	DNSSECDSReady         = "dnssec_ds_ready"
	DNSSECKeyAdded        = "dnssec_key_added"
	DNSSECKeyRemoved      = "dnssec_key_removed"
	DrillBlocked          = "drill_blocked"
	DrillEnded            = "drill_ended"
	DrillScaling          = "drill_scaling"
	DrillStarted          = "drill_started"
	GossipKey             = "gossip_key"
	LatencyLearnerChanged = "latency_learner_changed"
	LatencyReset          = "latency_reset"
	LocationReleased      = "location_released"
	LocationRemoved       = "location_removed"
	LocationScaled        = "location_scaled"
	NodeAlive             = "node_alive"
	NodeDead              = "node_dead"
	NodeDiscarded         = "node_discarded"
	NodeLeft              = "node_left"
	NodeReady             = "node_ready"
	NodeStarted           = "node_started"
	NodeStopping          = "node_stopping"
	NodeSuspect           = "node_suspect"
	NotificationFailed    = "notification_failed"
	PartFound             = "part_found"
	PlanAccepted          = "plan_accepted"
	PlanChanged           = "plan_changed"
	PlanDurable           = "plan_durable"
	PlanPublished         = "plan_published"
	ProfileAvailable      = "profile_available"
	ProfileBestEffort     = "profile_bestEffort"
	PlaybookStep          = "playbook_step"
	ProfileDrill          = "profile_drill"
	ProfileOff            = "profile_off"
	RecordDeleted         = "record_deleted"
	RecordSet             = "record_set"
	RemovedFromPlan       = "removed_from_plan"
	ScalingFailed         = "scaling_failed"
	ScalingMoved          = "scaling_moved"
	SteeringEnded         = "steering_ended"
	Switched              = "switched"
	Switchover            = "switchover"
	TargetReleased        = "target_released"
	TargetUp              = "target_up"
)

// The types of event.
const (
	Failure  = "failure"
	Recovery = "recovery"
	Change   = "change"
	Other    = "other"
)

// Event declares a kind of event.
type Event struct {
	Kind, Type string

	// Series names the events of one subject that replace each other, such as down and up.
	Series string
	// Paced is true if each node sees the event at its own pace, because it probes for itself.
	Paced bool
	// EndedBy is set if the event begins a fault of an incident report, and lists the kinds that end it.
	EndedBy [2]string
	// MovesClients is true if such a fault changes DNS answers.
	MovesClients bool
}

// IsFault reports whether the event begins a fault.
func (e Event) IsFault() bool { return e.EndedBy[0] != "" }

// EndsWith reports whether a later event of the same subject ends the fault.
func (e Event) EndsWith(kind string) bool {
	return kind == e.EndedBy[0] || kind == e.EndedBy[1] || kind == RemovedFromPlan
}

// Events returns all declarations.
func Events() []Event {
	all := events()
	return all[:]
}

// EventOf returns the declaration of a kind.
func EventOf(kind string) Event {
	all := events()
	for i := range all {
		if all[i].Kind == kind {
			return all[i]
		}
	}
	return Event{Kind: kind, Type: Other}
}

const eventCount = 82

func events() [eventCount]Event {
	steeringEnds := [2]string{SteeringEnded, LocationReturning}
	return [...]Event{
		{Kind: TargetDown, Type: Failure, Series: "health", EndedBy: [2]string{TargetUp}, MovesClients: true},
		{Kind: TargetUp, Type: Recovery, Series: "health"},
		{Kind: TargetUnchecked, Type: Other, Series: "health"},
		{Kind: TargetReleased, Type: Change, Series: "health"},
		{Kind: ProfileBestEffort, Type: Failure, Series: "tier"},
		{Kind: ProfileOff, Type: Failure, Series: "tier"},
		{Kind: ProfileDrill, Type: Change, Series: "tier"},
		{Kind: ProfileAvailable, Type: Recovery, Series: "tier"},
		{Kind: ActiveLocationChanged, Type: Change},
		{Kind: Switchover, Type: Change},
		{Kind: LocationReleased, Type: Change},

		{Kind: BackendDown, Type: Failure, Series: "health", Paced: true, EndedBy: [2]string{BackendUp}},
		{Kind: BackendUp, Type: Recovery, Series: "health", Paced: true},
		{Kind: BackendOutlier, Type: Failure, Series: "outlier", Paced: true, EndedBy: [2]string{BackendOutlierEnded}},
		{Kind: BackendOutlierEnded, Type: Recovery, Series: "outlier", Paced: true},
		{Kind: BreakerOpen, Type: Failure, Series: "breaker", EndedBy: [2]string{BreakerClosed}},
		{Kind: BreakerHalfOpen, Type: Other, Series: "breaker"},
		{Kind: BreakerClosed, Type: Recovery, Series: "breaker"},
		{Kind: BreakerForcedOpen, Type: Change, Series: "breaker"},
		{Kind: BreakerForcedClosed, Type: Change, Series: "breaker"},

		{Kind: RequestsFailing, Type: Failure, Series: "steering", EndedBy: steeringEnds},
		{Kind: MoveTrial, Type: Failure, Series: "steering", EndedBy: steeringEnds},
		{Kind: LocationAvoided, Type: Failure, Series: "steering", EndedBy: steeringEnds, MovesClients: true},
		{Kind: WouldAvoid, Type: Failure, Series: "steering", EndedBy: steeringEnds},
		{Kind: NoRoom, Type: Failure, Series: "steering", EndedBy: steeringEnds},
		{Kind: OverCapacity, Type: Failure, Series: "steering"},
		{Kind: RequestsSlow, Type: Other, Series: "steering"},
		{Kind: MoveUndone, Type: Other, Series: "steering"},
		{Kind: LoadShifted, Type: Change, Series: "steering"},
		{Kind: LocationReturning, Type: Recovery, Series: "steering"},
		{Kind: SteeringEnded, Type: Recovery, Series: "steering"},

		{Kind: NodeStarted, Type: Other, Series: "node"},
		{Kind: NodeStopping, Type: Other, Series: "node"},
		{Kind: NodeSuspect, Type: Other, Series: "node"},
		{Kind: NodeLeft, Type: Other, Series: "node"},
		{Kind: NodeDead, Type: Failure, Series: "node"},
		{Kind: NodeAlive, Type: Recovery, Series: "node"},
		{Kind: NodeNotReady, Type: Failure, Series: "node"},
		{Kind: NodeReady, Type: Recovery, Series: "node"},
		{Kind: NodeDiscarded, Type: Change, Series: "node"},
		{Kind: PartMissing, Type: Failure},
		{Kind: ListenerMissing, Type: Failure},
		{Kind: PartFound, Type: Recovery},
		{Kind: StateDamaged, Type: Failure},
		{Kind: GossipKey, Type: Change},

		{Kind: PlanPublished, Type: Change},
		{Kind: PlanChanged, Type: Change},
		{Kind: PlanAccepted, Type: Recovery},
		{Kind: PlanRejected, Type: Failure},
		{Kind: PlanRefused, Type: Failure},
		{Kind: PlanHeld, Type: Failure},
		{Kind: PlanCrashed, Type: Failure},
		{Kind: PlanFork, Type: Failure},
		{Kind: PlanSuperseded, Type: Failure},
		{Kind: PlanNotRenewed, Type: Failure},
		{Kind: PlanNotDurable, Type: Failure},
		{Kind: PlanDurable, Type: Recovery},
		{Kind: PlanFileIgnored, Type: Other},
		{Kind: Switched, Type: Change},
		{Kind: IntentHeld, Type: Change},
		{Kind: IntentConflict, Type: Change},
		{Kind: LocationRemoved, Type: Change},
		{Kind: RemovedFromPlan, Type: Change},
		{Kind: RecordSet, Type: Other},
		{Kind: RecordDeleted, Type: Other},

		{Kind: DrillScaling, Type: Change},
		{Kind: DrillBlocked, Type: Change},
		{Kind: DrillStarted, Type: Change},
		{Kind: DrillEnded, Type: Change},
		{Kind: PlaybookStep, Type: Change},
		{Kind: LocationScaled, Type: Change},
		{Kind: ScalingMoved, Type: Other},
		{Kind: ScalingFailed, Type: Failure},
		{Kind: NotificationFailed, Type: Failure},

		{Kind: CertificateIssued, Type: Other},
		{Kind: CertificateFailed, Type: Failure},
		{Kind: CertificateRevoked, Type: Change},
		{Kind: DNSSECKeyAdded, Type: Other},
		{Kind: DNSSECKeyRemoved, Type: Other},
		{Kind: DNSSECDSReady, Type: Other},
		{Kind: LatencyLearnerChanged, Type: Other},
		{Kind: LatencyReset, Type: Change},
	}
}
