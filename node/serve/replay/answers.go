package replay

import (
	"cmp"
	"encoding/json"
	"math"
	"net/netip"
	"slices"
	"strings"

	"meridian/admin/api"
	"meridian/dnsserver"
	"meridian/node/state/answer"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// outcome is a possible answer, with one of the decisions that lead to it.
type outcome struct {
	dnsserver.Chance
	result api.ResolveResult
	trace  *routing.Trace // nil for static records
}

// ask fills in the possible answers of a replayed state.
// If the IPv6 hints of an HTTPS record are random, it lists only one choice for each set of IPv4 hints.
func (g *group) ask(c *compiled, l *snapshot.Live, q api.ResolveRequest) error {
	question, err := answer.Question(l.Service, q)
	if err != nil {
		return err
	}
	chances, err := oddsThroughAliases(l, question)
	if err != nil {
		return err
	}
	var outcomes []*outcome
	total := 0.0
	for _, chance := range chances {
		o := &outcome{Chance: chance}
		o.result, o.trace = answer.Describe(l, question, chance.Reply)
		g.noteMissingInputs(c, l, o)
		if i := slices.IndexFunc(outcomes, o.sameAnswer); i >= 0 {
			outcomes[i].Probability += o.Probability
		} else {
			outcomes = append(outcomes, o)
		}
		total += o.Probability
	}
	g.noteIf(total < 1-1e-9, "the least likely answers are not listed")
	slices.SortStableFunc(outcomes, func(a, b *outcome) int { return cmp.Compare(b.Probability, a.Probability) })
	for _, o := range outcomes {
		g.Possible = append(g.Possible, api.PossibleAnswer{
			Probability: math.Round(o.Probability*1e9) / 1e9, Rcode: o.Rcode, Answers: o.result.Answers,
			Reason: o.result.Reason, Endpoints: o.result.Endpoints, Explored: o.trace != nil && o.trace.Outcome.Explored,
		})
	}
	first := outcomes[0]
	g.likeliest, g.Profile = first.result, first.result.Profile
	if q.Explain && first.trace != nil {
		g.addCauses(l, first.Query.Profile)
		noteLearned(l, l.Snapshot.Position(&first.Query), first.trace)
		g.likeliest.TraceText = first.trace.String()
		g.likeliest.Trace, err = json.Marshal(first.trace)
	}
	return err
}

// sameAnswer ignores the order of the records, which the server varies.
func (o *outcome) sameAnswer(other *outcome) bool {
	return o.Rcode == other.Rcode && len(o.Answers) == len(other.Answers) &&
		!slices.ContainsFunc(o.Answers, func(r dnsserver.ReplyRecord) bool { return !slices.Contains(other.Answers, r) })
}

func (g *group) noteIf(applies bool, note string) {
	if applies && !slices.Contains(g.Notes, note) {
		g.Notes = append(g.Notes, note)
	}
}

// noteMissingInputs names the unavailable inputs that an answer depends on.
func (g *group) noteMissingInputs(c *compiled, l *snapshot.Live, o *outcome) {
	byLatency, byGeography := stepOf(o.trace, routing.Performance) != nil, stepOf(o.trace, routing.Geographic) != nil
	g.noteIf(c.geoDiffers && (byLatency || byGeography),
		"this node does not have the geo data of that time, so the client was located with the current data")
	g.noteIf(c.latencyMissing && byLatency && !l.RoundTrips(l.Snapshot.Position(&o.Query)).Fixed,
		"the learned latency of that time is no longer available, so locations were ranked by distance")
	g.noteIf(slices.ContainsFunc(o.Answers, func(r dnsserver.ReplyRecord) bool { return strings.Contains(r.Data, unknownText) }),
		"the values of temporary TXT records are not recorded")
	g.noteIf(o.Set != routing.NoSet && isFlattened(l, l.Snapshot.Set(o.Set)),
		"the TTL may have been shorter, because it counted down with that of a flattened host name")
	g.noteIf(slices.Contains([]string{"DNSKEY", "CDNSKEY", "CDS", "DS", "RRSIG", "NSEC"}, o.result.Type),
		"DNSSEC keys are not recorded, so this is the answer of the unsigned zone")
}

func isFlattened(l *snapshot.Live, set routing.AnswerSet) bool {
	if set.Location != routing.NoLocation {
		return set.Name == "" && len(l.Snapshot.LocationState(set.Location).HostAddrs) > 0
	}
	return slices.ContainsFunc(set.Endpoints, func(id routing.EndpointID) bool { return l.Index.Flattened[id] != "" })
}

// stepOf returns the first step with a method, or nil. trace may be nil.
func stepOf(trace *routing.Trace, m routing.Method) *routing.Step {
	for i := 0; trace != nil && i < len(trace.Steps); i++ {
		if trace.Steps[i].Method == m.String() {
			return &trace.Steps[i]
		}
	}
	return nil
}

// noteLearned adds the learned preferences of a client to a trace.
func noteLearned(l *snapshot.Live, client netip.Addr, trace *routing.Trace) {
	step, times := stepOf(trace, routing.Performance), l.RoundTrips(client)
	var names []string
	for _, name := range times.Route.Prefer {
		if name != "" {
			names = append(names, string(name))
		}
	}
	if step != nil && !times.Fixed && names != nil {
		step.Notes = append(step.Notes, "by learned latency, this client preferred "+strings.Join(names, ", then "))
	}
}
