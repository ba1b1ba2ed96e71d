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

	"meridian/admin/api"
)

// In all orders the reason and the bypassed rules are those of the terms; they
// replace those of the body.

// Status returns the one-screen summary.
func (c *Client) Status(ctx context.Context) (api.Status, error) {
	return get[api.Status](ctx, c, "/v1/status", nil)
}

// Ready reports whether the node serves a plan, and why not.
func (c *Client) Ready(ctx context.Context) (api.Ready, error) {
	return ask[api.Ready](ctx, c, call{
		method: http.MethodGet, path: "/readyz",
		accept: func(status int) bool { return status == http.StatusServiceUnavailable },
	})
}

// Resolve returns the answer that a client would get.
func (c *Client) Resolve(ctx context.Context, q api.ResolveRequest) (api.ResolveResult, error) {
	query := given("type", q.Type)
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
	return get[api.ResolveResult](ctx, c, "/v1/resolve", query)
}

// HealthFilter narrows a list of targets; empty fields do not.
type HealthFilter struct {
	Profile  string
	Location string // id
	Verdict  string // unchecked, up or down
	Limit    int    // 1 to 10000; 0: the server's default
}

// Health lists targets.
func (c *Client) Health(ctx context.Context, f HealthFilter) (api.Health, error) {
	return get[api.Health](ctx, c, "/v1/health", given("profile", f.Profile, "location", f.Location, "verdict", f.Verdict, "limit", number(f.Limit)))
}

// Probe probes a target now, from the node that answers.
func (c *Client) Probe(ctx context.Context, target string) (api.ProbeReport, error) {
	return ask[api.ProbeReport](ctx, c, call{method: http.MethodPost, path: "/v1/health/" + url.PathEscape(target) + "/probe"})
}

// Release lets a target that is down come back, at every reachable node.
func (c *Client) Release(ctx context.Context, target string) (api.Released, error) {
	return ask[api.Released](ctx, c, call{method: http.MethodPost, path: "/v1/health/" + url.PathEscape(target) + "/release"})
}

// Profiles lists profiles; limit 0 is the server's default.
func (c *Client) Profiles(ctx context.Context, limit int) (api.Profiles, error) {
	return get[api.Profiles](ctx, c, "/v1/profiles", given("limit", number(limit)))
}

// Profile shows one profile.
func (c *Client) Profile(ctx context.Context, name string) (api.Profile, error) {
	return get[api.Profile](ctx, c, "/v1/profiles/"+url.PathEscape(name), nil)
}

// Locations lists the service's locations.
func (c *Client) Locations(ctx context.Context) (api.Locations, error) {
	return get[api.Locations](ctx, c, "/v1/locations", nil)
}

// Zone shows the delegation data.
func (c *Client) Zone(ctx context.Context) (api.Zone, error) {
	return get[api.Zone](ctx, c, "/v1/zone", nil)
}

// CheckZone compares the delegation with what is served, now.
func (c *Client) CheckZone(ctx context.Context) (api.ZoneCheck, error) {
	return ask[api.ZoneCheck](ctx, c, call{method: http.MethodPost, path: "/v1/zone/check"})
}

// Events lists the events after the one with the given id ("": all); limit 0 is
// the server's default.
func (c *Client) Events(ctx context.Context, after string, limit int) (api.Events, error) {
	return get[api.Events](ctx, c, "/v1/events", given("after", after, "limit", number(limit)))
}

// Metrics returns the node's metrics in the Prometheus text format.
func (c *Client) Metrics(ctx context.Context) (string, error) {
	text, _, err := c.text(ctx, call{method: http.MethodGet, path: "/metrics", header: http.Header{"Accept": {"text/plain"}}})
	return string(text), err
}

// Audit lists entries of the node's audit log after the one numbered after; 0:
// the newest. limit 0 is the server's default.
func (c *Client) Audit(ctx context.Context, after uint64, limit int) (api.Audit, error) {
	return get[api.Audit](ctx, c, "/v1/audit", given("after", number(after), "limit", number(limit)))
}

// Backends lists the plan's backends.
func (c *Client) Backends(ctx context.Context) (api.Backends, error) {
	return get[api.Backends](ctx, c, "/v1/backends", nil)
}

// Backend shows one backend.
func (c *Client) Backend(ctx context.Context, name string) (api.Backend, error) {
	return get[api.Backend](ctx, c, "/v1/backends/"+url.PathEscape(name), nil)
}

// Notifications lists the receivers of notifications.
func (c *Client) Notifications(ctx context.Context) (api.Notifications, error) {
	return get[api.Notifications](ctx, c, "/v1/notifications", nil)
}

// TestNotification sends a test message to a receiver.
func (c *Client) TestNotification(ctx context.Context, name string) (api.NotificationTest, error) {
	return ask[api.NotificationTest](ctx, c, call{method: http.MethodPost, path: "/v1/notifications/" + url.PathEscape(name) + "/test"})
}

// Listeners lists the plan's listeners.
func (c *Client) Listeners(ctx context.Context) (api.Listeners, error) {
	return get[api.Listeners](ctx, c, "/v1/listeners", nil)
}

// Listener shows one listener.
func (c *Client) Listener(ctx context.Context, name string) (api.Listener, error) {
	return get[api.Listener](ctx, c, "/v1/listeners/"+url.PathEscape(name), nil)
}

// Breakers lists the breakers that are not closed, at every gateway.
func (c *Client) Breakers(ctx context.Context) (api.Breakers, error) {
	return get[api.Breakers](ctx, c, "/v1/breakers", nil)
}

// PatchBackend switches a backend.
func (c *Client) PatchBackend(ctx context.Context, name string, p api.BackendPatch, t api.Terms) (api.Change, error) {
	p.Reason, p.Bypass = t.Reason, t.Bypass
	return c.change(ctx, http.MethodPatch, "/v1/backends/"+url.PathEscape(name), p, t)
}

// TripBreaker opens a backend's breaker, for a time.
func (c *Client) TripBreaker(ctx context.Context, name string, o api.BreakerTrip, t api.Terms) (api.Change, error) {
	o.Reason, o.Bypass = t.Reason, t.Bypass
	return c.change(ctx, http.MethodPost, "/v1/breakers/"+url.PathEscape(name)+"/trip", o, t)
}

// ResetBreaker closes a backend's breaker.
func (c *Client) ResetBreaker(ctx context.Context, name string, o api.BreakerReset, t api.Terms) (api.Change, error) {
	o.Reason, o.Bypass = t.Reason, t.Bypass
	return c.change(ctx, http.MethodPost, "/v1/breakers/"+url.PathEscape(name)+"/reset", o, t)
}

// Autoscale shows how many units each location has.
func (c *Client) Autoscale(ctx context.Context) (api.AutoscaleList, error) {
	return get[api.AutoscaleList](ctx, c, "/v1/autoscale", nil)
}

// AutoscaleOf shows how many units a location has, by id or name.
func (c *Client) AutoscaleOf(ctx context.Context, id string) (api.Autoscale, error) {
	return get[api.Autoscale](ctx, c, "/v1/autoscale/"+url.PathEscape(id), nil)
}

// Certificates lists the certificates that the gateways present.
func (c *Client) Certificates(ctx context.Context) (api.Certificates, error) {
	return get[api.Certificates](ctx, c, "/v1/certificates", nil)
}

// Certificate shows the certificate for a host.
func (c *Client) Certificate(ctx context.Context, host string) (api.Certificate, error) {
	return get[api.Certificate](ctx, c, "/v1/certificates/"+url.PathEscape(host), nil)
}

// RenewCertificate has the certificate for a host ordered now.
func (c *Client) RenewCertificate(ctx context.Context, host string, t api.Terms) (api.Change, error) {
	return c.change(ctx, http.MethodPost, "/v1/certificates/"+url.PathEscape(host)+"/renew", api.Reason{Reason: t.Reason}, t)
}

// Scalings lists changes of the number of units, newest first, of a location or
// for "" of all; limit 0 is the server's default.
func (c *Client) Scalings(ctx context.Context, location string, limit int) (api.Scalings, error) {
	return get[api.Scalings](ctx, c, "/v1/scalings", given("location", location, "limit", number(limit)))
}

// OrderUnits gives a location a number of units, by id or name.
func (c *Client) OrderUnits(ctx context.Context, id string, units int, t api.Terms) (api.Change, error) {
	return c.change(ctx, http.MethodPut, "/v1/autoscale/"+url.PathEscape(id)+"/units", api.UnitsOrder{Units: units, Reason: t.Reason}, t)
}

// Request explains what would happen to a request. Nothing is sent.
func (c *Client) Request(ctx context.Context, q api.RequestQuery) (api.RequestResult, error) {
	return ask[api.RequestResult](ctx, c, call{method: http.MethodPost, path: "/v1/request", body: q})
}

// Simulate returns what a scenario would do to clients. Nothing changes.
func (c *Client) Simulate(ctx context.Context, s api.Scenario) (api.Forecast, error) {
	return ask[api.Forecast](ctx, c, call{method: http.MethodPost, path: "/v1/simulate", body: s})
}

// StartDrill starts a drill; the change's object is "drill/ID".
func (c *Client) StartDrill(ctx context.Context, o api.DrillOrder, t api.Terms) (api.Change, error) {
	o.Reason, o.Bypass = t.Reason, t.Bypass
	return c.change(ctx, http.MethodPost, "/v1/drills", o, t)
}

// AbortDrill ends a drill now.
func (c *Client) AbortDrill(ctx context.Context, id string, t api.Terms) (api.Change, error) {
	return c.change(ctx, http.MethodPost, "/v1/drills/"+url.PathEscape(id)+"/abort", api.Reason{Reason: t.Reason}, t)
}

// Drills lists drills, newest first; limit 0 is the server's default.
func (c *Client) Drills(ctx context.Context, limit int) (api.Drills, error) {
	return get[api.Drills](ctx, c, "/v1/drills", given("limit", number(limit)))
}

// Drill shows one drill.
func (c *Client) Drill(ctx context.Context, id string) (api.Drill, error) {
	return get[api.Drill](ctx, c, "/v1/drills/"+url.PathEscape(id), nil)
}

// DrillReport returns what a drill measured, as json, markdown or html.
func (c *Client) DrillReport(ctx context.Context, id, format string) (out api.DrillReport, err error) {
	out.Body, out.ContentType, err = c.text(ctx, call{
		method: http.MethodGet, path: "/v1/drills/" + url.PathEscape(id) + "/report", query: url.Values{"format": {format}},
		header: http.Header{"Accept": {"*/*"}},
	})
	return out, err
}

// Nodes lists the registered nodes.
func (c *Client) Nodes(ctx context.Context) (api.Nodes, error) {
	return get[api.Nodes](ctx, c, "/v1/nodes", nil)
}

// ForgetNode forgets a node for good, by id or name.
func (c *Client) ForgetNode(ctx context.Context, node string, t api.Terms) (api.Change, error) {
	return c.remove(ctx, "/v1/nodes/"+url.PathEscape(node), nil, t)
}

// Promote makes a node the writer of the plan, by id or name.
func (c *Client) Promote(ctx context.Context, node string, t api.Terms) (api.Change, error) {
	return c.change(ctx, http.MethodPost, "/v1/management/promote", api.PromoteOrder{Node: node, Reason: t.Reason, Bypass: t.Bypass}, t)
}

// Cluster shows the other nodes as the answering node sees them.
func (c *Client) Cluster(ctx context.Context) (api.Cluster, error) {
	return get[api.Cluster](ctx, c, "/v1/cluster", nil)
}

// ChangeKeys changes the gossip keys of all nodes.
func (c *Client) ChangeKeys(ctx context.Context, o api.KeyOrder, t api.Terms) (api.Change, error) {
	o.Reason = t.Reason
	return c.change(ctx, http.MethodPost, "/v1/cluster/keys", o, t)
}

// Secrets lists secrets without values.
func (c *Client) Secrets(ctx context.Context) (api.Secrets, error) {
	return get[api.Secrets](ctx, c, "/v1/secrets", nil)
}

// SetSecret sets a secret.
func (c *Client) SetSecret(ctx context.Context, name string, value []byte, t api.Terms) (api.Change, error) {
	return c.change(ctx, http.MethodPut, "/v1/secrets/"+url.PathEscape(name), api.SecretValue{Value: value, Reason: t.Reason}, t)
}

// RotateSecret gives a secret a new random value.
func (c *Client) RotateSecret(ctx context.Context, name string, t api.Terms) (api.Change, error) {
	return c.change(ctx, http.MethodPost, "/v1/secrets/"+url.PathEscape(name)+"/rotate", api.Reason{Reason: t.Reason}, t)
}

// DeleteSecret deletes a secret.
func (c *Client) DeleteSecret(ctx context.Context, name string, t api.Terms) (api.Change, error) {
	return c.remove(ctx, "/v1/secrets/"+url.PathEscape(name), nil, t)
}

// Tokens lists bearer tokens.
func (c *Client) Tokens(ctx context.Context) (api.Tokens, error) {
	return get[api.Tokens](ctx, c, "/v1/tokens", nil)
}

// AddToken makes a bearer token; its text is only in the answer.
func (c *Client) AddToken(ctx context.Context, o api.TokenOrder, t api.Terms) (api.NewToken, error) {
	o.Reason = t.Reason
	return order[api.NewToken](ctx, c, call{method: http.MethodPost, path: "/v1/tokens", body: o}, t)
}

// Records lists the TXT records that live for a while.
func (c *Client) Records(ctx context.Context) (api.TextRecords, error) {
	return get[api.TextRecords](ctx, c, "/v1/records", nil)
}

// SetRecord sets a TXT record for a while.
func (c *Client) SetRecord(ctx context.Context, name string, o api.RecordOrder, t api.Terms) (api.Change, error) {
	o.Reason = t.Reason
	return c.change(ctx, http.MethodPut, "/v1/records/"+url.PathEscape(name), o, t)
}

// DeleteRecord deletes a TXT record; without a text, all at the name.
func (c *Client) DeleteRecord(ctx context.Context, name, text string, t api.Terms) (api.Change, error) {
	return c.remove(ctx, "/v1/records/"+url.PathEscape(name), given("text", text), t)
}

// DeleteToken deletes a bearer token.
func (c *Client) DeleteToken(ctx context.Context, name string, t api.Terms) (api.Change, error) {
	return c.remove(ctx, "/v1/tokens/"+url.PathEscape(name), nil, t)
}

// Plan shows the plan, which node writes it, and which plan each node serves.
func (c *Client) Plan(ctx context.Context) (api.PlanState, error) {
	return get[api.PlanState](ctx, c, "/v1/plan", nil)
}

// PlanDocument returns document and files of a plan; "" is the one in service.
func (c *Client) PlanDocument(ctx context.Context, version string) (api.Bundle, error) {
	return get[api.Bundle](ctx, c, "/v1/plan/document", given("version", version))
}

// PlanHistory lists plans, newest first; limit 0 is the server's default.
func (c *Client) PlanHistory(ctx context.Context, limit int) (api.PlanHistory, error) {
	return get[api.PlanHistory](ctx, c, "/v1/plan/history", given("limit", number(limit)))
}

// PlanDiff compares the answers of two plans; "" for from is the one before to,
// "" for to the one in service.
func (c *Client) PlanDiff(ctx context.Context, from, to string) (api.PlanDiff, error) {
	return get[api.PlanDiff](ctx, c, "/v1/plan/diff", given("from", from, "to", to))
}

// CheckPlan compiles a plan at every reachable node. Nothing changes.
func (c *Client) CheckPlan(ctx context.Context, b api.Bundle) (api.PlanCheck, error) {
	return ask[api.PlanCheck](ctx, c, call{method: http.MethodPost, path: "/v1/plan/check", body: b})
}

// PutPlan replaces the plan. version is the one it was made from, as
// PlanVersion.Text; "" replaces any.
func (c *Client) PutPlan(ctx context.Context, b api.Bundle, version string, t api.Terms) (api.Change, error) {
	what := call{method: http.MethodPut, path: "/v1/plan", body: api.PlanOrder{Plan: b, Reason: t.Reason, Bypass: t.Bypass}}
	if version != "" {
		what.header = http.Header{"If-Match": {`"` + version + `"`}}
	}
	return order[api.Change](ctx, c, what, t)
}

// RollbackPlan makes an older plan the newest.
func (c *Client) RollbackPlan(ctx context.Context, to string, t api.Terms) (api.Change, error) {
	return c.change(ctx, http.MethodPost, "/v1/plan/rollback", api.RollbackOrder{To: to, Reason: t.Reason, Bypass: t.Bypass}, t)
}

// DismissPlan stops nodes from reporting a superseded plan.
func (c *Client) DismissPlan(ctx context.Context, version string, t api.Terms) (api.Change, error) {
	return c.change(ctx, http.MethodPost, "/v1/plan/dismiss", api.DismissRequest{Version: version, Reason: t.Reason}, t)
}

// AddLocation adds a location to the plan.
func (c *Client) AddLocation(ctx context.Context, o api.LocationOrder, t api.Terms) (api.Change, error) {
	o.Reason = t.Reason
	return c.change(ctx, http.MethodPost, "/v1/locations", o, t)
}

// RemoveLocation takes a location out of the plan; now does not wait until no
// more clients arrive.
func (c *Client) RemoveLocation(ctx context.Context, id string, now bool, t api.Terms) (api.Change, error) {
	query := given()
	if now {
		query.Set("now", "true")
	}
	return c.remove(ctx, "/v1/locations/"+url.PathEscape(id), query, t)
}

// ScaleLocation sets how many nodes a location should have.
func (c *Client) ScaleLocation(ctx context.Context, id string, capacity int, t api.Terms) (api.Change, error) {
	return c.change(ctx, http.MethodPut, "/v1/locations/"+url.PathEscape(id)+"/sku", api.Sku{Capacity: capacity, Reason: t.Reason}, t)
}

// Location shows one location, by id or name.
func (c *Client) Location(ctx context.Context, id string) (api.Location, error) {
	return get[api.Location](ctx, c, "/v1/locations/"+url.PathEscape(id), nil)
}

// PatchLocation switches a location.
func (c *Client) PatchLocation(ctx context.Context, id string, p api.LocationPatch, t api.Terms) (api.Change, error) {
	p.Reason, p.Bypass = t.Reason, t.Bypass
	return c.change(ctx, http.MethodPatch, "/v1/locations/"+url.PathEscape(id), p, t)
}

// PatchProfile switches a profile.
func (c *Client) PatchProfile(ctx context.Context, name string, p api.ProfilePatch, t api.Terms) (api.Change, error) {
	p.Reason, p.Bypass = t.Reason, t.Bypass
	return c.change(ctx, http.MethodPatch, "/v1/profiles/"+url.PathEscape(name), p, t)
}

// PatchEndpoint switches an endpoint of a profile.
func (c *Client) PatchEndpoint(ctx context.Context, profile, endpoint string, p api.EndpointPatch, t api.Terms) (api.Change, error) {
	p.Reason, p.Bypass = t.Reason, t.Bypass
	return c.change(ctx, http.MethodPatch, "/v1/profiles/"+url.PathEscape(profile)+"/endpoints/"+url.PathEscape(endpoint), p, t)
}

// PatchTarget forces the verdict of a target, or returns it to the probes.
func (c *Client) PatchTarget(ctx context.Context, target string, p api.TargetPatch, t api.Terms) (api.Change, error) {
	p.Reason, p.Bypass = t.Reason, t.Bypass
	return c.change(ctx, http.MethodPatch, "/v1/targets/"+url.PathEscape(target), p, t)
}

// ReadFreeze shows whether verdicts are frozen.
func (c *Client) ReadFreeze(ctx context.Context) (api.Freeze, error) {
	return get[api.Freeze](ctx, c, "/v1/freeze", nil)
}

// Freeze freezes verdicts for a time: they change no answer.
func (c *Client) Freeze(ctx context.Context, o api.FreezeOrder, t api.Terms) (api.Change, error) {
	o.Reason = t.Reason
	return c.change(ctx, http.MethodPost, "/v1/freeze", o, t)
}

// Thaw ends a freeze.
func (c *Client) Thaw(ctx context.Context, t api.Terms) (api.Change, error) {
	return c.remove(ctx, "/v1/freeze", nil, t)
}

// Changes lists changes, newest first; limit 0 is the server's default.
func (c *Client) Changes(ctx context.Context, limit int) (api.Changes, error) {
	return get[api.Changes](ctx, c, "/v1/changes", given("limit", number(limit)))
}

// Change returns one change, after waiting for as long as the terms demand.
func (c *Client) Change(ctx context.Context, id string, t api.Terms) (api.Change, error) {
	return ask[api.Change](ctx, c, call{
		method: http.MethodGet, path: "/v1/changes/" + url.PathEscape(id), query: waiting(t), wait: t.Timeout,
		accept: func(status int) bool { return status == http.StatusAccepted },
	})
}

// Matrix shows every observer's result for every target, or for those with one
// conclusion; limit 0 is the server's default.
func (c *Client) Matrix(ctx context.Context, conclusion string, limit int) (api.Matrix, error) {
	return get[api.Matrix](ctx, c, "/v1/health/matrix", given("conclusion", conclusion, "limit", number(limit)))
}

// maxLine is the most bytes of one line of a stream.
const maxLine = 1 << 20

// Stream calls handle with each event after the one with the given id ("":
// all), then with each as it happens, until the context ends, the connection
// breaks or handle returns an error. An event of kind api.EventLost means that
// some in between are lost. The error is never nil: io.EOF when the server
// ended the stream, as it does when it shuts down. To continue, call it again
// with the last event's ID.
func (c *Client) Stream(ctx context.Context, after string, handle func(api.Event) error) error {
	header := http.Header{"Accept": {"text/event-stream"}}
	if after != "" {
		header["Last-Event-Id"] = []string{after}
	}
	resp, err := c.do(ctx, call{method: http.MethodGet, path: "/v1/events", header: header})
	if err != nil {
		return err
	}
	defer func() { _ = resp.Body.Close() }() // read only
	lines := bufio.NewScanner(resp.Body)
	lines.Buffer(make([]byte, 4096), maxLine)
	for lines.Scan() {
		data, ok := strings.CutPrefix(lines.Text(), "data: ")
		if !ok {
			continue // the data has id and event too
		}
		var e api.Event
		if err := json.Unmarshal([]byte(data), &e); err != nil {
			return fmt.Errorf("reading event: %w", err)
		}
		if err := handle(e); err != nil {
			return err
		}
	}
	if err := lines.Err(); err != nil {
		return fmt.Errorf("reading event stream: %w", err)
	}
	return io.EOF
}
