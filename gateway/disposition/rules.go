package disposition

// rule matches a request that has all facts in when, none in unless, and at least one in anyOf.
type rule struct {
	when, anyOf, unless Facts

	action Action
	reason Reason
	traits traits
	code   string // relay_reason in the access log, or Meridian-Reason if the request is refused
	text   string // see Reason.Sentence
}

// rules returns the rules in order. docs/dns/decisions.md is generated from them.
func rules() [numReasons]rule {
	return [...]rule{{
		when: Relayed | Stale, action: Refuse, reason: ReasonRelayedStale, code: "node_not_ready",
		text: "the request was relayed, and the plan or the records of {node} are out of date",
	}, {
		// With singleActive, a standby passes on a request that was already relayed to it.
		when: Relayed, unless: Inactive, action: Serve, reason: ReasonRelayed,
		text: "the request has already been relayed, and {node} may serve its profile",
	}, {
		when: NoPlan, action: Refuse, reason: ReasonNoPlan, code: "relay_unavailable",
		text: "{node} has no plan",
	}, {
		when: DirectElsewhere, action: Refuse, reason: ReasonDirectElsewhere, code: "misdirected",
		text: "the host is a direct name of another location",
	}, {
		when: DirectDenied, action: Refuse, reason: ReasonDirectDenied, code: "direct_denied",
		text: "the host is a direct name of {location}, and the client is not listed in gateway.direct",
	}, {
		when: Direct | Inactive, action: Refuse, reason: ReasonDirectStandby, code: "direct_standby",
		text: "a request for a direct name may change data at a standby",
	}, {
		when: Outage, unless: Direct,
		action: Refuse, reason: ReasonOutage, code: "drill_loss", traits: late | probeDisabled,
		text: "{location} is in an outage drill{profile}",
	}, {
		anyOf: withdrawn, when: AnswerNoMatch, unless: Direct,
		action: Refuse, reason: ReasonNoMatch, code: "no_match", traits: late | probeDisabled,
		text: "{node} is out of service{profile}, and a strict mapping or residency allows no other location",
	}, {
		anyOf: withdrawn, when: AnswerEmpty, unless: Direct,
		action: Refuse, reason: ReasonNoLocation, code: "relay_unavailable", traits: late | probeDisabled,
		text: "{node} is out of service{profile}, and no other location is enabled",
	}, {
		anyOf: withdrawn, when: AnswerElsewhere | Loss, unless: Direct,
		action: Refuse, reason: ReasonLoss, code: "drill_loss", traits: late | probeDisabled,
		text: "{location} is in a loss drill{profile}",
	}, {
		anyOf: withdrawn, when: Maintenance | AnswerElsewhere, unless: Direct,
		action: Refuse, reason: ReasonLateMaintenance, code: "maintenance", traits: late,
		text: "{node} is out of service{profile}, and the service is in maintenance",
	}, {
		when: Maintenance, unless: Direct, action: Refuse, reason: ReasonMaintenance, code: "maintenance",
		text: "the service is in maintenance",
	}, {
		anyOf: withdrawn, when: Inactive | ActiveElsewhere,
		action: Relay, reason: ReasonDisabledStandby, code: "location_disabled", traits: late | followsActive,
		text: "{node} is out of service{profile}, and another gateway is in the single active location",
	}, {
		when: Inactive | ActiveElsewhere, action: Relay, reason: ReasonStandby, code: "standby", traits: followsActive,
		text: "only one location is active, and another gateway serves it",
	}, {
		when: Inactive | Switching, action: Hold, reason: ReasonSwitching, code: "no_active_location",
		text: "only one location may be active, and a gateway is about to serve it",
	}, {
		when: Inactive, action: Refuse, reason: ReasonNoActive, code: "no_active_location",
		text: "only one location may be active, and {node} reaches no gateway that serves it",
	}, {
		anyOf: withdrawn, when: AnswerElsewhere | Stopping, unless: Direct | Active,
		action: Relay, reason: ReasonStopping, code: "node_stopping", traits: late | lastResorts | probeNotReady,
		text: "{node} is stopping",
	}, {
		anyOf: Unassigned, when: AnswerElsewhere, unless: Direct | Active,
		action: Relay, reason: ReasonUnassigned, code: "location_disabled", traits: late | lastResorts | probeDisabled,
		text: "{location} is not in the plan",
	}, {
		anyOf: withdrawn, when: AnswerElsewhere, unless: Direct | Active,
		action: Relay, reason: ReasonDisabled, code: "location_disabled", traits: late | lastResorts | probeDisabled,
		text: "{location} is disabled{profile}",
	}, {
		anyOf: Outside, when: AnswerElsewhere,
		action: Relay, reason: ReasonOutside, code: "residency", traits: lastResorts,
		text: "{location} is outside the client's residency boundary, which has an enabled location",
	}, {
		when: Outside, action: Refuse, reason: ReasonOutsideNoMatch, code: "no_match",
		text: "{location} is outside the client's residency boundary",
	}, {
		when: Stale, action: Relay, reason: ReasonStale, code: "node_not_ready", traits: lastResorts | probeNotReady,
		text: "{node} is not ready, because its plan or its records are out of date",
	}, {
		when: NotReady, unless: stayed,
		action: PreferRelay, reason: ReasonNotReady, code: "node_not_ready", traits: probeNotReady,
		text: "{node} is not ready",
	}, {
		when: GatewayDown, unless: stayed | Direct | withdrawn,
		action: PreferRelay, reason: ReasonGatewayDown, code: "gateway_down", traits: fromHealth,
		text: "the health status of {node} is down",
	}, {
		when: Avoided, action: PreferRelay, reason: ReasonAvoided, code: "location_avoided", traits: optional | avoids,
		text: "steering avoids {location}",
	}, {
		when: Full, action: PreferRelay, reason: ReasonFull, code: "over_capacity", traits: optional | overflows,
		text: "{node} is at its capacity",
	}, {
		when: NoBackend, action: PreferRelay, reason: ReasonNoBackend, code: "no_usable_backend",
		traits: fromBackends | lastResorts,
		text:   "{node} has no usable backend for the request",
	}, {
		when: DistantBackend, action: PreferRelay, reason: ReasonDistantBackend, code: "no_usable_backend",
		traits: fromBackends | optional,
		text:   "{node} has no usable backend in its own region, and capacities limit the other regions",
	}, {
		when: Failed, action: PreferRelay, reason: ReasonFailed, code: "second_attempt", traits: optional | avoids,
		text: "a GET or HEAD request has failed or stalled at a backend of {node}",
	}, {
		action: Serve, reason: ReasonNone,
		text: "no other rule applies",
	}}
}

// Decide applies the first rule that matches. answer returns the facts about the DNS answer for the
// client. It is expensive, so it is called only if a rule needs them, and at most once. If it is nil,
// f includes them.
func Decide(f Facts, answer func() Facts) Decision {
	if f == 0 { // every rule but the last needs a fact
		return Decision{}
	}
	all := rules()
	for i := range all {
		r := &all[i]
		if f&r.unless != 0 || r.anyOf != 0 && f&r.anyOf == 0 {
			continue
		}
		if r.when&answers != 0 && answer != nil {
			f, answer = f|answer(), nil
		}
		if f&r.when == r.when {
			return Decision{r.action, r.reason, f}
		}
	}
	return Decision{facts: f}
}

// Then decides again for a request that has stayed at this gateway, given a fact that has become
// known since. That fact replaces the one of an earlier call, which has had its turn.
func (d Decision) Then(fact Facts) Decision {
	return Decide(d.facts&^later|stayed|fact, nil)
}

// WithActivity decides again for a profile of which only one location is active. facts replaces those of
// an earlier call.
func (d Decision) WithActivity(facts Facts) Decision { return Decide(d.facts&^activity|facts, nil) }
