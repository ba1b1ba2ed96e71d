package catalogue

// problems declares every problem, in the order of the manual. It returns an array, so that a lookup
// does not allocate.
func problems() [problemCount]Problem {
	return [...]Problem{
		{
			Code: ServingNothing, Severity: Critical, Kind: Answers, Failover: true,
			Advice: "Every endpoint of a profile is disabled or has no known address. Enable one that is up.",
		},
		{
			Code: ServingBestEffort, Severity: Critical, Kind: Answers, Failover: true,
			Advice: "All enabled endpoints are down and are returned anyway. The text names any disabled endpoint " +
				"that is up.",
		},
		{
			Code: BoundaryDown, Severity: Critical, Kind: Answers,
			Advice: "A [residency boundary](../dns/residency.md) has no healthy, enabled endpoint, and its clients " +
				"cannot fail over. Repair or enable one.",
		},
		{
			Code: SwitchedOff, Severity: Info, Kind: Answers,
			Advice: "An operator has disabled something. That is a warning for the service's own profile, and for " +
				"another that still gets queries.",
		},
		{
			Code: AddressUnknown, Severity: Warning, Kind: Answers,
			Advice: "The node cannot resolve an endpoint's host name, which it needs for " +
				"[flattening](../dns/routing.md#addresses-or-a-name), so the endpoint is left out. Check the " +
				"node's resolver.",
		},
		{
			Code: AddressStale, Severity: Warning, Kind: Answers,
			Advice: "The node can no longer resolve a flattened host name, and uses its last known addresses. Check " +
				"the node's resolver.",
		},
		{
			Code: NameSteered, Severity: Warning, Kind: Answers,
			Advice: "A flattened name has different addresses in different places. See [Addresses or a " +
				"name](../dns/routing.md#addresses-or-a-name).",
		},
		{
			Code: AddressBorrowed, Severity: Warning, Kind: Answers, Scope: OwnNode,
			Advice: "The node cannot resolve a flattened host name, and uses [the addresses of another " +
				"node](../dns/routing.md#resolving-host-names). Check the node's resolver.",
		},
		{
			Code: NameMissing, Severity: Warning, Kind: Answers,
			Advice: "An endpoint with `alwaysServe` points to a host name that does not exist. Correct or disable " +
				"the endpoint.",
		},
		{
			Code: ResolverDoubtful, Severity: Warning, Kind: Answers, Scope: OwnNode,
			Advice: "The resolver fails, or returns NXDOMAIN for most names, so [its answers are " +
				"ignored](../dns/health.md#when-the-resolver-fails).",
		},
		{
			Code: QueryLogFailing, Severity: Warning, Kind: Answers, Scope: OwnNode,
			Advice: "The [query log](../dns/query-log.md#lost-entries) is losing entries. Check its collector or " +
				"disk, or lower `samplePercent`. Answers are not affected.",
		},
		{
			Code: NameServerUnreachable, Severity: Warning, Kind: Answers, Scope: OwnNode,
			Advice: "A name server in another location has missed this node's queries for 30 s, although its node " +
				"is running. Allow UDP port 53 to it. With two locations, the cause can also be a rule for this " +
				"node's outgoing traffic.",
		},
		{
			Code: BGPBackupInUse, Severity: Warning, Kind: Answers, Scope: OwnNode, Shared: true, FromSilence: true,
			Advice: "A gateway's address is served by its [backup](../dns/bgp.md#health-checks). If the gateway's " +
				"node is running, check its BGP sessions and the log of `meridian-bgp.service`.",
		},
		{
			Code: BGPBackupUnusable, Severity: Warning, Kind: Answers, Scope: OwnNode,
			Advice: "A [backup route](../dns/bgp.md#requests-at-a-backup) is never announced, because no node " +
				"advertises its address, or because of residency or a strict mapping. Correct or remove it.",
		},
		{
			Code: BGPNotFollowed, Severity: Warning, Kind: Answers, Scope: OwnNode, Shared: true,
			Advice: "No BGP speaker has reported on one of the node's [routes](../dns/bgp.md) for 30 s. Check that " +
				"BIRD and `meridian-bgp.service` are running, and that `bird.conf` has a protocol of that name.",
		},
		{
			Code: BGPSessionDown, Severity: Warning, Kind: Answers, Scope: OwnNode, Shared: true,
			Advice: "No BGP session has been established for one of the node's [routes](../dns/bgp.md) for 10 s. " +
				"Run `birdc show protocols all` on its machine.",
		},
		{
			Code: BGPAddressMissing, Severity: Critical, Kind: Answers, Scope: OwnNode,
			Advice: "A [route](../dns/bgp.md#setup) is withdrawn, because its address is not assigned to the " +
				"machine. Add it to the loopback interface.",
		},
		{
			Code: DelegationDiffers, Severity: Warning, Kind: Answers,
			Advice: "The parent zone or a name server disagrees with the plan. Run `meridian zone check`. If only " +
				"the node's own address fails, and it is behind NAT, set `dns.advertise`.",
		},
		{
			Code: DelegationUnchecked, Severity: Info, Kind: Answers,
			Advice: "A node first checks the delegation a minute after it starts. To check it now, run `meridian zone check`.",
		},
		{
			Code: DelegationBogus, Severity: Critical, Kind: Answers,
			Advice: "Validating resolvers reject the zone, because its keys or signatures do not match the parent's " +
				"DS records. See [the runbook](../operate/runbooks.md#dnssec-validation-fails).",
		},

		{
			Code: LocationLost, Severity: Critical, Kind: Health, Failover: true,
			Advice: "A location's gateways or servers are down. See [the runbook](../operate/runbooks.md#a-region-is-lost).",
		},
		{
			Code: TargetDown, Severity: Warning, Kind: Health, Failover: true,
			Advice: "A target fails its probes or is held down. Run `meridian health probe TARGET`.",
		},
		{
			Code: AddressDown, Severity: Warning, Kind: Health,
			Advice: "Some [addresses of a flattened name](../dns/health.md#names-with-several-addresses) are down. " +
				"Run `meridian health probe TARGET`.",
		},
		{
			Code: CheckNeverPassed, Severity: Warning, Kind: Health, Shared: true,
			Advice: "Failover is off, because a health check [has never passed]" +
				"(../dns/health.md#a-check-that-has-never-passed). Change the key that the message names.",
		},
		{
			Code: TargetUnchecked, Severity: Warning, Kind: Health, Scope: OwnNode,
			Advice: "A probe has failed, but the target has no health status yet.",
		},
		{
			Code: DownUnconfirmed, Severity: Critical, Kind: Health, Failover: true,
			Advice: "Probes fail, but there is no [quorum](../dns/health.md#who-decides) or failover is paused. " +
				"Disable the target if you know that it is down.",
		},
		{
			Code: HealthDisputed, Severity: Info, Kind: Health,
			Advice: "The target stays in DNS, because the only locations that cannot reach it are down themselves. " +
				"Check it from outside.",
		},
		{
			Code: VerdictForced, Severity: Info, Kind: Health,
			Advice: "An operator has forced the health status. To undo that, run `meridian health force TARGET " +
				"auto`.",
		},
		{
			Code: PathBroken, Severity: Warning, Kind: Health,
			Advice: "One location cannot reach a target that others can. Run `meridian health --matrix`.",
		},
		{
			Code: TargetNotChecked, Severity: Info, Kind: Health,
			Advice: "No location can probe the target, so it [follows its neighbors](../dns/health.md#not-checked).",
		},
		{
			Code: ProbeUnavailable, Severity: Warning, Kind: Health, Scope: OwnNode,
			Advice: "This node cannot run a health check, because it lacks a [secret](../dns/health.md#secrets) or the " +
				"permission for [ICMP](../dns/health.md#icmp), or because a backend's probe is invalid. " +
				"It would not notice a failure of that check.",
		},
		{
			Code: TargetNeverReached, Severity: Warning, Kind: Health, Scope: OwnNode,
			Advice: "This node does not vote on a target that only other locations reach. Check the firewall or, if " +
				"the endpoint is in this node's location, set its `location`. It also appears if a node that " +
				"is alone has never reached a target in its own location, which DNS then avoids.",
		},
		{
			Code: NoActiveLocation, Severity: Critical, Kind: Health, Scope: OwnNode, FromSilence: true,
			Advice: "This node does not serve a profile with [`singleActive`](../dns/single-active.md#partitions). " +
				"It lacks a majority, cannot reach a location that may be active, or does not know which location has the " +
				"latest data. Restore the connection, or [activate a " +
				"location](../operate/runbooks.md#an-activepassive-service-has-lost-its-majority). For other causes, the text " +
				"gives the next step.",
		},
		{
			Code: ActiveLocationDown, Severity: Critical, Kind: Health,
			Advice: "The active location of a profile with `singleActive` is down or disabled, and no other " +
				"has taken over. The standbys may be deposed or unhealthy, or there is no witness to replace an " +
				"unreachable location. The text gives the next step.",
		},
		{
			Code: MajorityAtRisk, Severity: Warning, Kind: Health, Scope: OwnNode, FromSilence: true,
			Advice: "So many voters do not reply that a profile with `singleActive` cannot move, or would stop if one more " +
				"location were lost. Start their nodes, open the cluster ports in both directions, or " +
				"[forget nodes that are gone](../operate/runbooks.md#a-node-is-permanently-lost).",
		},
		{
			Code: LocationActivated, Severity: Warning, Kind: Health,
			Advice: "An operator has chosen the active location, so automatic failover and the majority rule are " +
				"off for the profile. End that with `meridian profile activate PROFILE auto`.",
		},
		{
			Code: ActivationIgnored, Severity: Warning, Kind: Health,
			Advice: "The override from `meridian profile activate` has no effect. The location is disabled or is not in " +
				"the profile, another location may have been active since, or the profile no longer has `singleActive`. " +
				"Remove it with `meridian profile activate PROFILE auto`.",
		},
		{
			Code: LocationDeposed, Severity: Warning, Kind: Health,
			Advice: "A location was replaced or has a second primary database, so its data may be stale. Make its " +
				"database a replica again, and [release it](../operate/runbooks.md#moving-an-activepassive-service). " +
				"With `primaryCheck`, the release is automatic.",
		},
		{
			Code: PrimaryUnclear, Severity: Critical, Kind: Health,
			Advice: "No location passes a profile's [`primaryCheck`](../dns/single-active.md#following-the-database), " +
				"or several do. If several do, the active location keeps serving, so make the other databases its replicas. " +
				"If none does, check the database.",
		},
		{
			Code: PrimaryCheckFailing, Severity: Warning, Kind: Health, Scope: OwnNode,
			Advice: "A node cannot tell whether its location has the primary database. Check the URL in " +
				"`primaryCheck`, and the service behind it.",
		},
		{
			Code: StandbyActive, Severity: Info, Kind: Health,
			Advice: "The active location is not the one with the best priority, or a switchover is in progress.",
		},
		{
			Code: NoWitness, Severity: Info, Kind: Health,
			Advice: "With voters in only two locations, a profile with `singleActive` waits for an operator if its active " +
				"location is lost. To make that failover automatic, add a [witness](../dns/single-active.md#partitions).",
		},
		{
			Code: OwnNetworkDoubtful, Severity: Warning, Kind: Health, Scope: OwnNode,
			Advice: "This node cannot reach another location, and [its own public network may be at " +
				"fault](../dns/health.md#when-both-sides-see-a-failure).",
		},
		{
			Code: FailoverNotReady, Severity: Info, Kind: Health,
			Advice: "Clients would stay in the location if it were lost. [Remove the " +
				"cause](../dns/health.md#would-failover-work) that the message names.",
		},
		{
			Code: ReferencesUnusable, Severity: Warning, Kind: Health,
			Advice: "No [reference](../dns/health.md#references) outside the cluster responds, so this node cannot " +
				"withdraw a lost location alone.",
		},
		{
			Code: ProberAbstains, Severity: Warning, Kind: Health, Scope: OwnNode,
			Advice: "This node does not vote on health, because it is overloaded or [its own network seems to be " +
				"down](../dns/health.md#references).",
		},
		{
			Code: ProbesDelayed, Severity: Warning, Kind: Health, Scope: OwnNode,
			Advice: "Failures are detected late. Add CPU, or lengthen the interval of the checks.",
		},
		{
			Code: ProberBlind, Severity: Warning, Kind: Health, Scope: OwnNode,
			Advice: "All probes of this node are inconclusive. Check its routes, its resolver and its limit on open " +
				"files.",
		},
		{
			Code: Frozen, Severity: Warning, Kind: Health,
			Advice: "Automatic failover is paused. Resume it with `meridian freeze --off`.",
		},

		{
			Code: RequestsFailing, Severity: Warning, Kind: Steering,
			Advice: "Requests fail, are rejected or are abandoned in a location that passes its probes. " +
				"Check the backends.",
		},
		{
			Code: MoveTrial, Severity: Warning, Kind: Steering,
			Advice: "A location has become worse, so [steering](../dns/steering.md) tries a small share of its " +
				"requests elsewhere.",
		},
		{
			Code: LocationAvoided, Severity: Warning, Kind: Steering,
			Advice: "Steering moves a profile's requests away from a location. The text gives the evidence.",
		},
		{
			Code: LocationReturning, Severity: Warning, Kind: Steering,
			Advice: "An avoided location gets its traffic back in stages.",
		},
		{
			Code: WouldAvoid, Severity: Info, Kind: Steering,
			Advice: "The location would be avoided with `steering: apply`.",
		},
		{
			Code: RequestsSlow, Severity: Info, Kind: Steering,
			Advice: "Requests take much longer than usual, and are not moved.",
		},
		{
			Code: MoveUndone, Severity: Info, Kind: Steering,
			Advice: "Requests fared no better elsewhere, or harmed another location. Look for a shared dependency " +
				"or a lack of capacity.",
		},
		{
			Code: OverCapacity, Severity: Warning, Kind: Steering,
			Advice: "A location receives more than its capacity, or reports a load of 98% or more. For gateways, it " +
				"is informational if no profile applies steering.",
		},
		{
			Code: LoadShifted, Severity: Warning, Kind: Steering,
			Advice: "DNS sends some clients elsewhere for lack of capacity. It is informational if that would only " +
				"happen with `steering: apply`.",
		},
		{
			Code: NoRoom, Severity: Warning, Kind: Steering,
			Advice: "A location is over capacity, and no other can take the excess. Add capacity, or correct " +
				"`unitCapacity`.",
		},
		{
			Code: SteeringStopped, Severity: Info, Kind: Steering,
			Advice: "An operator has [stopped steering](../operate/runbooks.md#automatic-steering-is-making-things-worse) for " +
				"one profile or for all. Resume it with `meridian steering resume [PROFILE]`.",
		},
		{
			Code: SteeringUnavailable, Severity: Info, Kind: Steering, Scope: OwnNode, FromSilence: true,
			Advice: "This node has received no decisions for 30 s. Check that it reaches the stream port of the " +
				"longest-running node.",
		},

		{
			Code: InMaintenance, Severity: Info, Kind: Gateways,
			Advice: "Gateways respond to the requests of a service with its maintenance page. To end that early, run " +
				"`meridian service maintenance NAME --off`.",
		},
		{
			Code: ServiceFailing, Severity: Critical, Kind: Gateways,
			Advice: "The service's requests [have stopped succeeding](../operate/monitoring.md#failing-services), or it has no " +
				"usable backend. If the text names a change, undo it. Otherwise check the backends and the access log.",
		},
		{
			Code: BackendsOut, Severity: Critical, Kind: Gateways,
			Advice: "No member of a pool is available at a gateway. Run `meridian backend list`.",
		},
		{
			Code: BackendNoPods, Severity: Warning, Kind: Gateways, Scope: OwnNode, Shared: true,
			Advice: "The backend's [Kubernetes Service](../gateway/gateway.md#kubernetes-services) has no ready " +
				"pods. Check the workload and its readiness probe.",
		},
		{
			Code: GatewayAddressUnknown, Severity: Warning, Kind: Gateways, Scope: OwnNode,
			Advice: "The gateway cannot read its address from `gateway.advertiseService`. It keeps the last " +
				"address, or is not ready if it has none. Check the Service, the API server and the gateway's " +
				"permissions. As a note, it lists the addresses beyond the first 8, which DNS does not return.",
		},
		{
			Code: BackendServiceStale, Severity: Warning, Kind: Gateways, Scope: OwnNode,
			Advice: "The gateway cannot watch the backend's Service and is using the last known pods. Check the " +
				"Kubernetes API server and the gateway's permissions.",
		},
		{
			Code: BackendServiceUnusable, Severity: Critical, Kind: Gateways, Scope: OwnNode,
			Advice: "The backend's Service or port does not exist, or the gateway has never been able to read it. " +
				"The message says which, and gives any missing RBAC rule.",
		},
		{
			Code: BackendTooManyPods, Severity: Warning, Kind: Gateways, Scope: OwnNode,
			Advice: "The backend's Service has more than 1,000 ready pods, and the rest get no traffic. Split it " +
				"into several Services in a pool, or remove `resolve: kubernetes`.",
		},
		{
			Code: BackendRefused, Severity: Critical, Kind: Gateways, Scope: OwnNode,
			Advice: "The gateway is not allowed to connect to the address of a backend or of an external call. Add " +
				"it to `gateway.backends.allow` in the node file.",
		},
		{
			Code: QuotaTableFull, Severity: Warning, Kind: Gateways,
			Advice: "The [quota table](../policies/limits.md#capacity) is over 90 % full. Use a `counter-key` with " +
				"fewer values, or a shorter period.",
		},
		{
			Code: QuotasNotSaved, Severity: Warning, Kind: Gateways,
			Advice: "Quota counters cannot be written to the data directory, so a restart may lose usage. Check the " +
				"disk.",
		},
		{
			Code: BackendAddressDown, Severity: Warning, Kind: Gateways,
			Advice: "Some addresses of a backend fail this gateway's [probes](../gateway/gateway.md#probes), and " +
				"the others get its traffic. Run `meridian backend show NAME`.",
		},
		{
			Code: BackendDown, Severity: Warning, Kind: Gateways, Scope: OwnNode, Shared: true,
			Advice: "A backend fails this gateway's [probes](../gateway/gateway.md#probes). Run `meridian backend " +
				"show NAME`.",
		},
		{
			Code: BackendOutlier, Severity: Warning, Kind: Gateways,
			Advice: "A pool member is [clearly worse than the others](../gateway/gateway.md#outliers). Run " +
				"`meridian backend show NAME`.",
		},
		{
			Code: BreakerOpen, Severity: Warning, Kind: Gateways,
			Advice: "A circuit breaker is open, and other members of the pool are available. Run `meridian backend " +
				"show NAME`. It is only information if an operator has set its state.",
		},
		{
			Code: JWTKeysNotSaved, Severity: Warning, Kind: Gateways,
			Advice: "The [signing keys](../policies/jwt.md#key-rotation-and-outages) of an identity provider cannot " +
				"be saved, usually because there are too many. A node that restarts has to reach the " +
				"provider.",
		},
		{
			Code: JWTIssuerMismatch, Severity: Critical, Kind: Gateways, Scope: OwnNode,
			Advice: "The provider's discovery document names another issuer than the API's " +
				"[`jwt.issuer`](../gateway/protecting-apis.md#tokens), so its tokens are rejected. Set `issuer` " +
				"to the `iss` claim of the tokens, and `jwksUrl` to the address of the keys.",
		},
		{
			Code: JWTAnyTenant, Severity: Info, Kind: Gateways, Scope: OwnNode,
			Advice: "A `validate-jwt` policy accepts every tenant of a multi-tenant provider without saying so. " +
				"[List the tenants, or accept any tenant explicitly](../policies/jwt.md#several-tenants).",
		},
		{
			Code: JWTKeysUnavailable, Severity: Warning, Kind: Gateways, Scope: OwnNode,
			Advice: "The gateway cannot fetch the [signing keys](../policies/jwt.md#key-rotation-and-outages) of an " +
				"identity provider. Check the URL, the provider and `gateway.backends.allow`.",
		},
		{
			Code: IdentityMissing, Severity: Critical, Kind: Gateways, Scope: OwnNode,
			Advice: "A policy needs an [identity](../policies/external-calls.md#access-tokens) or a resource that " +
				"this node lacks. Add it to `gateway.identities` in the node file.",
		},
		{
			Code: IdentityFailing, Severity: Warning, Kind: Gateways, Scope: OwnNode,
			Advice: "An identity could not obtain an access token. The message gives the cause. Requests fail once " +
				"the cached token expires.",
		},
		{
			Code: LoggerMissing, Severity: Warning, Kind: Gateways, Scope: OwnNode,
			Advice: "A policy uses a [logger](../policies/external-calls.md#logging-events) that this node lacks. " +
				"Add it to `gateway.loggers` in the node file.",
		},
		{
			Code: LoggerFailing, Severity: Warning, Kind: Gateways, Scope: OwnNode,
			Advice: "A logger has lost events in the last 5 minutes. Check its file or webhook.",
		},
		{
			Code: PoliciesOverloaded, Severity: Warning, Kind: Gateways, Scope: OwnNode,
			Advice: "The policies of an API need more [CPU time](../policies/policies.md#cpu-time) than this " +
				"gateway has.",
		},
		{
			Code: ServiceOverloaded, Severity: Warning, Kind: Gateways, Scope: OwnNode,
			Advice: "A service has reached its [share of a limit](gateway.md#shared-limits) in the last " +
				"minute. Check whether its backends hang.",
		},
		{
			Code: CachePurgeDeferred, Severity: Info, Kind: Gateways,
			Advice: "The Redis user may not run `SCAN`, so purged entries are removed only when they are requested. " +
				"[Allow it](../policies/caching.md#permissions).",
		},
		{
			Code: CacheUnavailable, Severity: Warning, Kind: Gateways, Scope: OwnNode,
			Advice: "This gateway cannot use [Redis](../policies/caching.md#redis), so its backends receive more " +
				"requests. The message gives the cause.",
		},
		{
			Code: ListenerNotBound, Severity: Critical, Kind: Gateways, Scope: OwnNode,
			Advice: "This node cannot bind the port of a [listener](../gateway/listeners.md), and retries every 3 " +
				"s. Stop the program that uses the port (`ss -lntup`), or choose another port.",
		},
		{
			Code: ProxyHeaderUntrusted, Severity: Warning, Kind: Gateways, Scope: OwnNode,
			Advice: "An untrusted address sent a PROXY header. Check the [load balancer's " +
				"settings](../gateway/gateway.md#behind-a-proxy-or-load-balancer).",
		},

		{
			Code: PlanRejected, Severity: Warning, Kind: Plans,
			Advice: "The service document is invalid, [conflicts with another change](../operate/writers.md), or was edited " +
				"on a former primary. The previous plan stays active. Run `meridian plan check FILE`.",
		},
		{
			Code: PlanOutdated, Severity: Warning, Kind: Plans,
			Advice: "A node has not applied the newest plan, and does not [stand aside](../dns/health.md#readiness) " +
				"because no node can replace it.",
		},
		{
			Code: PlanCrashed, Severity: Warning, Kind: Plans, Scope: OwnNode,
			Advice: "This node [died while loading a plan](../operate/plan.md#plans-that-kill-a-node), usually for lack " +
				"of memory. Reported for ten minutes, or until it applies a plan.",
		},
		{
			Code: PlanRefused, Severity: Critical, Kind: Plans,
			Advice: "This node cannot fetch or compile the newest plan, for example because it runs an older " +
				"release.",
		},
		{
			Code: PlanHeld, Severity: Warning, Kind: Plans,
			Advice: "A new plan was not applied. Run `meridian plan show`, then [correct the plan or skip the " +
				"check](../operate/plan.md#safety-checks).",
		},
		{
			Code: PlanFork, Severity: Critical, Kind: Plans,
			Advice: "Two nodes acted as primary and published the same version. The losing plan is reported as " +
				"`plan_superseded`.",
		},
		{
			Code: PlanSuperseded, Severity: Warning, Kind: Plans,
			Advice: "A promotion dropped an accepted plan. [Restore or dismiss " +
				"it](../operate/runbooks.md#a-plan-was-superseded).",
		},
		{
			Code: PlanProvisional, Severity: Warning, Kind: Plans,
			Advice: "This node serves its own file, because it has not received a plan from the cluster. Check that " +
				"a node is running in the primary location.",
		},
		{
			Code: NoPlan, Severity: Critical, Kind: Plans,
			Advice: "This node has no plan, so it refuses DNS queries. Check that `primaryNode` is set and running.",
		},
		{
			Code: PlanFileIgnored, Severity: Info, Kind: Plans, Scope: OwnNode,
			Advice: "This node's service document differs from the plan. The file is ignored if another node is the " +
				"primary or `planSource` is `api`. A [promoted node](../operate/runbooks.md#the-primary-is-lost) or a " +
				"restored one applies only the edits that you make to its file afterwards.",
		},
		{
			Code: PlanNotRenewed, Severity: Warning, Kind: Plans,
			Advice: "The plan does not compile with a secret's new value. Set a valid value.",
		},
		{
			Code: WriterUnreachable, Severity: Warning, Kind: Plans, FromSilence: true,
			Advice: "The primary is unreachable, so the plan cannot be changed. See [The primary is " +
				"lost](../operate/runbooks.md#the-primary-is-lost).",
		},
		{
			Code: IntentHeld, Severity: Warning, Kind: Plans,
			Advice: "An override is not in effect, because it would leave too few locations enabled.",
		},
		{
			Code: IntentConflict, Severity: Warning, Kind: Plans,
			Advice: "Two operators made conflicting changes: one enabled an object and the other disabled it. It " +
				"stays disabled. To resolve the conflict, run `enable` or `disable` again.",
		},
		{
			Code: LocationRemoving, Severity: Info, Kind: Plans,
			Advice: "A location will be removed once its clients have left. To cancel, run `meridian location " +
				"enable NAME`.",
		},
		{
			Code: RampStopped, Severity: Warning, Kind: Plans,
			Advice: "The [gradual return](../operate/disable-region.md#returning-gradually) of a location has stopped. Fix the " +
				"reported cause, and enable the location again.",
		},
		{
			Code: WarmingUp, Severity: Info, Kind: Plans, Shared: true,
			Advice: "A location has recovered, and its share of clients is growing.",
		},
		{
			Code: PartlyDrained, Severity: Info, Kind: Plans,
			Advice: "An operator has sent a share of the clients of a location or endpoint elsewhere. Enable it to " +
				"bring them back.",
		},
		{
			Code: DrillRunning, Severity: Info, Kind: Plans,
			Advice: "The text gives the location, the effect on its clients and the end time. See `meridian drill " +
				"status`.",
		},
		{
			Code: PlaybookRunning, Severity: Info, Kind: Plans,
			Advice: "A [playbook](../operate/playbooks.md) is running, or is waiting for the command in the text.",
		},
		{
			Code: PlaybookStopped, Severity: Warning, Kind: Plans,
			Advice: "A step or a signal has failed. [Continue or abort the run](../operate/playbooks.md#when-a-run-stops).",
		},

		{
			Code: Unassigned, Severity: Warning, Kind: Nodes,
			Advice: "The node's location is not in the plan. Correct `node.location`, or add the location. A " +
				"[witness](../dns/single-active.md#partitions) needs no location in the plan.",
		},
		{
			Code: GatewayUnassigned, Severity: Warning, Kind: Nodes,
			Advice: "The node's gateway is not in use, for example because another gateway has the same name or " +
				"address.",
		},
		{
			Code: Isolated, Severity: Critical, Kind: Nodes, Scope: OwnNode, FromSilence: true,
			Advice: "This node has had no contact with most locations for 30 s.",
		},
		{
			Code: IdentityTwice, Severity: Critical, Kind: Nodes,
			Advice: "Two nodes run with copies of the same data directory. Restart [the " +
				"copy](../operate/runbooks.md#a-machine-was-cloned) with an empty directory and a name of its own.",
		},
		{
			Code: NodeNotReady, Severity: Warning, Kind: Nodes,
			Advice: "A node [stands aside](../dns/health.md#readiness), and others take its traffic. The message " +
				"says what it lacks.",
		},
		{
			Code: RecordsIncomplete, Severity: Warning, Kind: Nodes, Scope: OwnNode,
			Advice: "A new or rebuilt node has not fetched all replicated records within a minute. Check that it " +
				"reaches the oldest nodes, and that they trust it.",
		},
		{
			Code: NodeDuplicate, Severity: Warning, Kind: Nodes,
			Advice: "Two running nodes have the same name. Rename or stop one.",
		},
		{
			Code: NodeUnreachable, Severity: Warning, Kind: Nodes,
			Advice: "A node does not respond. Start it, or [forget](../operate/runbooks.md#a-node-is-permanently-lost) it.",
		},
		{
			Code: NodeApart, Severity: Warning, Kind: Nodes,
			Advice: "A node is running but has not joined the cluster. Check its gossip key and port.",
		},
		{
			Code: GossipKeyDiffers, Severity: Critical, Kind: Nodes,
			Advice: "A node uses a gossip key that this node does not have. Put the same keys in `cluster.keyFile` " +
				"on all nodes.",
		},
		{
			Code: NodeLeaving, Severity: Info, Kind: Nodes,
			Advice: "A node is shutting down or has shut down.",
		},
		{
			Code: NodeUDP, Severity: Warning, Kind: Nodes,
			Advice: "Gossip datagrams are being lost. Allow UDP on the gossip port in both directions.",
		},
		{
			Code: RelayUnreachable, Severity: Warning, Kind: Nodes, Scope: OwnNode, Shared: true, FromSilence: true,
			Advice: "A gateway has reached no other location for 30 s. Allow TCP on the `peer` port.",
		},
		{
			Code: LoadBalancerUnreachable, Severity: Warning, Kind: Nodes, FromSilence: true,
			Advice: "No node responds at another node's " +
				"[`cluster.loadBalancer`](../start/install.md#nodes-behind-a-load-balancer). Check the address " +
				"and the firewall.",
		},
		{
			Code: Forgotten, Severity: Critical, Kind: Nodes,
			Advice: "This node was removed from the cluster. Restart it with an empty data directory.",
		},
		{
			Code: OpenFilesExhausted, Severity: Critical, Kind: Nodes, Scope: OwnNode,
			Advice: "This node has reached its limit on open files. Raise the limit, or allow fewer connections.",
		},
		{
			Code: PlanNotDurable, Severity: Warning, Kind: Nodes, Scope: OwnNode,
			Advice: "The plan has not been saved to this node's disk. Check that the disk responds and has free " +
				"space.",
		},
		{
			Code: StateNotSaved, Severity: Critical, Kind: Nodes, Scope: OwnNode,
			Advice: "The disk is full, failing or has not responded for 5 s, so a restart would lose recent " +
				"changes.",
		},
		{
			Code: AuditGap, Severity: Warning, Kind: Nodes,
			Advice: "Entries are missing from the audit log, because they could not be written. Check the disk.",
		},
		{
			Code: StateDamaged, Severity: Warning, Kind: Nodes, Scope: OwnNode,
			Advice: "A file in the data directory was damaged, and its previous version is in use. Check the disk.",
		},
		{
			Code: HistoryNotSaved, Severity: Warning, Kind: Nodes, Scope: OwnNode,
			Advice: "This node cannot save its history, usually because the disk is almost full. Answers and " +
				"overrides are not affected.",
		},
		{
			Code: ClockSkew, Severity: Info, Kind: Nodes,
			Advice: "The clocks of the nodes differ by more than 30 s, which is a warning from 5 minutes. " +
				"Synchronize them, because [certificate " +
				"checks](../gateway/certificates.md#expired-certificates-and-wrong-clocks) depend on them.",
		},
		{
			Code: PartMissing, Severity: Critical, Kind: Nodes, Scope: OwnNode,
			Advice: "The node started without one of its components. The text says what to fix.",
		},
		{
			Code: ListenerMissing, Severity: Critical, Kind: Nodes, Scope: OwnNode,
			Advice: "The node cannot bind an address from its node file, and retries every second. The address is " +
				"in use or not configured on any interface.",
		},

		{
			Code: Capacity, Severity: Warning, Kind: Operations,
			Advice: "A location has fewer running gateways than `sku.capacity`. If none of its nodes has the " +
				"gateway role, all of them count.",
		},
		{
			Code: ScalingUnattended, Severity: Warning, Kind: Operations,
			Advice: "An autoscale setting covers a location in which no running node has a `scaling` section. Add " +
				"one, or start that node.",
		},
		{
			Code: ScalingFailing, Severity: Warning, Kind: Operations,
			Advice: "The scaling driver keeps failing. The text has its last error.",
		},
		{
			Code: ScalingLimit, Severity: Warning, Kind: Operations,
			Advice: "A rule calls for more units than the maximum. Raise the maximum, or move traffic to another " +
				"location.",
		},
		{
			Code: ScalingMetricsMissing, Severity: Warning, Kind: Operations,
			Advice: "A rule's metric is missing, so scale-in is suspended. Run `meridian autoscale show NAME`.",
		},
		{
			Code: NotificationFailing, Severity: Warning, Kind: Operations,
			Advice: "A [receiver](../operate/notifications.md) does not accept messages. Fix the error in the text, then run " +
				"`meridian notify test NAME`.",
		},
		{
			Code: NotificationDropped, Severity: Warning, Kind: Operations,
			Advice: "A receiver [missed messages](../operate/notifications.md#delivery). Fix the cause, then run `meridian " +
				"notify test NAME` to clear the warning.",
		},

		{
			Code: DNSSECKeyMissing, Severity: Critical, Kind: Secrets, Scope: OwnNode,
			Advice: "This node lacks a key of a signed zone, or cannot decrypt it. Check `node.secretsKeyFile` and " +
				"the connection to the cluster.",
		},
		{
			Code: DNSSECDSMismatch, Severity: Critical, Kind: Secrets,
			Advice: "Validating resolvers reject this node's answers, because the parent's DS record refers to a " +
				"key that does not sign them. Import that key, or correct or remove the record.",
		},
		{
			Code: DNSSECStillRequired, Severity: Warning, Kind: Secrets,
			Advice: "The plan does not enable DNSSEC, but [a DS record may " +
				"exist](../dns/dnssec.md#while-a-ds-record-may-exist). Enable DNSSEC, or remove the record.",
		},
		{
			Code: DNSSECNoDS, Severity: Warning, Kind: Secrets,
			Advice: "The zone is signed but not validated. Add the output of `meridian dnssec ds` to the parent " +
				"zone.",
		},
		{
			Code: DNSSECNodeBehind, Severity: Warning, Kind: Secrets,
			Advice: "Key rollovers are paused until the node in the message uses the current keys. If that node " +
				"will not return, [remove it from the cluster](../operate/runbooks.md#a-node-is-permanently-lost).",
		},
		{
			Code: DNSSECClockSkew, Severity: Warning, Kind: Secrets,
			Advice: "Key rollovers are paused until the node in the message has an accurate clock.",
		},
		{
			Code: DNSSECRolloverStalled, Severity: Warning, Kind: Secrets,
			Advice: "A key rollover is overdue, and the existing keys keep signing. `meridian dnssec status` shows " +
				"the condition for the next step.",
		},
		{
			Code: DNSSECParentUnknown, Severity: Info, Kind: Secrets,
			Advice: "The parent zone's DS records could not be checked, and the existing keys keep signing. Run " +
				"`meridian dnssec status`.",
		},
		{
			Code: DNSSECOldSecretsKey, Severity: Warning, Kind: Secrets, Scope: OwnNode,
			Advice: "Put the new secrets key first in `node.secretsKeyFile` on all nodes. Keep the old key in the " +
				"file until this clears.",
		},
		{
			Code: CertificateExpires, Severity: Warning, Kind: Secrets,
			Advice: "A certificate expires soon. Replace its files, which are reloaded automatically. For an ACME " +
				"certificate, see [Troubleshooting](../gateway/certificates.md#troubleshooting).",
		},
		{
			Code: CertificateExpired, Severity: Critical, Kind: Secrets,
			Advice: "A certificate has expired. Replace its files. For an ACME certificate, see " +
				"[Troubleshooting](../gateway/certificates.md#troubleshooting).",
		},
		{
			Code: CertificateNotYetValid, Severity: Critical, Kind: Secrets,
			Advice: "A certificate is not valid yet. Check the node's clock, or replace the files.",
		},
		{
			Code: CertificateUnreadable, Severity: Critical, Kind: Secrets,
			Advice: "A certificate or its key cannot be read. Replace the files, which are reloaded automatically.",
		},
		{
			Code: CertificateWrongName, Severity: Warning, Kind: Secrets, Scope: OwnNode, Shared: true,
			Advice: "A gateway's certificate files do not cover the [service's " +
				"names](../gateway/certificates.md#names). Replace them, or correct `hostnames`.",
		},
		{
			Code: CertificateMissing, Severity: Critical, Kind: Secrets,
			Advice: "The certificate authority has not issued a certificate for a host name. See " +
				"[Troubleshooting](../gateway/certificates.md#troubleshooting).",
		},
		{
			Code: CertificateNotRenewed, Severity: Warning, Kind: Secrets,
			Advice: "The certificate authority did not renew a certificate. See " +
				"[Troubleshooting](../gateway/certificates.md#troubleshooting).",
		},
		{
			Code: CertificateRevoked, Severity: Critical, Kind: Secrets,
			Advice: "Gateways present a [revoked certificate](../gateway/certificates.md#revocation) until its " +
				"replacement is issued. If that order failed, fix the cause and run `meridian certificate renew " +
				"HOST`.",
		},
		{
			Code: CertificatesLocked, Severity: Critical, Kind: Secrets, Scope: OwnNode,
			Advice: "This node cannot decrypt the certificates. Give it the same `node.secretsKeyFile` as the other " +
				"nodes.",
		},
		{
			Code: ClientCertificateExpires, Severity: Warning, Kind: Secrets,
			Advice: "A certificate that gateways present to backends expires soon. [Replace its " +
				"secret](../gateway/mutual-tls.md#rotation).",
		},
		{
			Code: ClientCertificateExpired, Severity: Critical, Kind: Secrets,
			Advice: "A certificate that gateways present to backends has expired. [Replace its " +
				"secret](../gateway/mutual-tls.md#rotation).",
		},
		{
			Code: CRLExpires, Severity: Warning, Kind: Secrets,
			Advice: "A [revocation list](../gateway/mutual-tls.md#revocation) expires soon. Replace " +
				"`clientAuth.crlFile` and apply the plan.",
		},
		{
			Code: CRLExpired, Severity: Critical, Kind: Secrets,
			Advice: "A [revocation list](../gateway/mutual-tls.md#revocation) has expired, so the clients of its CA " +
				"are rejected. Replace `clientAuth.crlFile` and apply the plan.",
		},
		{
			Code: SecretConflict, Severity: Warning, Kind: Secrets,
			Advice: "A secret was [changed concurrently](../operate/security.md#secrets) on different nodes. " +
				"Run `meridian secret set NAME` with the correct value.",
		},
		{
			Code: SecretMissing, Severity: Critical, Kind: Secrets,
			Advice: "The plan refers to a secret that has no value. Run `meridian secret set NAME`.",
		},
		{
			Code: SignInClientRefused, Severity: Warning, Kind: Secrets, Scope: OwnNode, Shared: true,
			Advice: "The identity provider refuses the client ID or secret in `access.signIn`. Correct them with " +
				"[emergency access](../operate/sso.md#during-an-outage).",
		},
		{
			Code: IdentityProviderFailing, Severity: Warning, Kind: Secrets, Scope: OwnNode,
			Advice: "The node cannot fetch the signing keys of a provider in `access`. Check `issuer`, `caFile` and the " +
				"provider. If you cannot sign in, use [emergency access](../operate/sso.md#during-an-outage).",
		},
		{
			Code: AdminTokenExpires, Severity: Warning, Kind: Secrets,
			Advice: "The last admin token expires soon. Run `meridian token create NAME --role admin`.",
		},
		{
			Code: AdminTokenExpired, Severity: Critical, Kind: Secrets,
			Advice: "The last admin token has expired. As root on a node, run `meridian token create NAME --role " +
				"admin`.",
		},

		{
			Code: GeoUnreadable, Severity: Warning, Kind: Clients, Scope: OwnNode,
			Advice: "A file in `geo.databases` is missing or damaged.",
		},
		{
			Code: LocationNeverChosen, Severity: Info, Kind: Clients,
			Advice: "A location is [not the first choice of any " +
				"client](../dns/routing.md#locations-that-are-never-chosen). Add more precise geolocation data, " +
				"or ignore this if the location is a standby.",
		},
		{
			Code: LatencyTableDiffers, Severity: Warning, Kind: Clients,
			Advice: "A name server has had an outdated [learned table](../dns/latency.md#the-learned-table) for a " +
				"minute. Check that it can reach the stream ports of the other nodes.",
		},
		{
			Code: LatencyNotMeasured, Severity: Info, Kind: Clients,
			Advice: "`geo.learn` is `apply`, but no gateway [measures clients](../dns/latency.md#measuring-clients) " +
				"and no samples were [posted](../dns/latency.md#posting-samples).",
		},
		{
			Code: BeaconCertificateMissing, Severity: Warning, Kind: Clients, Scope: OwnNode,
			Advice: "The beacon cannot measure this location over TLS. Give the gateway a [certificate for the " +
				"listed names](../dns/latency.md#host-names-and-certificates).",
		},
	}
}
