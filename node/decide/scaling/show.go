package scaling

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strconv"
	"sync"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/configs"
	"meridian/internal/autoscale"
	"meridian/node/base/members/rpc"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// Autoscale returns the number of units of a location and the reason for it. If
// location is empty, it returns all locations in plan order. It fetches the latest rule
// evaluation from each acting node.
func (s *Scaler) Autoscale(ctx context.Context, location string) ([]api.Autoscale, error) {
	all, err := s.overviewOf(location)
	if err != nil {
		return nil, err
	}
	r := s.roster(time.Now())
	var asking sync.WaitGroup
	for i := range all {
		if n, known := r.acting(routing.LocationName(all[i].Location)); known && all[i].Setting != "" {
			asking.Go(func() { all[i].Evaluation = s.evaluationAt(ctx, n.ID, 0) })
		}
	}
	asking.Wait()
	return all, nil
}

// Scalings returns the scaling history of a location, or of all locations if location
// is empty. It does not contact other nodes.
func (s *Scaler) Scalings(location string) (out []api.Scaling, err error) {
	all, err := s.overviewOf(location)
	for i := range all {
		out = append(out, all[i].History...)
	}
	return out, err
}

// overviewOf returns the Overview of one location, or of all locations if location is
// empty.
func (s *Scaler) overviewOf(location string) ([]api.Autoscale, error) {
	l, err := s.opts.Snapshots.Serving()
	if err != nil {
		return nil, err
	}
	if location != "" && !l.Declares(routing.LocationName(location)) {
		return nil, l.NoLocation(location)
	}
	return slices.DeleteFunc(s.Overview(l), func(a api.Autoscale) bool { return location != "" && a.Location != location }), nil
}

// Overview returns the scaling state of all locations in plan order, without contacting
// other nodes.
func (s *Scaler) Overview(l *snapshot.Live) []api.Autoscale {
	r := s.roster(time.Now())
	out := make([]api.Autoscale, 0, len(l.Service.Regions))
	for i := range l.Service.Regions {
		out = append(out, overview(l, &r, &l.Service.Regions[i]))
	}
	return out
}

// Summary is like Overview, but omits the history and the locations that have no
// setting, driver or history.
func (s *Scaler) Summary(l *snapshot.Live) []api.Autoscale {
	all := slices.DeleteFunc(s.Overview(l), func(a api.Autoscale) bool { return a.Setting == "" && a.Driver == "" && len(a.History) == 0 })
	for i := range all {
		all[i].History = nil
	}
	return all
}

func overview(l *snapshot.Live, r *roster, region *configs.Region) api.Autoscale {
	out := api.Autoscale{Location: string(region.Name), Name: region.Display, Units: r.gateways(region.Name)}
	if a := l.Service.Autoscale[region.Name]; a != nil {
		out.Setting = a.Setting.Name
	}
	if n, acted := r.acting(region.Name); acted {
		report := r.reports[n.ID]
		out.Node, out.Driver, out.Error, out.Attempts = n.Name, report.Scaling.Driver, report.Scaling.Error, report.Scaling.Attempts
		out.Answer = report.Scaling.Answer
		if report.Scaling.Units != nil {
			out.Units = *report.Scaling.Units
		}
		if out.Attempts > 0 {
			out.Retry = api.Instant(report.LastSeen.Add(time.Duration(report.Scaling.RetryMs) * time.Millisecond))
		}
	}
	order := latestRequest(l, region.Name)
	out.Wanted, out.Why = out.Units, "no scaling has been requested yet"
	if order == nil {
		return out
	}
	out.CooldownUntil = cooldownUntil(l.Service.Autoscale[region.Name], order.state(), r.now)
	out.Why = "requested by " + order.origin()
	switch {
	case !r.applied(region.Name, order.ID):
		out.Wanted = order.to
		out.Why = fmt.Sprintf("%d %s; not executed yet", order.to, out.Why)
	case out.Units != order.to:
		out.Why = fmt.Sprintf("%d %s; there are now %d", order.to, out.Why, out.Units)
	}
	for _, c := range order.changes() {
		out.History = append(out.History, api.Scaling{
			At: c.At, Location: out.Location, From: c.From, To: c.To, By: c.By, Reason: c.Why, Replaced: c.Replaced,
		})
	}
	return out
}

// cooldownUntil returns the time before which no rule of the active profile acts,
// or nil if a rule may act now.
func cooldownUntil(a *configs.Autoscale, state autoscale.State, now time.Time) *time.Time {
	if a == nil {
		return nil
	}
	if p := a.Setting.Active(now); p != nil && state.NextAction(p).After(now) {
		return api.Instant(state.NextAction(p))
	}
	return nil
}

// callEvaluation is the RPC method that returns a node's latest rule evaluation. If the
// body has a number of units, the rules are evaluated for that number.
const callEvaluation rpc.Method[[]byte, *api.Evaluation] = "autoscale"

// serveEvaluation handles callEvaluation.
func (s *Scaler) serveEvaluation(_ context.Context, _ cluster.NodeID, request []byte) (*api.Evaluation, error) {
	units, _ := strconv.Atoi(string(request)) // an empty body gives 0, which means the current number
	return s.localEvaluation(units), nil
}

// evaluationTimeout is how long a node may take to return its evaluation.
const evaluationTimeout = 2 * time.Second

// evaluationAt returns the result of localEvaluation on a node, or nil if the node does
// not respond.
func (s *Scaler) evaluationAt(ctx context.Context, node cluster.NodeID, units int) *api.Evaluation {
	if node == s.opts.Peers.ID() {
		return s.localEvaluation(units)
	}
	var request []byte
	if units > 0 {
		request = strconv.AppendInt(nil, int64(units), 10)
	}
	out, err := callEvaluation.Call(ctx, rpc.WithTimeout(s.opts.Peers.Call, evaluationTimeout), node, request)
	if err != nil {
		s.opts.Logger.Debug("rule evaluation not received", "peer_id", node, "error", err)
		return nil
	}
	return out
}

// localEvaluation returns this node's latest rule evaluation or, if units is not 0, the
// result for that number of units. It returns nil if this is not the acting node or no
// setting covers its location.
func (s *Scaler) localEvaluation(units int) *api.Evaluation {
	s.mu.Lock()
	f := s.evaluation
	s.mu.Unlock()
	if f == nil {
		return nil
	}
	d := f.Decision
	if units > 0 {
		d = f.with(units)
	}
	out := &api.Evaluation{At: f.at.UTC(), Profile: d.Profile, Wanted: d.Units, Text: d.Why, Waits: f.suspended}
	p := f.profile
	if p == nil {
		return out
	}
	out.Minimum, out.Maximum, out.Default = p.Minimum, p.Maximum, p.Default
	for i := range min(len(p.Rules), len(d.Readings)) {
		read := reading(&p.Rules[i], d.Readings[i], f.failed[p.Rules[i].Series])
		if end := f.in.State.CooldownEnd(&p.Rules[i]); end.After(f.at) {
			read.CooldownUntil = api.Instant(end)
		}
		out.Rules = append(out.Rules, read)
	}
	return out
}

func reading(rule *autoscale.Rule, read autoscale.Reading, failed error) api.RuleReading {
	out := api.RuleReading{
		Metric: rule.Series.Metric + rule.Series.Query, Window: rule.Window.Seconds(), Threshold: rule.Threshold,
		Operator: map[autoscale.Operator]string{
			autoscale.GreaterThan: ">", autoscale.GreaterThanOrEqual: ">=", autoscale.LessThan: "<", autoscale.LessThanOrEqual: "<=",
			autoscale.Equals: "==", autoscale.NotEquals: "!=",
		}[rule.Operator],
		Collected: !read.Collecting, Holds: read.Fires, Cooldown: rule.Action.Cooldown.Seconds(),
	}
	if !read.Missing && !read.Collecting && !math.IsNaN(read.Value) && !math.IsInf(read.Value, 0) { // JSON cannot represent NaN or infinity
		out.Value = &read.Value
	}
	if failed != nil {
		out.Error = failed.Error()
	}
	sign := map[autoscale.Direction]string{autoscale.Increase: "+", autoscale.Decrease: "-"}[rule.Action.Direction]
	switch rule.Action.Change {
	case autoscale.ChangeCount:
		out.Action = fmt.Sprintf("%s%d", sign, rule.Action.Value)
	case autoscale.PercentChangeCount:
		out.Action = fmt.Sprintf("%s%d%%", sign, rule.Action.Value)
	case autoscale.ExactCount:
		out.Action = fmt.Sprintf("=%d", rule.Action.Value)
	}
	return out
}
