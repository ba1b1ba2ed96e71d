package replay

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/dnsserver"
	"meridian/internal/storage/segmentlog"
	"meridian/node/base/history"
	"meridian/node/base/members"
	"meridian/node/base/planhead"
	"meridian/node/state/answer"
	"meridian/node/state/snapshot"
)

const (
	// formerNodeTime is how long after its last record a node that has left the cluster is still listed.
	formerNodeTime = time.Hour
	// maxClockSkew is how far the caller's clock may be ahead.
	maxClockSkew = 5 * time.Second
)

// Options are the parameters of New. All are required.
type Options struct {
	Node     string
	Release  string
	Members  members.View
	Compiler *snapshot.Compiler
	Serving  func() (*snapshot.Live, error)
	Refresh  func(ctx context.Context, name history.Stream, since, until time.Time) (log *segmentlog.Log, complete bool)
	Bundle   func(context.Context, intent.PlanVersion) (*configs.Bundle, error)
	Events   func(context.Context, api.EventQuery) (api.Events, error)
}

// Replayer answers queries about the past, one at a time. It is safe for concurrent use.
type Replayer struct {
	opts Options

	busy      chan struct{} // a lock for the fields below
	cache     []*compiled
	lastQuery time.Time
}

// New returns a Replayer.
func New(o Options) *Replayer { return &Replayer{opts: o, busy: make(chan struct{}, 1)} }

// query is a request in progress.
type query struct {
	api.ResolveRequest
	active   *snapshot.Generation
	log      *segmentlog.Log
	complete bool // log has the records of all reachable nodes
}

// nameServer is a node that may have answered at the time of a query.
type nameServer struct {
	segments []segmentlog.Segment
	upToDate bool // it is running, and all its records are here
}

// group holds the answers of name servers that agree.
type group struct {
	api.ResolveGroup
	likeliest api.ResolveResult
	causes    []cause
}

// Resolve returns the answers that the name servers gave at request.At. It returns api.NotFound if
// none of them is known.
func (r *Replayer) Resolve(ctx context.Context, request api.ResolveRequest) (out api.ResolveResult, err error) {
	if time.Until(request.At) > maxClockSkew {
		return out, api.Errorf(api.Invalid, "at: %s is in the future; it is now %s", formatTime(request.At), formatTime(time.Now()))
	}
	l, err := r.opts.Serving()
	if err != nil {
		return out, err
	}
	question, err := answer.Question(l.Service, request)
	if err != nil {
		return out, err
	}
	q := &query{ResolveRequest: request, active: l.Generation}
	groups, err := history.Detach(ctx, r.busy, func() ([]*group, error) { return r.replayAll(ctx, q) })
	switch {
	case err != nil:
		return out, err
	case len(groups) == 0 || len(groups[0].Possible) == 0:
		return out, noAnswerError(q.At, groups)
	case groups[0].Status == api.ServerRefusing:
		out, _ = answer.Describe(&snapshot.Live{}, question, dnsserver.Reply{Rcode: "REFUSED"})
	default:
		out = groups[0].likeliest
	}
	out.At, out.Notes = api.Instant(q.At), r.findCauses(ctx, q.At, groups)
	if !q.complete {
		out.Notes = append(out.Notes, "this node may not have copied all records of that time from the other nodes")
	}
	for _, g := range groups {
		g.Trace, g.TraceText = g.likeliest.Trace, g.likeliest.TraceText
		out.Groups = append(out.Groups, g.ResolveGroup)
	}
	return out, nil
}

// nameServers returns the registered name servers, and those that ran around the time of a query.
func (r *Replayer) nameServers(q *query) map[string]*nameServer {
	servers := map[string]*nameServer{}
	for _, s := range q.log.Segments(q.At.Add(-formerNodeTime), q.At) {
		servers[s.Author] = &nameServer{}
	}
	reachable := map[string]bool{r.opts.Node: true}
	for _, n := range r.opts.Members.Reachable() {
		reachable[n.Name] = q.complete
	}
	for _, n := range r.opts.Members.Registered() {
		if n.Has(intent.RoleDNS) {
			servers[n.Name] = &nameServer{upToDate: reachable[n.Name]}
		}
	}
	for _, s := range q.log.Segments(time.Time{}, time.Time{}) {
		if server := servers[s.Author]; server != nil {
			server.segments = append(server.segments, s)
		}
	}
	return servers
}

// replayAll returns the groups in the order of api.ResolveResult.Groups. The caller holds r.busy.
func (r *Replayer) replayAll(ctx context.Context, q *query) (groups []*group, _ error) {
	defer func() {
		r.cache, r.lastQuery = slices.DeleteFunc(r.cache, (*compiled).incomplete), time.Now()
	}()
	q.log, q.complete = r.opts.Refresh(ctx, history.Routing, q.At.Add(-formerNodeTime), q.At.Add(maxSilence))
	servers := r.nameServers(q)
	for _, name := range slices.Sorted(maps.Keys(servers)) {
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		g := &group{}
		if err := r.replay(ctx, q, servers[name], g); err != nil {
			g = &group{Status: api.ServerUnknown, Plan: g.Plan, Notes: []string{err.Error()}}
		}
		i := slices.IndexFunc(groups, g.agrees)
		if i < 0 {
			i, groups = len(groups), append(groups, g)
		}
		groups[i].Nodes = append(groups[i].Nodes, name)
	}
	order := []string{api.ServerAnswering, api.ServerRefusing, api.ServerUnknown, api.ServerStopped}
	slices.SortStableFunc(groups, func(a, b *group) int {
		return cmp.Or(slices.Index(order, a.Status)-slices.Index(order, b.Status), len(a.Notes)-len(b.Notes), len(b.Nodes)-len(a.Nodes))
	})
	return groups, nil
}

func (g *group) agrees(other *group) bool {
	a, b := g.ResolveGroup, other.ResolveGroup
	a.Nodes, b.Nodes = nil, nil
	return reflect.DeepEqual(a, b)
}

// replay fills in the answers of one name server. An error says why they are not known.
func (r *Replayer) replay(ctx context.Context, q *query, server *nameServer, g *group) error {
	in, err := readInputs(q.log, server.segments, q.At)
	switch {
	case err != nil:
		return err
	case in.server.Status == statusStopped:
		g.Status, g.Notes = api.ServerStopped, []string{"it was shut down at " + formatTime(in.recorded)}
		return nil
	case !in.restarted.IsZero():
		g.Notes = append(g.Notes, fmt.Sprintf("it crashed or lost records between %s and its restart at %s, so it may not have been running",
			formatTime(in.recorded), formatTime(in.restarted)))
	case !in.confirmed && !(in.newest && server.upToDate):
		g.Notes = append(g.Notes, fmt.Sprintf("its records break off at %s, so it may have stopped or changed its answers after that", formatTime(in.recorded)))
	}
	if in.server.Status == statusRefusing {
		g.Status, g.Possible = api.ServerRefusing, []api.PossibleAnswer{{Probability: 1, Rcode: "REFUSED"}}
		return nil
	}
	g.Status, g.Plan, g.Isolated = api.ServerAnswering, new(planhead.ShowVersion(in.plan.version())), in.server.Isolated
	c := r.compile(ctx, q, in)
	l, err := c.publish(in)
	if err != nil {
		return err
	}
	err = g.ask(c, l, q.ResolveRequest)
	g.noteIf(g.Profile != "" && in.plan.Release != r.opts.Release,
		fmt.Sprintf("it ran release %.64q, but this is the routing code of %q", in.plan.Release, r.opts.Release))
	return err
}

func noAnswerError(at time.Time, groups []*group) error {
	lines := []string{"no answer of any name server is known for " + formatTime(at)}
	for _, g := range groups {
		lines = append(lines, strings.Join(g.Nodes, ", ")+": "+strings.Join(g.Notes, "; "))
	}
	return api.Errorf(api.NotFound, "%s", strings.Join(lines, ". "))
}
