package admin

import (
	"context"
	"net/netip"

	"meridian/admin/api"
)

// Sources are the data and operations behind the admin API. Node implements
// them. Every method may be called by many goroutines at once, must return soon
// (or when the context ends) and must not return memory that is modified later.
// An *api.Error chooses the answer's status; other errors are Internal. If a
// source is nil, its paths answer api.Unsupported, except Status and Readiness,
// which are required.
type Sources struct {
	Readiness Readiness
	Status    StatusSource
	Resolver  Resolver
	Health    HealthSource
	Profiles  ProfileSource
	Locations LocationSource
	Geo       GeoSource
	Zone      ZoneSource
	Events    EventSource

	Location  LocationDetail
	Names     LocationNames // nil: ids are derived from names
	Switches  Switches
	Changes   ChangeSource
	Plan      PlanSource
	PlanEdit  PlanWriter
	Past      PlanArchive
	Nodes     NodeSource
	Cluster   ClusterSource
	Secrets   SecretSource
	Tokens    TokenSource
	Records   RecordSource
	Drills    DrillSource
	Reports   DrillReports
	Matrix    MatrixSource
	Backends  BackendSource
	Requests  RequestSource
	Forecasts ForecastSource

	APIs         APISource
	Autoscale    AutoscaleSource
	Certificates CertificateSource
	Listeners    ListenerSource
	Notified     NotificationSource
	Traffic      TrafficSource
	Places       PlaceSource
	Latency      LatencySource
	LatencyEdit  LatencyWriter
}

// Readiness reports whether the node serves, and what is missing. Answering
// from a last good plan counts as serving.
type Readiness interface {
	Ready() api.Ready
}

// StatusSource makes the one-screen summary.
type StatusSource interface {
	Status(ctx context.Context) (api.Status, error)
}

// Resolver answers a query as the DNS server would, without counting it.
// api.Invalid: an invalid name or type. Names outside the zones are not errors:
// the Rcode is REFUSED.
type Resolver interface {
	Resolve(ctx context.Context, q api.ResolveRequest) (api.ResolveResult, error)
}

// RequestSource explains what would happen to a request: it runs the gateway's
// own code on what is in service, without sending or counting anything. The
// query has been checked: an absolute URL, an address where one is given,
// Location as an id. api.Unavailable: no node of the location can be called.
type RequestSource interface {
	Request(ctx context.Context, q api.RequestQuery) (api.RequestResult, error)
}

// HealthSource lists all targets by id, probes one now, and releases one that
// is down (api.NotFound: no such target). A probe on demand changes no verdict.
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
// Since returns the events after the one with the given id, oldest first, at
// most limit, and whether events in between are lost. The empty id, and an id
// of another run, come before the oldest event kept. Changed returns a channel
// that is closed when there is an event newer than all at the time of the call.
type EventSource interface {
	Since(after string, limit int) (events []api.Event, lost bool)
	Changed() <-chan struct{}
}

// BackendSource shows the plan's backends, in plan order, with their state at
// every gateway that reports it; one by name (api.NotFound). Breakers are those
// in gateways' reports; no node is called.
type BackendSource interface {
	Backends(ctx context.Context) ([]api.Backend, error)
	Backend(ctx context.Context, name string) (api.Backend, error)
	Breakers(ctx context.Context) (api.Breakers, error)
}

// APISource lists the APIs of the active plan, in plan order. It calls no other node.
type APISource interface {
	APIs(ctx context.Context) (api.APIs, error)
}

// ListenerSource shows the plan's listeners, in plan order, with their state at
// every gateway that has them; one by name (api.NotFound).
type ListenerSource interface {
	Listeners(ctx context.Context) ([]api.Listener, error)
	Listener(ctx context.Context, name string) (api.Listener, error)
}

// TrafficSource has what name servers and gateways of all nodes did lately.
type TrafficSource interface {
	Traffic(ctx context.Context) (api.Traffic, error)
}

// PlaceSource lists the places of clients, and where a profile sends them; ""
// for none (api.NotFound).
type PlaceSource interface {
	Places(ctx context.Context, profile string) ([]api.Place, error)
}

// ForecastSource predicts what a scenario would do to clients, and changes nothing.
// Locations are named by id. api.NotFound: no such location or endpoint;
// api.Invalid: a plan that does not compile, or a change that is not valid for an endpoint.
type ForecastSource interface {
	Forecast(ctx context.Context, s api.Scenario) (api.Forecast, error)
}

// NotificationSource lists the receivers of notifications, in plan order, and sends a test
// message to one by name (api.NotFound). A message that is not accepted is no error.
type NotificationSource interface {
	Notifications(ctx context.Context) ([]api.Notification, error)
	TestNotification(ctx context.Context, name string) (api.NotificationTest, error)
}

// The sources below carry out orders: they change something. api.Terms has the
// caller, the reason, how long to wait, and whether it is a dry run; the server
// has checked its form. If an order is refused with one of these errors,
// nothing has changed: api.NotFound (no such object), api.Invalid (an invalid
// value), api.Conflict (a safety rule or the present state does not allow it,
// as planSource file does; the text explains what to do), api.Precondition
// (If-Match), api.Unavailable (the node that would have to carry it out is
// unreachable, and why). After an error of another kind it is unknown whether
// the order was carried out. Every other outcome is a Change: accepted, on disk
// here and on a second node's if one is up. A source returns when the condition
// in the terms is met, when the timeout has passed, or when the context ends;
// the change stays accepted, and Reached is false. Without a condition, Reached
// is true. An order that changes nothing is a Change with Noop. DryRun returns
// what would change, with Answers.

// Switches carries out operators' orders: together the switches are one Change,
// named by the first. ReadFreeze shows whether verdicts are frozen.
type Switches interface {
	Switch(ctx context.Context, s []api.Switch, t api.Terms) (api.Change, error)
	ReadFreeze(ctx context.Context) (api.Freeze, error)
}

// ChangeSource has the changes that this node accepted. Change waits by t.Wait
// and t.Timeout for one (api.NotFound); Changes lists the newest first, at most
// limit.
type ChangeSource interface {
	Change(ctx context.Context, id string, t api.Terms) (api.Change, error)
	Changes(ctx context.Context, limit int) ([]api.Change, error)
}

// PlanSource shows the plan, and checks one: this node compiles it, and has
// every reachable node compile it. A plan that does not compile is no error.
type PlanSource interface {
	Plan(ctx context.Context) (api.PlanState, error)
	CheckPlan(ctx context.Context, b api.Bundle) (api.PlanCheck, error)
}

// PlanWriter changes the plan, at whichever node writes it. Put replaces it:
// ifMatch is the version it was made from ("" is any), as PlanVersion.Text.
// Edit makes one change of it. Rollback makes an older one the newest.
type PlanWriter interface {
	PutPlan(ctx context.Context, b api.Bundle, ifMatch string, t api.Terms) (api.Change, error)
	EditPlan(ctx context.Context, e api.PlanEdit, ifMatch string, t api.Terms) (api.Change, error)
	RollbackPlan(ctx context.Context, to string, t api.Terms) (api.Change, error)
	// DismissPlan stops nodes from reporting a superseded plan.
	DismissPlan(ctx context.Context, version string, t api.Terms) (api.Change, error)
}

// PlanArchive keeps all plans (api.NotFound). Versions are written as
// PlanVersion.Text or as a seq; "" is the one in service. PlanHistory is newest
// first, at most limit.
type PlanArchive interface {
	PlanDocument(ctx context.Context, version string) (api.Bundle, error)
	PlanHistory(ctx context.Context, limit int) ([]api.PlanEntry, error)
	PlanDiff(ctx context.Context, from, to string) (api.PlanDiff, error)
}

// NodeSource lists the registered nodes by name, forgets one for good, and makes
// another the writer of the plan; nodes are named by id or name.
type NodeSource interface {
	Nodes(ctx context.Context) ([]api.Node, error)
	ForgetNode(ctx context.Context, node string, t api.Terms) (api.Change, error)
	Promote(ctx context.Context, node string, t api.Terms) (api.Change, error)
}

// ClusterSource shows the other nodes as this node sees them, and changes the
// gossip keys of all.
type ClusterSource interface {
	Cluster(ctx context.Context) (api.Cluster, error)
	ChangeKeys(ctx context.Context, o api.KeyOrder, t api.Terms) (api.Change, error)
}

// SecretSource lists secrets without values, and changes one. SetSecret with a
// nil value makes a new random one (rotation), which is returned in
// Change.Clear.
type SecretSource interface {
	Secrets(ctx context.Context) ([]api.Secret, error)
	SetSecret(ctx context.Context, name string, value []byte, t api.Terms) (api.Change, error)
	DeleteSecret(ctx context.Context, name string, t api.Terms) (api.Change, error)
}

// TokenSource lists bearer tokens, makes one (Created and By are set by the
// source; api.Conflict if the name is taken) and returns its text, which is not
// stored, and deletes one.
type TokenSource interface {
	Tokens(ctx context.Context) ([]api.Token, error)
	AddToken(ctx context.Context, described api.Token, t api.Terms) (clear string, change api.Change, err error)
	DeleteToken(ctx context.Context, name string, t api.Terms) (api.Change, error)
}

// RecordSource lists the TXT records that live for a while, and sets and deletes
// one. Without a text all at the name are deleted. Terms.Names limits what the
// caller may do (api.NotPermitted).
type RecordSource interface {
	Records(ctx context.Context) ([]api.TextRecord, error)
	SetRecord(ctx context.Context, name string, o api.RecordOrder, t api.Terms) (api.Change, error)
	DeleteRecord(ctx context.Context, name, text string, t api.Terms) (api.Change, error)
}

// DrillSource starts and aborts drills; the Change's object is "drill/ID".
type DrillSource interface {
	StartDrill(ctx context.Context, o api.DrillOrder, t api.Terms) (api.Change, error)
	AbortDrill(ctx context.Context, id string, t api.Terms) (api.Change, error)
}

// DrillReports shows drills, newest first, at most limit, and their
// measurements. format is json, markdown or html.
type DrillReports interface {
	Drills(ctx context.Context, limit int) (api.Drills, error)
	Drill(ctx context.Context, id string) (api.Drill, error)
	DrillReport(ctx context.Context, id, format string) (api.DrillReport, error)
}

// AutoscaleSource shows how many units a location has, with its latest changes
// (api.NotFound); without a name all locations, in plan order. OrderUnits gives
// one a number of units (api.Conflict: no node could carry it out). Scalings lists the
// latest changes of one location or all, in any order.
type AutoscaleSource interface {
	Autoscale(ctx context.Context, location string) ([]api.Autoscale, error)
	Scalings(location string) ([]api.Scaling, error)
	OrderUnits(ctx context.Context, location string, units int, t api.Terms) (api.Change, error)
}

// CertificateSource lists the certificates that gateways present, and renews or revokes
// the one for a host. The error is api.NotFound if the service orders none for the host,
// and api.Conflict if this node or the authority refuses.
type CertificateSource interface {
	Certificates(ctx context.Context) ([]api.Certificate, error)
	RenewCertificate(ctx context.Context, host string, t api.Terms) (api.Change, error)
	RevokeCertificate(ctx context.Context, host string, r api.Revocation, t api.Terms) (api.Change, error)
}
