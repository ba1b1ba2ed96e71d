package admin

import (
	"context"
	"net/netip"

	"meridian/admin/api"
)

// Sources provides the data and operations behind the admin API. Package node
// implements it. Every method must be safe for concurrent use, must return promptly (or
// when the context ends) and must not return memory that is modified later. An
// *api.Error sets the response status; any other error becomes Internal. All sources
// except Health are required.
type Sources struct {
	Readiness Readiness
	Status    StatusSource
	Resolver  Resolver
	Replay    Resolver     // for requests with a time
	Health    HealthSource // nil if this node has no prober
	Profiles  ProfileSource
	Locations LocationSource
	Geo       GeoSource
	Zone      ZoneSource
	Events    EventSource
	Timeline  TimelineSource

	Location    LocationDetail
	Names       LocationNames
	Switches    Switches
	Active      ActiveLocations
	Changes     ChangeSource
	Plan        PlanSource
	PlanEdit    PlanWriter
	Resources   ResourceStore
	PlanHistory PlanArchive
	Nodes       NodeSource
	Discard     DiscardFunc
	Cluster     ClusterSource
	Secrets     SecretSource
	Tokens      TokenSource
	Identities  Identities
	Records     RecordSource
	Drills      DrillSource
	Reports     DrillReports
	Playbooks   PlaybookSource
	Matrix      MatrixSource
	Backends    BackendSource
	Requests    RequestSource
	Forecasts   ForecastSource

	Subscriptions SubscriptionSource
	Owners        Ownership

	APIs         APISource
	Audit        ClusterAuditFunc
	Autoscale    AutoscaleSource
	Backup       BackupSource
	BGP          BGPSource
	Cache        CacheSource
	Certificates CertificateSource
	DNSSEC       DNSSECSource
	Listeners    ListenerSource
	Notified     NotificationSource
	Traffic      TrafficSource
	Incidents    IncidentSource
	Steering     SteeringSource
	Places       PlaceSource
	Latency      LatencySource
	LatencyEdit  LatencyWriter

	// AwaitPlan waits briefly until this node serves the cluster's newest plan.
	AwaitPlan func(context.Context)
}

// Readiness reports whether the node is ready to serve, and if not, why. A node that
// serves its last good plan is ready.
type Readiness interface {
	Ready() api.Ready
}

// StatusSource provides the status summary.
type StatusSource interface {
	Status(ctx context.Context) (api.Status, error)
}

// Resolver answers a query as the DNS server would, without counting it. It returns
// api.Invalid for an invalid name or type. A name outside the zones is not an error;
// its Rcode is REFUSED.
type Resolver interface {
	Resolve(ctx context.Context, q api.ResolveRequest) (api.ResolveResult, error)
}

// RequestSource traces a request by running the gateway's code against the active plan,
// without sending or counting anything. The server has already validated the query: the
// URL is absolute, the address (if any) is valid and Location is an ID. It returns
// api.Unavailable if no node in the location is reachable.
type RequestSource interface {
	Request(ctx context.Context, q api.RequestQuery) (api.RequestResult, error)
}

// HealthSource lists all targets by ID, probes a target on demand, and releases a
// target that is down. An unknown target is api.NotFound. An on-demand probe does not
// change the health status.
type HealthSource interface {
	Health(ctx context.Context) (api.Health, error)
	Probe(ctx context.Context, target string) (api.ProbeReport, error)
	Release(ctx context.Context, target string) (api.Released, error)
}

// MatrixSource shows every observer's result for every target, by id.
type MatrixSource interface {
	Matrix(ctx context.Context) (api.Matrix, error)
}

// ProfileSource lists all profiles in plan order, and shows one (api.NotFound).
// The server fills Failover from Monitor and TTL.
type ProfileSource interface {
	Profiles(ctx context.Context) ([]api.Profile, error)
	Profile(ctx context.Context, name string) (api.Profile, error)
}

// LocationSource lists the service's locations in plan order.
type LocationSource interface {
	Locations(ctx context.Context) ([]api.Location, error)
}

// LocationDetail shows one location, by id, with its arriving requests
// (api.NotFound).
type LocationDetail interface {
	Location(ctx context.Context, id string) (api.Location, error)
}

// LocationNames returns the id of a location by its id or name; for any other
// text, an id that no location has.
type LocationNames interface {
	LocationID(text string) string
}

// GeoSource returns the known location of a client address.
type GeoSource interface {
	Geo(ctx context.Context, a netip.Addr) (api.GeoResult, error)
}

// ZoneSource shows the delegation data, and compares it with the answers of the
// parent and the name servers.
type ZoneSource interface {
	Zone(ctx context.Context) (api.Zone, error)
	CheckZone(ctx context.Context) (api.ZoneCheck, error)
}

// EventSource is a bounded, ordered list of events. EventLog implements it.
//
// Since returns up to limit events after the given ID, oldest first, and reports
// whether any events in between were lost. An empty ID or an ID from another run starts
// at the oldest stored event. Changed returns a channel that is closed when the next
// event is added.
type EventSource interface {
	Since(after string, limit int) (events []api.Event, lost bool)
	Changed() <-chan struct{}
}

// TimelineSource lists the stored events of the cluster. Matches applies the filters of a query to
// an event from the EventSource.
type TimelineSource interface {
	Query(context.Context, api.EventQuery) (api.Events, error)
	Matches(api.EventQuery, api.Event) bool
}

// BackendSource lists the backends in plan order, or returns one by name (api.NotFound
// if unknown). Each includes its state at every gateway that reports it. Circuit
// breaker states come from the gateways' reports; no other node is called.
type BackendSource interface {
	Backends(ctx context.Context) ([]api.Backend, error)
	Backend(ctx context.Context, name string) (api.Backend, error)
	Breakers(ctx context.Context) (api.Breakers, error)
}

// APISource lists the APIs of the active plan, in plan order. It calls no other node.
type APISource interface {
	APIs(ctx context.Context) (api.APIs, error)
}

// ListenerSource lists the listeners in plan order, or returns one by name
// (api.NotFound if unknown). Each includes its state at every gateway that has it.
type ListenerSource interface {
	Listeners(ctx context.Context) ([]api.Listener, error)
	Listener(ctx context.Context, name string) (api.Listener, error)
}

// TrafficSource provides the recent traffic of the name servers and gateways on all
// nodes.
type TrafficSource interface {
	Traffic(ctx context.Context) (api.Traffic, error)
}

// IncidentSource reports on the stored traffic. format is json, markdown or html.
type IncidentSource interface {
	PastTraffic(ctx context.Context, q api.TrafficQuery) (api.Traffic, error)
	IncidentReport(ctx context.Context, q api.TrafficQuery, format string) (api.DrillReport, error)
}

// PlaceSource lists client places. If the profile name is not empty, it also shows
// where that profile routes each place (api.NotFound if the profile is unknown).
type PlaceSource interface {
	Places(ctx context.Context, profile string) ([]api.Place, error)
}

// ForecastSource predicts how a scenario would affect clients, without changing
// anything. Locations are given by ID. It returns api.NotFound for an unknown location
// or endpoint, and api.Invalid if the plan does not compile or a change is not valid
// for an endpoint.
type ForecastSource interface {
	Forecast(ctx context.Context, s api.Scenario) (api.Forecast, error)
}

// NotificationSource lists the notification receivers in plan order, and sends a test
// message to one by name (api.NotFound if unknown). It is not an error if the receiver
// rejects the message.
type NotificationSource interface {
	Notifications(ctx context.Context) ([]api.Notification, error)
	TestNotification(ctx context.Context, name string) (api.NotificationTest, error)
}

// The sources below make changes. api.ChangeOptions, which the server has validated, holds the
// caller, the reason, how long to wait and whether this is a dry run.
//
// These errors guarantee that nothing has changed:
//
//	api.NotFound      the object does not exist
//	api.Invalid       a value is invalid
//	api.Conflict      a safety rule or the current state (such as planSource: file)
//	                  forbids the change; the message explains what to do
//	api.Precondition  If-Match does not match
//	api.Unavailable   the node that must execute the change is unreachable
//
// After any other error, the outcome is unknown.
//
// On success, a source returns a Change, which is stored on disk on this node and on a
// second node if one is up. The source returns when the wait condition is met, the
// timeout expires or the context ends. In the last two cases the change remains
// accepted and Reached is false. Without a wait condition, Reached is true. A request
// that changes nothing returns a Change with Noop set. A dry run returns what would
// change, including Answers.
// An accepted change is never rolled back, even if some nodes fail to apply it.

// Switches applies operator overrides. All switches of a call form one Change, which is
// named after the first. ReadFreeze reports whether automatic failover is paused.
type Switches interface {
	Switch(ctx context.Context, s []api.Switch, t api.ChangeOptions) (api.Change, error)
	ReadFreeze(ctx context.Context) (api.Freeze, error)
}

// ChangeSource provides the changes that this node has accepted. Change returns one
// (api.NotFound if unknown) after waiting as t.Wait and t.Timeout specify. Changes
// lists up to limit changes, newest first.
type ChangeSource interface {
	Change(ctx context.Context, id string, t api.ChangeOptions) (api.Change, error)
	Changes(ctx context.Context, limit int) ([]api.Change, error)
}

// PlanSource returns the current plan and checks proposed plans. A check compiles the
// plan on this node and on every reachable node. Compile problems are part of the
// result, not an error.
type PlanSource interface {
	Plan(ctx context.Context) (api.PlanState, error)
	CheckPlan(ctx context.Context, b api.Bundle, t api.ChangeOptions) (api.PlanCheck, error)
	CompareDocument(ctx context.Context, b api.Bundle, t api.ChangeOptions) (api.DocumentDiff, error)
}

// PlanWriter changes the plan on the primary. Put applies a document; ifMatch is the
// version that the new plan is based on, formatted as PlanVersion.Text, or "" to match
// any version. Edit makes a single change to the plan. Rollback restores an earlier
// plan as a new version.
type PlanWriter interface {
	PutPlan(ctx context.Context, b api.Bundle, ifMatch string, t api.ChangeOptions) (api.Change, error)
	EditPlan(ctx context.Context, e api.PlanEdit, ifMatch string, t api.ChangeOptions) (api.Change, error)
	RollbackPlan(ctx context.Context, to string, t api.ChangeOptions) (api.Change, error)
	UndoChange(ctx context.Context, id string, t api.ChangeOptions) (api.Change, error)
	// DismissPlan stops nodes from reporting a superseded plan.
	DismissPlan(ctx context.Context, version string, t api.ChangeOptions) (api.Change, error)
}

// PlanArchive provides all stored plans. A version is given as PlanVersion.Text or as a
// sequence number, and "" means the active plan. An unknown version is api.NotFound.
// PlanHistory lists up to limit plans, newest first, or only those that changed some profiles.
type PlanArchive interface {
	PlanDocument(ctx context.Context, version string) (api.Bundle, error)
	PlanHistory(ctx context.Context, limit int, profiles []string) ([]api.PlanEntry, error)
	PlanDiff(ctx context.Context, from, to string) (api.PlanDiff, error)
}

// NodeSource lists the registered nodes by name, removes a node permanently, and
// promotes a node to primary. Nodes are given by ID or name.
type NodeSource interface {
	Nodes(ctx context.Context) ([]api.Node, error)
	ForgetNode(ctx context.Context, node string, t api.ChangeOptions) (api.Change, error)
	Promote(ctx context.Context, node string, t api.ChangeOptions) (api.Change, error)
}

// DiscardFunc lists the records of a node, given by ID or name. Unless t is a dry run, it
// discards them if confirm identifies that list.
type DiscardFunc func(ctx context.Context, node, confirm string, t api.ChangeOptions) (api.Discarded, error)

// ClusterSource shows this node's view of the other nodes, and changes the gossip keys
// on all nodes.
type ClusterSource interface {
	Cluster(ctx context.Context) (api.Cluster, error)
	ChangeKeys(ctx context.Context, o api.KeyOrder, t api.ChangeOptions) (api.Change, error)
}

// SecretSource lists secrets without values, and changes one. SetSecret with a
// nil value makes a new random one (rotation), which is returned in
// Change.Clear.
type SecretSource interface {
	Secrets(ctx context.Context) ([]api.Secret, error)
	SetSecret(ctx context.Context, name string, value []byte, t api.ChangeOptions) (api.Change, error)
	RollbackSecret(ctx context.Context, name string, t api.ChangeOptions) (api.Change, error)
	DeleteSecret(ctx context.Context, name string, t api.ChangeOptions) (api.Change, error)
}

// TokenSource lists, creates and deletes bearer tokens. Creating a token sets Created
// and By and returns the token's text, which is not stored. It returns api.Conflict if
// the name is taken.
type TokenSource interface {
	Tokens(ctx context.Context) ([]api.Token, error)
	AddToken(ctx context.Context, described api.Token, t api.ChangeOptions) (clear string, change api.Change, err error)
	DeleteToken(ctx context.Context, name string, t api.ChangeOptions) (api.Change, error)
}

// SubscriptionSource manages subscriptions. A key is returned only by the call that
// generates it.
type SubscriptionSource interface {
	Subscriptions(ctx context.Context) (api.Subscriptions, error)
	Subscription(ctx context.Context, name string) (api.Subscription, error)
	CreateSubscription(ctx context.Context, s api.NewSubscription, t api.ChangeOptions) (api.SubscriptionKeys, error)
	UpdateSubscription(ctx context.Context, name string, s api.SubscriptionSettings, t api.ChangeOptions) (api.Change, error)
	RotateSubscriptionKey(ctx context.Context, name string, r api.KeyRotation, t api.ChangeOptions) (api.SubscriptionKeys, error)
	DeleteSubscription(ctx context.Context, name string, t api.ChangeOptions) (api.Change, error)
}

// RecordSource lists, sets and deletes temporary TXT records. Deleting without a text
// removes all records at the name. A name that Terms.Names does not allow is
// api.NotPermitted.
type RecordSource interface {
	Records(ctx context.Context) ([]api.TextRecord, error)
	SetRecord(ctx context.Context, name string, o api.RecordOrder, t api.ChangeOptions) (api.Change, error)
	DeleteRecord(ctx context.Context, name, text string, t api.ChangeOptions) (api.Change, error)
}

// DrillSource starts and aborts drills; the Change's object is "drill/ID".
type DrillSource interface {
	StartDrill(ctx context.Context, o api.DrillOrder, t api.ChangeOptions) (api.Change, error)
	AbortDrill(ctx context.Context, id string, t api.ChangeOptions) (api.Change, error)
}

// PlaybookSource runs a playbook in a real loss, and continues runs. Both sources above treat a run as a drill.
type PlaybookSource interface {
	FailOver(ctx context.Context, playbook, location string, t api.ChangeOptions) (api.Change, error)
	ContinueDrill(ctx context.Context, id string, o api.DrillContinuation, t api.ChangeOptions) (api.Change, error)
}

// DrillReports lists up to limit drills, newest first, and returns their reports.
// format is json, markdown or html.
type DrillReports interface {
	Drills(ctx context.Context, limit int) (api.Drills, error)
	Drill(ctx context.Context, id string) (api.Drill, error)
	DrillReport(ctx context.Context, id, format string, visible func(*api.Event) bool) (api.DrillReport, error)
}

// AutoscaleSource returns the number of units and the recent scaling operations of a
// location (api.NotFound if unknown), or of all locations in plan order if no name is
// given. OrderUnits sets the number of units of a location, and returns api.Conflict if
// no node can scale it. Scalings lists the recent operations of one or all locations,
// in no particular order.
type AutoscaleSource interface {
	Autoscale(ctx context.Context, location string) ([]api.Autoscale, error)
	Scalings(location string) ([]api.Scaling, error)
	OrderUnits(ctx context.Context, location string, units int, t api.ChangeOptions) (api.Change, error)
}

// CertificateSource lists the certificates that gateways present, and renews or revokes
// the one for a host. The error is api.NotFound if the service orders none for the host,
// and api.Conflict if this node or the authority refuses.
type CertificateSource interface {
	Certificates(ctx context.Context) ([]api.Certificate, error)
	RenewCertificate(ctx context.Context, host string, t api.ChangeOptions) (api.Change, error)
	RevokeCertificate(ctx context.Context, host string, r api.Revocation, t api.ChangeOptions) (api.Change, error)
}

// DNSSECSource describes and replaces the DNSSEC keys of the zones.
type DNSSECSource interface {
	DNSSEC(ctx context.Context) (api.DNSSEC, error)
	StartRollover(ctx context.Context, zone string, t api.ChangeOptions) (api.Change, error)
	CancelRollover(ctx context.Context, zone string, t api.ChangeOptions) (api.Change, error)
	ConfirmDS(ctx context.Context, c api.DSConfirmation, t api.ChangeOptions) (api.Change, error)
	ImportKeys(ctx context.Context, keys []api.DNSSECKeyFiles, t api.ChangeOptions) (api.Change, error)
}
