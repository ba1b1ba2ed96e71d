package routing

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"
)

// Explain answers a query like Decide, and records the reasons for every step. It evaluates the
// routing methods directly instead of relying on the lookup tables.
func (s *Snapshot) Explain(q *Query) *Trace {
	k := queryKey{explore: s.explores(q)}
	k.set(q)
	s.locate(&k)
	t := &Trace{
		Profile: s.plan.Profiles[q.Profile].Name,
		Client:  q.Client.Addr.String(),
		Geo:     s.chains[s.clients.Info(k.class).Geo],
		Block:   s.clients.Prefix(k.tableBlock).String(),
	}
	if k.hasSubnet {
		t.Client = netip.PrefixFrom(q.Client.Addr, int(q.Client.Bits)).String()
	}
	var d Decision
	s.Decide(q, &d)
	t.Outcome = Outcome{TTL: d.TTL, Scope: d.Scope}
	set, reason := s.walk(nodeChoice(nodeID(q.Profile)), &k, t)
	t.Outcome.Reason, t.Outcome.Explored = reason, k.explored
	if s.locatesByResolver(&k) && !s.clients.isUnroutable(k.class) {
		t.Steps[0].note("the client subnet is private or reserved, so its position is that of the resolver %s", k.resolver)
	}
	if set != NoSet {
		s.describe(&t.Outcome, s.Set(set))
	}
	return t
}

// walk follows the routing choices for query k, starting at c, until it reaches an answer. It
// records each choice in t, unless t is nil.
func (s *Snapshot) walk(c Choice, k *queryKey, t *Trace) (SetID, Reason) {
	reason, at := ReasonAvailable, nodeID(0)
	for {
		id, isNode := c.node()
		if !isNode {
			return SetID(c), reason
		}
		var members []uint8
		if i, isGroup := id.group(); isGroup {
			members = s.nodes[at].profile.groups[i]
		} else {
			at = id
		}
		var step *Step
		if t != nil {
			t.Steps = append(t.Steps, s.newStep(at, members, k))
			step = &t.Steps[len(t.Steps)-1]
		}
		o := s.eval(at, members, k, step)
		step.explainSkipped()
		c, reason = o.choice, max(reason, o.reason)
	}
}

// newStep creates the trace entry for the profile or gateway set id, and lists a profile's
// endpoints in it. If members is not nil, the entry describes a choice among those equally ranked
// endpoints.
func (s *Snapshot) newStep(id nodeID, members []uint8, k *queryKey) Step {
	if gs := s.nodes[id].gatewaySet; gs != nil {
		name := s.plan.Locations[gs.location].Display
		if gs.gateway != "" {
			name += " gateway " + gs.gateway
		}
		return Step{Name: name, Method: "gateways"}
	}
	n := s.nodes[id].profile
	step := Step{Name: string(n.Name), Method: n.Method.String()}
	if members != nil {
		step.Name, step.Method = fmt.Sprintf("%d equally ranked endpoints of %s", len(members), n.Name), "spread"
	}
	c := s.chooserFor(n, k)
	for i := range n.Endpoints {
		step.Candidates = append(step.Candidates, Candidate{
			Endpoint: n.Endpoints[i].Name,
			Status:   s.profile[n.id].endpoints[i].status.String(),
			Tier:     c.endpoints[i].tier.String(),
		})
		rank := s.profile[n.id].endpoints[i].describeRank(k.family)
		switch e := &c.endpoints[i]; {
		case e.skipped[k.family]:
			step.note("%s is skipped because it has no %s address", n.Endpoints[i].Name, k.family)
		case s.profile[n.id].endpoints[i].failsOpen():
			step.note("automatic steering treats %s as down, because nearly all of its requests fail", n.Endpoints[i].Name)
		case e.locationDown && e.tier == TierOff:
			step.note("%s is skipped because its whole location is down", n.Endpoints[i].Name)
		case rank != "":
			step.note("%s %s", n.Endpoints[i].Name, rank)
		case e.tier == TierSteered && e.spared > 0:
			step.note("automatic steering sends this client elsewhere: %s turns away %.0f%% of the clients that are "+
				"displaced from other endpoints, and %.0f%% of its own",
				n.Endpoints[i].Name, 100*float64(e.steered)/Slots, 100*float64(e.steered-e.spared)/Slots)
		case e.tier == TierSteered:
			step.note("automatic steering sends %.0f%% of the clients of %s elsewhere, including this one", 100*float64(e.steered)/Slots, n.Endpoints[i].Name)
		case e.tier != s.profile[n.id].endpoints[i].tier:
			step.note("%s is being drained for this client", n.Endpoints[i].Name)
		}
	}
	return step
}

// explainSkipped adds an explanation to each endpoint that was passed over because it is disabled
// or less available than the others.
func (t *Step) explainSkipped() {
	if t == nil {
		return
	}
	top := ""
	for _, tier := range []Tier{TierDegraded, TierDrill, TierSteered, TierAvailable} {
		if slices.ContainsFunc(t.Candidates, func(c Candidate) bool { return c.Tier == tier.String() }) {
			top = tier.String()
		}
	}
	for i := range t.Candidates {
		c := &t.Candidates[i]
		why := "skipped because other endpoints are in tier " + top
		if c.Tier == TierOff.String() {
			why = "never returned while it is off"
		}
		switch {
		case c.Chosen || c.Tier == top:
		case c.Why == "":
			c.Why = why
		default:
			c.Why += "; " + why
		}
	}
}

// describe fills in the CNAME, addresses and endpoint names of o from set.
func (s *Snapshot) describe(o *Outcome, set AnswerSet) {
	o.CNAME = set.Name
	for _, a := range slices.Concat(set.IPv4, set.IPv6) {
		o.Addresses = append(o.Addresses, a.String())
	}
	for _, id := range set.Endpoints {
		p, i := s.Endpoint(id)
		profile := &s.plan.Profiles[p]
		o.Endpoints = append(o.Endpoints, string(profile.Name)+"/"+string(profile.Endpoints[i].Name))
	}
	if set.Location != NoLocation {
		o.Endpoints = append(o.Endpoints, s.plan.Locations[set.Location].Display)
	}
}

// Trace records how a query was answered, including why each endpoint was or was not chosen. Its
// JSON form is part of the admin API.
type Trace struct {
	Profile ProfileName `json:"profile"`
	// Client is the query's client subnet in CIDR notation, or else the resolver's address.
	Client string `json:"client"`
	// Geo lists the geographic areas that contain the client, most specific first.
	Geo []GeoCode `json:"geo"`
	// Block is the CIDR prefix under which the client was found in the ClientTable.
	Block string `json:"block"`

	Steps   []Step  `json:"steps"`
	Outcome Outcome `json:"outcome"`
}

// Outcome is the Decision in readable form.
type Outcome struct {
	CNAME     string   `json:"cname,omitempty"`
	Addresses []string `json:"addresses,omitempty"`
	TTL       uint32   `json:"ttl"`
	// Scope is the prefix length of the client network for which the answer may be cached.
	Scope uint8 `json:"scope"`

	Reason Reason `json:"reason"`
	// Endpoints names the returned endpoints as "profile/endpoint". If the answer consists of a
	// location's gateways, it holds the location's name instead.
	Endpoints []string `json:"endpoints,omitempty"`
	// Explored is true if the client is sent to another location to measure its latency.
	Explored bool `json:"explored,omitempty"`
}

// Step describes one choice on the way to an answer, such as a profile choosing an endpoint.
type Step struct {
	// Name identifies the profile, group of endpoints or location within which the choice is made.
	Name string `json:"name"`

	Method     string      `json:"method"`
	Candidates []Candidate `json:"candidates,omitempty"`
	Notes      []string    `json:"notes,omitempty"`
	// Explore is the location that gets a few of this client's queries to measure latency, if any.
	Explore LocationName `json:"explore,omitempty"`
}

// Candidate describes an endpoint that was considered, and why it was or was not chosen.
type Candidate struct {
	Endpoint EndpointName `json:"endpoint"`
	Status   string       `json:"status"`
	Tier     string       `json:"tier"`
	Chosen   bool         `json:"chosen"`
	Why      string       `json:"why"`
}

// note adds a note to the step. Like remark and choose, it does nothing if t is nil.
func (t *Step) note(format string, args ...any) {
	if t != nil {
		t.Notes = append(t.Notes, fmt.Sprintf(format, args...))
	}
}

func (t *Step) remark(e uint8, format string, args ...any) {
	if t != nil {
		t.Candidates[e].Why = fmt.Sprintf(format, args...)
	}
}

func (t *Step) choose(e uint8, format string, args ...any) {
	if t != nil {
		t.Candidates[e].Chosen = true
		t.note(string(t.Candidates[e].Endpoint)+": "+format, args...)
	}
}

// String formats the trace as human-readable text.
func (t *Trace) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s for client %s (block %s, %v)\n", t.Profile, t.Client, t.Block, t.Geo)
	for i := range t.Steps {
		t.Steps[i].write(&b)
	}
	o := &t.Outcome
	answer := strings.Join(o.Addresses, " ")
	if o.CNAME != "" {
		answer = "CNAME " + o.CNAME
	}
	answer = cmp.Or(answer, "no answer")
	fmt.Fprintf(&b, "=> %s  ttl %d  scope /%d  reason %s", answer, o.TTL, o.Scope, o.Reason)
	if len(o.Endpoints) > 0 {
		b.WriteString("  from " + strings.Join(o.Endpoints, " "))
	}
	return b.String() + "\n"
}

func (t *Step) write(b *strings.Builder) {
	fmt.Fprintf(b, "  %s (%s)\n", t.Name, t.Method)
	for _, c := range t.Candidates {
		mark := " "
		if c.Chosen {
			mark = "*"
		}
		if c.Tier == TierDrill.String() {
			// TierDrill covers drains as well as drills, so show the more general word.
			c.Tier = "drained"
		}
		fmt.Fprintf(b, "  %s %-20s %-17s %-10s %s\n", mark, c.Endpoint, c.Status, c.Tier, c.Why)
	}
	for _, n := range t.Notes {
		fmt.Fprintf(b, "    %s\n", n)
	}
}
