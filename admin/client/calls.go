package client

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"meridian/admin/api"
)

// Methods that change something take the reason and the bypassed safety checks from
// api.ChangeOptions, and overwrite those fields in the request body.

// Status returns a summary of the node, the cluster and their problems.
func (c *Client) Status(ctx context.Context) (api.Status, error) {
	return get[api.Status](ctx, c, "/v1/status", nil)
}

// Ready reports whether the node is serving a plan, and if not, why.
func (c *Client) Ready(ctx context.Context) (api.Ready, error) {
	return doJSON[api.Ready](ctx, c, call{
		method: http.MethodGet, path: "/readyz",
		accept: func(status int) bool { return status == http.StatusServiceUnavailable },
	})
}

// BGPRoutes lists the node's BGP routes, and whether to announce them.
func (c *Client) BGPRoutes(ctx context.Context) (api.BGPRoutes, error) {
	return get[api.BGPRoutes](ctx, c, "/v1/bgp/routes", nil)
}

// ReportBGPSpeaker is like BGPRoutes, but also tells the node the state of the BGP speaker's routes.
func (c *Client) ReportBGPSpeaker(ctx context.Context, speaker api.BGPSpeaker) (api.BGPRoutes, error) {
	report := call{method: http.MethodPut, path: "/v1/bgp/speaker", body: speaker}
	return doJSON[api.BGPRoutes](ctx, c, report)
}

// Resolve returns the DNS answer that a client would get.
func (c *Client) Resolve(ctx context.Context, q api.ResolveRequest) (api.ResolveResult, error) {
	query := queryOf("type", q.Type)
	query.Set("name", q.Name)
	if q.Client.IsValid() {
		query.Set("client", q.Client.String())
	}
	if q.Resolver.IsValid() {
		query.Set("resolver", q.Resolver.String())
	}
	if q.Explain {
		query.Set("explain", "true")
	}
	if !q.At.IsZero() {
		query.Set("at", q.At.UTC().Format(time.RFC3339Nano))
	}
	return get[api.ResolveResult](ctx, c, "/v1/resolve", query)
}

// HealthFilter selects health check targets. Empty fields match everything.
type HealthFilter struct {
	Profile  string
	Location string // location ID
	Verdict  string // unchecked, up or down
}

// Health lists the health check targets that match f.
func (c *Client) Health(ctx context.Context, f HealthFilter) (api.Health, error) {
	query := queryOf("profile", f.Profile, "location", f.Location, "verdict", f.Verdict)
	return getAll(ctx, c, "/v1/health", query, func(h api.Health) (int, int) { return len(h.Targets), h.Total })
}

// Probe probes a target once, from the node that handles the request.
func (c *Client) Probe(ctx context.Context, target string) (api.ProbeReport, error) {
	return doJSON[api.ProbeReport](ctx, c, call{method: http.MethodPost, path: "/v1/health/" + url.PathEscape(target) + "/probe"})
}

// Release lifts manual failback and hold-down from a target, on every reachable node.
func (c *Client) Release(ctx context.Context, target string) (api.Released, error) {
	return doJSON[api.Released](ctx, c, call{method: http.MethodPost, path: "/v1/health/" + url.PathEscape(target) + "/release"})
}

// Profiles lists all profiles.
func (c *Client) Profiles(ctx context.Context) (api.Profiles, error) {
	count := func(p api.Profiles) (int, int) { return len(p.Profiles), p.Total }
	return getAll(ctx, c, "/v1/profiles", queryOf(), count)
}

// Profile returns one profile.
func (c *Client) Profile(ctx context.Context, name string) (api.Profile, error) {
	return get[api.Profile](ctx, c, "/v1/profiles/"+url.PathEscape(name), nil)
}

// Locations lists the service's locations.
func (c *Client) Locations(ctx context.Context) (api.Locations, error) {
	return get[api.Locations](ctx, c, "/v1/locations", nil)
}

// Zone returns the records that delegate the zone.
func (c *Client) Zone(ctx context.Context) (api.Zone, error) {
	return get[api.Zone](ctx, c, "/v1/zone", nil)
}

// CheckZone compares the delegation in the parent zone with what the name servers
// serve.
func (c *Client) CheckZone(ctx context.Context) (api.ZoneCheck, error) {
	return doJSON[api.ZoneCheck](ctx, c, call{method: http.MethodPost, path: "/v1/zone/check", wait: api.HostCheckTime})
}

// Events lists the events after the given event ID, or all events if after is empty. A
// limit of 0 uses the server's default.
func (c *Client) Events(ctx context.Context, after string, limit int) (api.Events, error) {
	return get[api.Events](ctx, c, "/v1/events", queryOf("after", after, "limit", nonZero(limit)))
}

// Metrics returns the node's metrics in the Prometheus text format.
func (c *Client) Metrics(ctx context.Context) (string, error) {
	text, _, err := c.doRaw(ctx, call{method: http.MethodGet, path: "/metrics", header: http.Header{"Accept": {"text/plain"}}})
	return string(text), err
}

// ClusterAudit lists the newest matching entries of the audit logs of all nodes.
func (c *Client) ClusterAudit(ctx context.Context, q api.AuditQuery) (api.ClusterAudit, error) {
	pairs := append(periodFilters(q.Since, q.Until),
		"node", q.Node, "caller", q.Caller, "operation", q.Operation, "before", q.Before, "limit", nonZero(q.Limit))
	return get[api.ClusterAudit](ctx, c, "/v1/cluster/audit", queryOf(pairs...))
}

// Audit lists the entries of the node's audit log after the given sequence number, or
// the newest entries if after is 0. A limit of 0 uses the server's default.
func (c *Client) Audit(ctx context.Context, after uint64, limit int) (api.Audit, error) {
	return get[api.Audit](ctx, c, "/v1/audit", queryOf("after", nonZero(after), "limit", nonZero(limit)))
}

// Backends lists the plan's backends.
func (c *Client) Backends(ctx context.Context) (api.Backends, error) {
	return get[api.Backends](ctx, c, "/v1/backends", nil)
}

// Backend returns one backend.
func (c *Client) Backend(ctx context.Context, name string) (api.Backend, error) {
	return get[api.Backend](ctx, c, "/v1/backends/"+url.PathEscape(name), nil)
}

// Notifications lists the receivers of notifications.
func (c *Client) Notifications(ctx context.Context) (api.Notifications, error) {
	return get[api.Notifications](ctx, c, "/v1/notifications", nil)
}

// TestNotification sends a test message to a receiver.
func (c *Client) TestNotification(ctx context.Context, name string) (api.NotificationTest, error) {
	return doJSON[api.NotificationTest](ctx, c, call{method: http.MethodPost, path: "/v1/notifications/" + url.PathEscape(name) + "/test"})
}

// PurgeCache removes cached responses and values on all gateways.
func (c *Client) PurgeCache(ctx context.Context, p api.CachePurge) (api.CachePurged, error) {
	return doJSON[api.CachePurged](ctx, c, call{method: http.MethodPost, path: "/v1/cache/purge", body: p})
}

// Listeners lists the plan's listeners.
func (c *Client) Listeners(ctx context.Context) (api.Listeners, error) {
	return get[api.Listeners](ctx, c, "/v1/listeners", nil)
}

// Listener returns one listener.
func (c *Client) Listener(ctx context.Context, name string) (api.Listener, error) {
	return get[api.Listener](ctx, c, "/v1/listeners/"+url.PathEscape(name), nil)
}

// Breakers lists the circuit breakers that are not closed, across all gateways.
func (c *Client) Breakers(ctx context.Context) (api.Breakers, error) {
	return get[api.Breakers](ctx, c, "/v1/breakers", nil)
}

// PatchBackend disables or enables a backend, or removes its override.
func (c *Client) PatchBackend(ctx context.Context, name string, p api.BackendPatch, t api.ChangeOptions) (api.Change, error) {
	p.Reason, p.Bypass = t.Reason, t.Bypass
	return c.change(ctx, http.MethodPatch, "/v1/backends/"+url.PathEscape(name), p, t)
}

// TripBreaker opens a backend's circuit breaker for a limited time.
func (c *Client) TripBreaker(ctx context.Context, name string, o api.BreakerTrip, t api.ChangeOptions) (api.Change, error) {
	o.Reason, o.Bypass = t.Reason, t.Bypass
	return c.change(ctx, http.MethodPost, "/v1/breakers/"+url.PathEscape(name)+"/trip", o, t)
}

// ResetBreaker closes a backend's circuit breaker.
func (c *Client) ResetBreaker(ctx context.Context, name string, o api.BreakerReset, t api.ChangeOptions) (api.Change, error) {
	o.Reason, o.Bypass = t.Reason, t.Bypass
	return c.change(ctx, http.MethodPost, "/v1/breakers/"+url.PathEscape(name)+"/reset", o, t)
}

// Autoscale returns the scaling state of every location.
func (c *Client) Autoscale(ctx context.Context) (api.AutoscaleList, error) {
	return get[api.AutoscaleList](ctx, c, "/v1/autoscale", nil)
}

// AutoscaleOf returns the scaling state of one location, given by ID or name.
func (c *Client) AutoscaleOf(ctx context.Context, id string) (api.Autoscale, error) {
	return get[api.Autoscale](ctx, c, "/v1/autoscale/"+url.PathEscape(id), nil)
}

// Certificates lists the certificates that the gateways present.
func (c *Client) Certificates(ctx context.Context) (api.Certificates, error) {
	return get[api.Certificates](ctx, c, "/v1/certificates", nil)
}

// Certificate returns the certificate for a host.
func (c *Client) Certificate(ctx context.Context, host string) (api.Certificate, error) {
	return get[api.Certificate](ctx, c, "/v1/certificates/"+url.PathEscape(host), nil)
}

// RenewCertificate orders a new certificate for a host immediately.
func (c *Client) RenewCertificate(ctx context.Context, host string, t api.ChangeOptions) (api.Change, error) {
	return c.change(ctx, http.MethodPost, "/v1/certificates/"+url.PathEscape(host)+"/renew", api.Reason{Reason: t.Reason}, t)
}

// RevokeCertificate revokes the certificate for a host and orders a replacement.
func (c *Client) RevokeCertificate(ctx context.Context, host string, r api.Revocation, t api.ChangeOptions) (api.Change, error) {
	r.Reason = t.Reason
	return c.change(ctx, http.MethodPost, "/v1/certificates/"+url.PathEscape(host)+"/revoke", r, t)
}

// Scalings lists the scaling operations of a location, newest first. An empty location
// selects all locations, and a limit of 0 uses the server's default.
func (c *Client) Scalings(ctx context.Context, location string, limit int) (api.Scalings, error) {
	return get[api.Scalings](ctx, c, "/v1/scalings", queryOf("location", location, "limit", nonZero(limit)))
}

// OrderUnits sets the number of units of a location, given by ID or name.
func (c *Client) OrderUnits(ctx context.Context, id string, units int, t api.ChangeOptions) (api.Change, error) {
	return c.change(ctx, http.MethodPut, "/v1/autoscale/"+url.PathEscape(id)+"/units", api.UnitsOrder{Units: units, Reason: t.Reason}, t)
}

// Request traces an HTTP request through a gateway without sending it.
func (c *Client) Request(ctx context.Context, q api.RequestQuery) (api.RequestResult, error) {
	return doJSON[api.RequestResult](ctx, c, call{method: http.MethodPost, path: "/v1/request", body: q})
}

// Simulate predicts the effect of a scenario on clients, without applying it.
func (c *Client) Simulate(ctx context.Context, s api.Scenario) (api.Forecast, error) {
	return doJSON[api.Forecast](ctx, c, call{method: http.MethodPost, path: "/v1/simulate", body: s})
}

// StartDrill starts a drill. The Object of the returned change is "drill/ID".
func (c *Client) StartDrill(ctx context.Context, o api.DrillOrder, t api.ChangeOptions) (api.Change, error) {
	o.Reason, o.Bypass = t.Reason, t.Bypass
	return c.change(ctx, http.MethodPost, "/v1/drills", o, t)
}

// FailOver runs a playbook in a real loss. If location is not empty, the playbook must be for that location.
func (c *Client) FailOver(ctx context.Context, playbook, location string, t api.ChangeOptions) (api.Change, error) {
	o := api.FailoverOrder{Location: location, Reason: t.Reason, Bypass: t.Bypass}
	return c.change(ctx, http.MethodPost, "/v1/playbooks/"+url.PathEscape(playbook)+"/failover", o, t)
}

// ContinueDrill continues the run of a playbook.
func (c *Client) ContinueDrill(ctx context.Context, id string, o api.DrillContinuation, t api.ChangeOptions) (api.Change, error) {
	o.Reason, o.Bypass = t.Reason, t.Bypass
	return c.change(ctx, http.MethodPost, "/v1/drills/"+url.PathEscape(id)+"/continue", o, t)
}

// AbortDrill ends a drill early.
func (c *Client) AbortDrill(ctx context.Context, id string, t api.ChangeOptions) (api.Change, error) {
	return c.change(ctx, http.MethodPost, "/v1/drills/"+url.PathEscape(id)+"/abort", api.Reason{Reason: t.Reason}, t)
}

// Drills lists drills, newest first. A limit of 0 uses the server's default.
func (c *Client) Drills(ctx context.Context, limit int) (api.Drills, error) {
	return get[api.Drills](ctx, c, "/v1/drills", queryOf("limit", nonZero(limit)))
}

// Drill returns one drill.
func (c *Client) Drill(ctx context.Context, id string) (api.Drill, error) {
	return get[api.Drill](ctx, c, "/v1/drills/"+url.PathEscape(id), nil)
}

// DrillReport returns the report of a drill. The format is json, markdown or html.
func (c *Client) DrillReport(ctx context.Context, id, format string) (api.DrillReport, error) {
	return c.report(ctx, "/v1/drills/"+url.PathEscape(id)+"/report", url.Values{"format": {format}})
}

// Nodes lists the registered nodes.
func (c *Client) Nodes(ctx context.Context) (api.Nodes, error) {
	return get[api.Nodes](ctx, c, "/v1/nodes", nil)
}

// ForgetNode permanently removes a node, given by ID or name, from the registry.
func (c *Client) ForgetNode(ctx context.Context, node string, t api.ChangeOptions) (api.Change, error) {
	return c.remove(ctx, "/v1/nodes/"+url.PathEscape(node), nil, t)
}

// DiscardNode lists the records of a node, and discards them if confirm identifies that list.
func (c *Client) DiscardNode(ctx context.Context, node, confirm string, t api.ChangeOptions) (api.Discarded, error) {
	body := api.DiscardRequest{Confirm: confirm, Reason: t.Reason, Bypass: t.Bypass}
	return mutate[api.Discarded](ctx, c, call{method: http.MethodPost, path: "/v1/nodes/" + url.PathEscape(node) + "/discard", body: body}, t)
}

// Promote makes a node, given by ID or name, the primary.
func (c *Client) Promote(ctx context.Context, node string, t api.ChangeOptions) (api.Change, error) {
	return c.change(ctx, http.MethodPost, "/v1/management/promote", api.PromoteOrder{Node: node, Reason: t.Reason, Bypass: t.Bypass}, t)
}

// Cluster returns the gossip membership as seen by the node that handles the request.
func (c *Client) Cluster(ctx context.Context) (api.Cluster, error) {
	return get[api.Cluster](ctx, c, "/v1/cluster", nil)
}

// ChangeKeys changes the gossip keys of all nodes.
func (c *Client) ChangeKeys(ctx context.Context, o api.KeyOrder, t api.ChangeOptions) (api.Change, error) {
	o.Reason = t.Reason
	return c.change(ctx, http.MethodPost, "/v1/cluster/keys", o, t)
}

// Secrets lists the secrets, without their values.
func (c *Client) Secrets(ctx context.Context) (api.Secrets, error) {
	return get[api.Secrets](ctx, c, "/v1/secrets", nil)
}

// SetSecret sets a secret.
func (c *Client) SetSecret(ctx context.Context, name string, value []byte, t api.ChangeOptions) (api.Change, error) {
	return c.change(ctx, http.MethodPut, "/v1/secrets/"+url.PathEscape(name), api.SecretValue{Value: value, Reason: t.Reason}, t)
}

// RotateSecret replaces a secret with a random value.
func (c *Client) RotateSecret(ctx context.Context, name string, t api.ChangeOptions) (api.Change, error) {
	return c.change(ctx, http.MethodPost, "/v1/secrets/"+url.PathEscape(name)+"/rotate", api.Reason{Reason: t.Reason}, t)
}

// RollbackSecret restores the previous value of a secret.
func (c *Client) RollbackSecret(ctx context.Context, name string, t api.ChangeOptions) (api.Change, error) {
	return c.change(ctx, http.MethodPost, "/v1/secrets/"+url.PathEscape(name)+"/rollback", api.Reason{Reason: t.Reason}, t)
}

// DeleteSecret deletes a secret.
func (c *Client) DeleteSecret(ctx context.Context, name string, t api.ChangeOptions) (api.Change, error) {
	return c.remove(ctx, "/v1/secrets/"+url.PathEscape(name), nil, t)
}

// Tokens lists bearer tokens.
func (c *Client) Tokens(ctx context.Context) (api.Tokens, error) {
	return get[api.Tokens](ctx, c, "/v1/tokens", nil)
}

// AddToken creates a bearer token. The token cannot be read again later.
func (c *Client) AddToken(ctx context.Context, o api.TokenOrder, t api.ChangeOptions) (api.NewToken, error) {
	o.Reason = t.Reason
	return mutate[api.NewToken](ctx, c, call{method: http.MethodPost, path: "/v1/tokens", body: o}, t)
}

// APIs lists the APIs of the active plan.
func (c *Client) APIs(ctx context.Context) (api.APIs, error) {
	return get[api.APIs](ctx, c, "/v1/apis", nil)
}

// Records lists the temporary TXT records.
func (c *Client) Records(ctx context.Context) (api.TextRecords, error) {
	return get[api.TextRecords](ctx, c, "/v1/records", nil)
}

// SetRecord adds a temporary TXT record.
func (c *Client) SetRecord(ctx context.Context, name string, o api.RecordOrder, t api.ChangeOptions) (api.Change, error) {
	o.Reason = t.Reason
	return c.change(ctx, http.MethodPut, "/v1/records/"+url.PathEscape(name), o, t)
}

// DeleteRecord deletes a temporary TXT record. If text is empty, it deletes all records
// with that name.
func (c *Client) DeleteRecord(ctx context.Context, name, text string, t api.ChangeOptions) (api.Change, error) {
	return c.remove(ctx, "/v1/records/"+url.PathEscape(name), queryOf("text", text), t)
}

// DeleteToken deletes a bearer token.
func (c *Client) DeleteToken(ctx context.Context, name string, t api.ChangeOptions) (api.Change, error) {
	return c.remove(ctx, "/v1/tokens/"+url.PathEscape(name), nil, t)
}

// Plan returns the active plan, the primary, and the plan version on each node.
func (c *Client) Plan(ctx context.Context) (api.PlanState, error) {
	return get[api.PlanState](ctx, c, "/v1/plan", nil)
}

// PlanDocument returns the service document and files of a plan. An empty version
// selects the active plan.
func (c *Client) PlanDocument(ctx context.Context, version string) (api.Bundle, error) {
	return get[api.Bundle](ctx, c, "/v1/plan/document", queryOf("version", version))
}

// PlanHistory lists plans, newest first. A limit of 0 uses the server's default.
func (c *Client) PlanHistory(ctx context.Context, limit int) (api.PlanHistory, error) {
	return get[api.PlanHistory](ctx, c, "/v1/plan/history", queryOf("limit", nonZero(limit)))
}

// PlanDiff compares two plans. If to is empty, it is the active plan. If from is empty,
// it is the plan before the active one.
func (c *Client) PlanDiff(ctx context.Context, from, to string) (api.PlanDiff, error) {
	return get[api.PlanDiff](ctx, c, "/v1/plan/diff", queryOf("from", from, "to", to))
}

// CheckPlan validates a plan on every reachable node, without applying it.
func (c *Client) CheckPlan(ctx context.Context, b api.Bundle) (api.PlanCheck, error) {
	return doJSON[api.PlanCheck](ctx, c, call{method: http.MethodPost, path: "/v1/plan/check", body: b})
}

// CompareDocument says what a document would change, and what others have changed outside it.
func (c *Client) CompareDocument(ctx context.Context, b api.Bundle) (api.DocumentDiff, error) {
	return doJSON[api.DocumentDiff](ctx, c, call{method: http.MethodPost, path: "/v1/plan/compare", body: b})
}

// UndoChange reverts one change of the plan, and keeps the later ones.
func (c *Client) UndoChange(ctx context.Context, id string, t api.ChangeOptions) (api.Change, error) {
	return c.change(ctx, http.MethodPost, "/v1/plan/undo", api.UndoRequest{Change: id, Reason: t.Reason, Bypass: t.Bypass}, t)
}

// PutPlan applies a document. Unless version is empty, the request fails if it is not
// the PlanVersion.Text of the active plan.
func (c *Client) PutPlan(ctx context.Context, b api.Bundle, version string, t api.ChangeOptions) (api.Change, error) {
	req := call{method: http.MethodPut, path: "/v1/plan", body: api.PlanOrder{Plan: b, Reason: t.Reason, Bypass: t.Bypass}}
	if version != "" {
		req.header = http.Header{"If-Match": {`"` + version + `"`}}
	}
	return mutate[api.Change](ctx, c, req, t)
}

// RollbackPlan applies an earlier plan as a new version.
func (c *Client) RollbackPlan(ctx context.Context, to string, t api.ChangeOptions) (api.Change, error) {
	return c.change(ctx, http.MethodPost, "/v1/plan/rollback", api.RollbackOrder{To: to, Reason: t.Reason, Bypass: t.Bypass}, t)
}

// DismissPlan stops nodes from reporting a superseded plan.
func (c *Client) DismissPlan(ctx context.Context, version string, t api.ChangeOptions) (api.Change, error) {
	return c.change(ctx, http.MethodPost, "/v1/plan/dismiss", api.DismissRequest{Version: version, Reason: t.Reason}, t)
}

// AddLocation adds a location to the plan.
func (c *Client) AddLocation(ctx context.Context, o api.LocationOrder, t api.ChangeOptions) (api.Change, error) {
	o.Reason = t.Reason
	return c.change(ctx, http.MethodPost, "/v1/locations", o, t)
}

// RemoveLocation drains a location and removes it from the plan. If now is set, it does
// not wait for traffic to end.
func (c *Client) RemoveLocation(ctx context.Context, id string, now bool, t api.ChangeOptions) (api.Change, error) {
	query := queryOf()
	if now {
		query.Set("now", "true")
	}
	return c.remove(ctx, "/v1/locations/"+url.PathEscape(id), query, t)
}

// Location returns one location, given by ID or name.
func (c *Client) Location(ctx context.Context, id string) (api.Location, error) {
	return get[api.Location](ctx, c, "/v1/locations/"+url.PathEscape(id), nil)
}

// PatchLocation disables or enables a location, or removes its overrides.
func (c *Client) PatchLocation(ctx context.Context, id string, p api.LocationPatch, t api.ChangeOptions) (api.Change, error) {
	p.Reason, p.Bypass = t.Reason, t.Bypass
	return c.change(ctx, http.MethodPatch, "/v1/locations/"+url.PathEscape(id), p, t)
}

// PatchProfileLocation is like PatchLocation, for one profile.
func (c *Client) PatchProfileLocation(ctx context.Context, profile, id string, p api.LocationPatch, t api.ChangeOptions) (api.Change, error) {
	p.Reason, p.Bypass = t.Reason, t.Bypass
	return c.change(ctx, http.MethodPatch, "/v1/profiles/"+url.PathEscape(profile)+"/locations/"+url.PathEscape(id), p, t)
}

// PatchProfile disables or enables a profile, or removes its overrides.
func (c *Client) PatchProfile(ctx context.Context, name string, p api.ProfilePatch, t api.ChangeOptions) (api.Change, error) {
	p.Reason, p.Bypass = t.Reason, t.Bypass
	return c.change(ctx, http.MethodPatch, "/v1/profiles/"+url.PathEscape(name), p, t)
}

// PatchEndpoint disables or enables an endpoint, or removes its overrides.
func (c *Client) PatchEndpoint(ctx context.Context, profile, endpoint string, p api.EndpointPatch, t api.ChangeOptions) (api.Change, error) {
	p.Reason, p.Bypass = t.Reason, t.Bypass
	return c.change(ctx, http.MethodPatch, "/v1/profiles/"+url.PathEscape(profile)+"/endpoints/"+url.PathEscape(endpoint), p, t)
}

// PatchActivation activates a location for a profile with singleActive, or removes that override.
func (c *Client) PatchActivation(
	ctx context.Context, profile string, p api.ActivationPatch, t api.ChangeOptions,
) (api.Change, error) {
	p.Reason, p.Bypass = t.Reason, t.Bypass
	return c.change(ctx, http.MethodPatch, "/v1/profiles/"+url.PathEscape(profile)+"/activation", p, t)
}

// Switchover moves a profile with singleActive to another location.
func (c *Client) Switchover(ctx context.Context, profile string, s api.Switchover, t api.ChangeOptions) (api.Change, error) {
	s.Reason = t.Reason
	return c.change(ctx, http.MethodPost, "/v1/profiles/"+url.PathEscape(profile)+"/switchover", s, t)
}

// ReleaseLocation makes a deposed location a standby of a profile again.
func (c *Client) ReleaseLocation(ctx context.Context, profile, location string, t api.ChangeOptions) (api.Change, error) {
	body := api.LocationRelease{Location: location, Reason: t.Reason}
	return c.change(ctx, http.MethodPost, "/v1/profiles/"+url.PathEscape(profile)+"/release", body, t)
}

// PatchTarget overrides the health status of a target, or removes the override.
func (c *Client) PatchTarget(ctx context.Context, target string, p api.TargetPatch, t api.ChangeOptions) (api.Change, error) {
	p.Reason, p.Bypass = t.Reason, t.Bypass
	return c.change(ctx, http.MethodPatch, "/v1/targets/"+url.PathEscape(target), p, t)
}

// ReadFreeze reports whether automatic failover is paused.
func (c *Client) ReadFreeze(ctx context.Context) (api.Freeze, error) {
	return get[api.Freeze](ctx, c, "/v1/freeze", nil)
}

// Freeze pauses automatic failover for a limited time.
func (c *Client) Freeze(ctx context.Context, o api.FreezeOrder, t api.ChangeOptions) (api.Change, error) {
	o.Reason = t.Reason
	return c.change(ctx, http.MethodPost, "/v1/freeze", o, t)
}

// Thaw resumes automatic failover.
func (c *Client) Thaw(ctx context.Context, t api.ChangeOptions) (api.Change, error) {
	return c.remove(ctx, "/v1/freeze", nil, t)
}

// StartMaintenance puts a service into maintenance, or extends its maintenance.
func (c *Client) StartMaintenance(ctx context.Context, profile string, m api.Maintenance, t api.ChangeOptions) (api.Change, error) {
	m.Reason = t.Reason
	return c.change(ctx, http.MethodPut, "/v1/profiles/"+url.PathEscape(profile)+"/maintenance", m, t)
}

// EndMaintenance ends the maintenance of a service.
func (c *Client) EndMaintenance(ctx context.Context, profile string, t api.ChangeOptions) (api.Change, error) {
	return c.remove(ctx, "/v1/profiles/"+url.PathEscape(profile)+"/maintenance", nil, t)
}

// Changes lists the changes that the node has accepted, newest first. A limit of 0 uses
// the server's default.
func (c *Client) Changes(ctx context.Context, limit int) (api.Changes, error) {
	return get[api.Changes](ctx, c, "/v1/changes", queryOf("limit", nonZero(limit)))
}

// Change returns one change, after waiting for nodes to apply it as specified by t.
func (c *Client) Change(ctx context.Context, id string, t api.ChangeOptions) (api.Change, error) {
	return doJSON[api.Change](ctx, c, call{
		method: http.MethodGet, path: "/v1/changes/" + url.PathEscape(id), query: waitQuery(t), wait: t.Timeout,
		accept: func(status int) bool { return status == http.StatusAccepted },
	})
}

// Matrix returns each observer's probe result for each target. If conclusion is not
// empty, it includes only targets with that conclusion.
func (c *Client) Matrix(ctx context.Context, conclusion string) (api.Matrix, error) {
	count := func(m api.Matrix) (int, int) { return len(m.Targets), m.Total }
	return getAll(ctx, c, "/v1/health/matrix", queryOf("conclusion", conclusion), count)
}

// maxLine is the size limit of a line in the event stream, in bytes.
const maxLine = 1 << 20

// Stream calls handle for each stored event after the given event ID (all of them if
// after is empty), and then for each new event. An event of kind api.EventLost marks a
// gap.
//
// Stream runs until ctx is canceled, the connection breaks or handle returns an error,
// so it never returns nil. It returns io.EOF if the server closed the stream, as it
// does on shutdown. To resume, call Stream again with the ID of the last event.
// If the token has been renewed in the meantime, Stream resumes automatically.
func (c *Client) Stream(ctx context.Context, after string, handle func(api.Event) error) error {
	return c.StreamMatching(ctx, after, api.EventQuery{}, handle)
}

// StreamMatching is like Stream, with the filters of q.
func (c *Client) StreamMatching(ctx context.Context, after string, q api.EventQuery, handle func(api.Event) error) error {
	header := http.Header{"Accept": {"text/event-stream"}}
	if after != "" {
		header["Last-Event-Id"] = []string{after}
	}
	req := call{method: http.MethodGet, path: "/v1/events", query: queryOf(eventFilters(q)...), header: header}
	resp, err := c.do(ctx, req)                       //nolint:bodyclose // readEvents closes it
	for s := c.servers[c.first.Load()]; err == nil; { // event IDs are valid at only one node
		sent := strings.TrimPrefix(resp.Request.Header.Get("Authorization"), "Bearer ")
		closed, cause := readEvents(resp, header, handle)
		if !closed || s.tokens.renew == nil || s.tokens.get(ctx) == sent {
			return cause
		}
		if resp, err = s.send(ctx, req); isDial(err) { //nolint:bodyclose // as above
			return cause
		}
	}
	return err
}

// readEvents reads a stream to its end, and records its position in the headers for the next request.
func readEvents(resp *http.Response, next http.Header, handle func(api.Event) error) (closed bool, _ error) {
	defer func() { _ = resp.Body.Close() }() // read only
	lines := bufio.NewScanner(resp.Body)
	lines.Buffer(make([]byte, 4096), maxLine)
	for lines.Scan() {
		data, ok := strings.CutPrefix(lines.Text(), "data: ")
		if !ok {
			continue // the data line also contains the ID and the event type
		}
		var e api.Event
		if err := json.Unmarshal([]byte(data), &e); err != nil {
			return false, fmt.Errorf("reading event: %w", err)
		}
		if e.ID != "" {
			next.Set("Last-Event-Id", e.ID)
		}
		if err := handle(e); err != nil {
			return false, err
		}
	}
	if err := lines.Err(); err != nil {
		return true, fmt.Errorf("reading event stream: %w", err)
	}
	return true, io.EOF
}
