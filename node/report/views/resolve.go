package views

import (
	"context"
	"encoding/json"
	"math/rand/v2"
	"net/netip"
	"slices"

	"meridian/admin/api"
	"meridian/dnsserver"
	"meridian/node/state/answer"
	"meridian/node/state/snapshot"
	"meridian/routing"
	"meridian/routing/geo"
)

// Resolve answers a query as the DNS server would.
func (vw *Views) Resolve(_ context.Context, q api.ResolveRequest) (api.ResolveResult, error) {
	l, err := vw.o.Snapshots.Serving()
	if err != nil {
		return api.ResolveResult{}, err
	}
	question, err := answer.Question(l.Service, q)
	if err != nil {
		return api.ResolveResult{}, err
	}
	question.Draw = rand.Uint64()
	reply, err := l.View.Ask(question)
	if err != nil {
		return api.ResolveResult{}, err
	}
	out, trace := answer.Describe(l, question, reply)
	if trace == nil || !q.Explain {
		return out, nil
	}
	if q.Client.IsValid() {
		if !q.Resolver.IsValid() {
			question.Resolver = q.Client.Addr().Unmap()
		}
		out.WithoutSubnet = withoutSubnet(l, question, &out)
	}
	return vw.explain(l, out, &reply.Query, trace)
}

// withoutSubnet repeats a question without its client subnet, and returns the answer if it differs. The
// question keeps its random number, so that rotation makes no difference.
func withoutSubnet(l *snapshot.Live, q dnsserver.Question, with *api.ResolveResult) *api.ResolverAnswer {
	q.Client = netip.Prefix{}
	reply, err := l.View.Ask(q)
	if err != nil {
		return nil
	}
	out, _ := answer.Describe(l, q, reply)
	if slices.EqualFunc(out.Answers, with.Answers, func(a, b api.Record) bool { return a.Data == b.Data }) {
		return nil
	}
	return &api.ResolverAnswer{Resolver: out.Resolver, Rcode: out.Rcode, Answers: out.Answers}
}

// explain adds the trace of a decision.
func (vw *Views) explain(l *snapshot.Live, out api.ResolveResult, q *routing.Query, trace *routing.Trace) (api.ResolveResult, error) {
	vw.o.NoteSteering(l, trace)
	liveView{l}.noteOutageDrills(q.Profile, trace)
	liveView{l}.noteMoves(q.Profile, trace)
	liveView{l}.noteActiveLocation(q.Profile, trace)
	if len(trace.Steps) > 0 {
		trace.Steps[0].Notes = append(trace.Steps[0].Notes, vw.o.Steering.Explain(l, q.Profile)...)
	}
	var err error
	out.TraceText = trace.String()
	if out.Latency = explainLatency(l, l.Snapshot.Position(q), trace); out.Latency != nil {
		out.TraceText += latencyText(out.Latency)
	}
	out.Trace, err = json.Marshal(trace)
	return out, err
}

// Geo returns the location of a client address.
func (vw *Views) Geo(_ context.Context, a netip.Addr) (api.GeoResult, error) {
	l, err := vw.o.Snapshots.Serving()
	if err != nil {
		return api.GeoResult{}, err
	}
	a = a.Unmap().WithZone("")
	t := l.Structure.Clients()
	block := t.Find(a)
	info := t.Info(t.Class(block))
	known := l.Geo.Describe(a)
	out := api.GeoResult{
		Address: a.String(), Block: t.Prefix(block).String(), Code: string(info.Geo), Source: known.GeoSource,
	}
	if inner := geo.Unwrap(a); inner != a {
		out.Unwrapped = inner.String()
	}
	for c := info.Geo; c != ""; c = c.Parent() {
		out.Codes = append(out.Codes, string(c))
	}
	for _, id := range info.Rank {
		out.Ranking = append(out.Ranking, string(l.Structure.Plan().Locations[id].Name))
	}
	return out, nil
}
