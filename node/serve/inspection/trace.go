package inspection

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/configs/nodefile"
	"meridian/gateway"
	"meridian/gateway/backend/breaker"
	"meridian/gateway/disposition"
	"meridian/gateway/headers"
	"meridian/gateway/pipeline"
	"meridian/gateway/policy"
	"meridian/gateway/record"
	"meridian/node/base/members/rpc"
	"meridian/node/serve/relay"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

const (
	// callRequest is the RPC method that traces a request at a gateway without sending it.
	callRequest rpc.Method[traceRequest, api.RequestResult] = "request"
	// explainID is the request ID of a traced request.
	explainID = "explain"
	// traceTimeout is how long other gateways may take to trace a request.
	traceTimeout = 3 * time.Second
)

// traceRequest is the body of callRequest.
type traceRequest struct {
	Query   api.RequestQuery `json:"query"`
	Relayed bool             `json:"relayed,omitempty"` // the request was relayed, so it is served even if the location is disabled
	Via     string           `json:"via,omitempty"`     // the location that relayed it
}

// Request traces a request through a location's gateway without sending it.
func (in *Inspector) Request(ctx context.Context, q api.RequestQuery) (api.RequestResult, error) {
	l, err := in.opts.Serving()
	if err != nil {
		return api.RequestResult{}, err
	}
	here := in.opts.Location
	q.Location = cmp.Or(q.Location, string(here))
	if q.Location == string(here) && in.opts.APIs.Pipeline() != nil {
		return in.trace(ctx, traceRequest{Query: q})
	}
	if !l.Declares(routing.LocationName(q.Location)) {
		return api.RequestResult{}, l.NoLocation(q.Location)
	}
	var nodes []string
	for _, r := range in.opts.Peers.Others() {
		if string(r.Place) == q.Location && r.Has(intent.RoleGateway) {
			nodes = append(nodes, r.Name)
		}
	}
	return in.traceRemotely(ctx, nodes, traceRequest{Query: q})
}

// traceRemotely tries the nodes in order and returns the first trace that succeeds. It
// skips nodes that are known to be gone, because calling one could use up the timeout.
func (in *Inspector) traceRemotely(ctx context.Context, nodes []string, o traceRequest) (out api.RequestResult, err error) {
	ctx, cancel := context.WithTimeout(ctx, traceTimeout)
	defer cancel()
	why := "none of its nodes runs a gateway; add a gateway section to the node file of one of them"
	gossip := in.opts.Peers.Gossip()
	for _, name := range nodes {
		id, ok := in.opts.Router.NodeID(name)
		if !ok {
			continue
		}
		if state := gossip[id].State; state == cluster.Dead || state == cluster.Left {
			why = "node " + name + " is unreachable"
			continue
		}
		if out, err = callRequest.Call(ctx, in.opts.Peers.Call, id, o); err == nil {
			return out, nil
		}
		why = name + ": " + err.Error()
	}
	return out, api.Errorf(api.Unavailable, "cannot trace the request in location %s: %s", o.Query.Location, why)
}

// serveTrace handles callRequest.
func (in *Inspector) serveTrace(ctx context.Context, _ cluster.NodeID, o traceRequest) (api.RequestResult, error) {
	if _, err := in.opts.Serving(); err != nil || in.opts.APIs.Pipeline() == nil {
		return api.RequestResult{}, fmt.Errorf("node %s does not serve requests, because it has no gateway or no active plan", in.opts.Node)
	}
	return in.trace(ctx, o)
}

// trace describes how this gateway would handle a request.
func (in *Inspector) trace(ctx context.Context, o traceRequest) (api.RequestResult, error) {
	r, a, err := requestOf(ctx, &o.Query, in.opts.Config)
	if err != nil {
		return api.RequestResult{}, api.Errorf(api.Invalid, "%v", err)
	}
	policy.Arrive(r, a.Client, a.ID)
	out := api.RequestResult{
		Node: in.opts.Node, Location: string(in.opts.Location), Method: r.Method, URL: in.opts.APIs.Pipeline().MaskKeys(o.Query.URL),
		Forwards: api.List[api.Forward]{},
	}
	host := headers.HostOf(r.Host)
	route, limits := in.opts.Router.Arrive(host, a.Client), in.opts.Router.Restrict(host, a.Client, o.Via)
	if o.Relayed {
		route = in.opts.Edge.Gateway().RouteRelayed()
	}
	route = in.opts.Edge.Gateway().WithActivity(route, in.opts.Edge.Gateway().ActivityHost(r, host))
	out.Residency = relay.DescribeBoundary(limits)
	r = r.WithContext(record.With(ctx, &record.Record{Restriction: limits, Steering: in.steeringOf(host, a.Client)}))
	switch {
	case in.opts.Edge.Gateway().ServesBeacon(r.URL.Path):
		out.Text = "served by the gateway itself, because geo.beacon is enabled"
		return out, nil
	case !o.Relayed && in.opts.Edge.Gateway().Redirects(r, a.Scheme):
		out.Status, out.Text = http.StatusPermanentRedirect, "redirected to HTTPS, because gateway.redirectToHttps is enabled"
		return out, nil
	case route.Action == disposition.Refuse, route.Action == disposition.Hold:
		return in.traceRefusal(out, host, route), nil
	}
	e := in.opts.APIs.Pipeline().Explain(r.Context(), in.opts.Edge.Gateway().AsOrdinary(r), a)
	switch why, peers := in.relayOf(r, a.Client, route, &e); {
	case len(peers) > 0:
		return in.traceRelay(ctx, o, in.sentence(why, host), peers)
	case route.Action == disposition.Relay:
		return in.traceRefusal(out, host, route), nil
	}
	if !o.Relayed && in.opts.ExplainSteering != nil {
		out.Steering = in.opts.ExplainSteering(host)
	}
	return explainedRequest(out, &e, o.Query.Explain), nil
}

// traceRefusal completes the trace of a request that this gateway can neither serve nor relay.
func (in *Inspector) traceRefusal(out api.RequestResult, host string, route gateway.Route) api.RequestResult {
	reason := route.Refusal()
	result := ", so the request is refused"
	if route.Action == disposition.Hold {
		result = ", so the request is held, and refused if that takes too long"
	}
	out.Relay = &api.RequestRelay{Why: in.sentence(route.Reason, host) + result}
	out.Status, out.Reason, out.Text = reason.Status(), string(reason), "refused: "+string(reason)
	return out
}

// relayOf returns the gateways that a request would be relayed to, if any, and why. It leaves out
// steering, which moves only a share of the requests.
func (in *Inspector) relayOf(
	r *http.Request, client netip.Addr, route gateway.Route, e *pipeline.Explanation,
) (disposition.Reason, []gateway.Peer) {
	host := headers.HostOf(r.Host)
	if route.Action != disposition.Serve {
		peers := in.opts.Edge.Alternatives(host, client, route.Reason, in.opts.APIs.Pipeline().CanServe(r))
		if peers = route.WithNodes(peers); len(peers) > 0 || route.Action == disposition.Relay {
			return route.Reason, peers
		}
	}
	d := route.Then(gateway.BackendFact(e.FailoverOptional).If(e.Failover != nil))
	if d.Action != disposition.PreferRelay {
		return d.Reason, nil
	}
	return d.Reason, in.opts.Edge.Alternatives(host, client, d.Reason, e.Failover)
}

// traceRelay describes how the location of the first peer would handle a request that is relayed
// to it.
func (in *Inspector) traceRelay(ctx context.Context, o traceRequest, why string, peers []gateway.Peer) (api.RequestResult, error) {
	from, to := string(in.opts.Location), string(peers[0].Location)
	var nodes []string
	for _, p := range peers {
		if p.Location == peers[0].Location {
			nodes = append(nodes, p.Node)
		}
	}
	o.Query.Location, o.Relayed, o.Via = to, true, from
	out, err := in.traceRemotely(ctx, nodes, o)
	if err != nil {
		return out, err
	}
	out.Location, out.Relay = from, &api.RequestRelay{To: to, Node: out.Node, Why: why}
	return out, nil
}

// sentence explains a reason for a request to this gateway.
func (in *Inspector) sentence(why disposition.Reason, host string) string {
	return why.Sentence(in.opts.Node, string(in.opts.Location), in.movedProfile(host))
}

// movedProfile names the profile of a host, if this location is out of service only for that one.
func (in *Inspector) movedProfile(host string) string {
	l, err := in.opts.Serving()
	if err != nil || l.Assess(in.opts.Location).OutOfService() {
		return ""
	}
	if id, ok := l.ProfileOf(host); ok && l.AssessFor(id, in.opts.Location).Moved != nil {
		return string(l.Service.Plan.Profiles[id].Name)
	}
	return ""
}

// requestOf builds the HTTP request that a query describes, in the form in which it
// would arrive at a gateway.
func requestOf(ctx context.Context, q *api.RequestQuery, g *nodefile.Gateway) (*http.Request, pipeline.Arrival, error) {
	u, err := url.Parse(q.URL)
	if err != nil {
		return nil, pipeline.Arrival{}, fmt.Errorf("url %.200q is not valid: %w", q.URL, err)
	}
	client := netip.AddrFrom4([4]byte{127, 0, 0, 1})
	if q.Client != "" {
		if client, err = netip.ParseAddr(q.Client); err != nil {
			return nil, pipeline.Arrival{}, fmt.Errorf("client %.64q is not an IP address: %w", q.Client, err)
		}
	}
	r, err := http.NewRequestWithContext(ctx, cmp.Or(q.Method, http.MethodGet), q.URL, strings.NewReader(q.Body))
	if err != nil {
		return nil, pipeline.Arrival{}, fmt.Errorf("cannot build a request for url %.200q: %w", q.URL, err)
	}
	for _, h := range q.Headers {
		policy.AddField(r, h.Name, h.Value)
	}
	r.URL.Scheme, r.URL.User = u.Scheme, nil
	a := pipeline.Arrival{ID: explainID}
	a.Client, a.Scheme = headers.SetForwarded(r, client.Unmap().WithZone(""), g.TrustedProxies, g.TrustedProxyHeaders)
	return r, a, nil
}

// explainedRequest adds the pipeline's explanation to the result.
func explainedRequest(out api.RequestResult, e *pipeline.Explanation, full bool) api.RequestResult {
	out.Generation, out.API, out.APIPath, out.Operation, out.Template = e.Version, e.API, e.Path, e.Operation, e.Template
	out.Subscription, out.Product = e.Subscription, e.Product
	out.Plain, out.Status, out.Reason = e.Plain, e.Status, e.Reason
	for name, value := range e.Params {
		out.Params = append(out.Params, api.Header{Name: name, Value: value})
	}
	slices.SortFunc(out.Params, func(a, b api.Header) int { return strings.Compare(a.Name, b.Name) })
	for i := range e.Forwards {
		out.Forwards = append(out.Forwards, showForward(&e.Forwards[i], full))
	}
	if full {
		for i := range e.Policies {
			out.Policies = append(out.Policies, showStep(&e.Policies[i]))
		}
	}
	out.Text = outcomeText(e)
	return out
}

// outcomeText describes the outcome in a sentence.
func outcomeText(e *pipeline.Explanation) string {
	switch {
	case e.Reason != "":
		return fmt.Sprintf("the gateway responds with %d (%s): %s", e.Status, e.Reason, e.Message)
	case e.Location != "" && e.Status/100 == 3:
		return fmt.Sprintf("redirected to %s with status %d", e.Location, e.Status)
	case e.Key != "":
		return fmt.Sprintf("the key %s responds with %d: %s", e.Key, e.Status, e.KeyMessage)
	case e.Status != 0:
		return fmt.Sprintf("a policy responds with %d", e.Status)
	case len(e.Forwards) == 0:
		return "the request is not sent to any backend"
	}
	f := &e.Forwards[len(e.Forwards)-1]
	return fmt.Sprintf("sent to %s (%s) as %s %s", cmp.Or(f.Chosen, f.Target), f.Addr, f.Method, forwardURL(f))
}

// forwardURL is the URL that a request would be forwarded to.
func forwardURL(f *pipeline.Forwarding) string {
	to, err := url.Parse(f.URL)
	if err != nil || f.URL == "" {
		return f.Path
	}
	out := strings.TrimSuffix(to.Scheme+"://"+to.Host+to.EscapedPath(), "/") + f.EscapedPath()
	if f.Query != "" {
		out += "?" + f.Query
	}
	return out
}

func showForward(f *pipeline.Forwarding, full bool) api.Forward {
	out := api.Forward{
		Method: f.Method, URL: forwardURL(f), Host: f.Host, Target: f.Target, Pool: f.Pool, Chosen: f.Chosen, Basis: f.Basis,
		RetryAfter: f.Retry.Seconds(),
	}
	if out.Target == snapshot.NodeFileBackend {
		out.Target, out.Chosen = "gateway.backend", "gateway.backend"
	}
	if f.Addr.IsValid() {
		out.Address = f.Addr.String()
	}
	for i := range f.Members {
		m := &f.Members[i]
		if !full && m.Why != "chosen" {
			continue
		}
		shown := api.RequestMember{Backend: m.Backend, Priority: m.Priority, Weight: m.Weight, Rank: m.Rank, Why: m.Why, Breaker: showBreaker(&m.Status.Breaker)}
		shown.Recent, shown.Outlier = new(api.AttemptCounts(m.Status.Recent)), m.Outlier
		for _, a := range m.Status.Addresses {
			if full && a.Pod != "" {
				shown.Pods = append(shown.Pods, api.Pod{Name: a.Pod, Address: a.Addr.String()})
			}
		}
		if m.Wait != breaker.Never {
			shown.RetryAfter = m.Wait.Seconds()
		}
		out.Members = append(out.Members, shown)
	}
	return out
}

func showStep(t *policy.TraceEntry) api.PolicyStep {
	out := api.PolicyStep{
		Section: t.Section, Scope: t.Scope, Element: t.Element, Path: t.Path, File: t.File, Line: t.Line, Column: t.Column,
		Depth: t.Depth, Text: t.Message,
	}
	for _, v := range t.Values {
		out.Values = append(out.Values, api.Header(v))
	}
	return out
}
