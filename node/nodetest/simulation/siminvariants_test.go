package simulation

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/dnsserver"
	"meridian/internal/network/dnswire"
	"meridian/node"
	"meridian/node/base/planhead"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// This file holds the invariants of a simulation.

const (
	// simDetection is how long the health status may lag behind the network: failed
	// probes, a vote on its way, and a connection that is being retransmitted.
	simDetection = 10 * time.Second
	// simRejoin is how long gossip may take to reunite nodes after a partition.
	simRejoin = 25 * time.Second
)

// simAnswer is what a node answers.
type simAnswer struct {
	version  intent.PlanVersion
	serial   string
	plan     *simChange // the one that its TXT record names
	regions  simSet     // answered to the clients that prefer them
	disabled simSet
	down     simSet
}

func (a simAnswer) versionText() string { return planhead.ShowVersion(a.version).Text }

func (a simAnswer) String() string {
	if a.plan == nil {
		return "nothing"
	}
	return fmt.Sprintf("plan %v from change %d, disabled %v, down %v", a.version, a.plan.number, a.disabled, a.down)
}

// simPlan is a plan version that some node has served.
type simPlan struct {
	change *simChange
	parent intent.PlanVersion // what its primary served before it
}

// answersOf queries a snapshot with the code of the DNS server.
func (s *simulation) answersOf(l *snapshot.Live) simAnswer {
	query := func(name, typeName string) (data []string) {
		rrtype, _ := dnswire.ParseType(typeName)
		reply, err := l.View.Ask(dnsserver.Question{Name: dnswire.Name(name), Type: rrtype, Resolver: netip.MustParseAddr("203.0.113.1")})
		s.noError(err)
		for _, record := range reply.Answers {
			data = append(data, record.Data)
		}
		return data
	}
	a := simAnswer{
		version: l.Version,
		serial:  strings.Fields(query("gtm.test.", "SOA")[0])[2],
		plan:    s.changeOf(query("plan.gtm.test.", "TXT")[0]),
	}
	for _, r := range s.regions {
		if slices.Contains(query("prefer-"+r.name+".gtm.test.", "A"), r.gateway.IP()) {
			a.regions |= only(r)
		}
		if l.Assess(routing.LocationName(r.name)).OutOfService() {
			a.disabled |= only(r)
		}
	}
	for id, verdict := range l.Statuses {
		if verdict.Health == routing.Down {
			a.down |= only(s.region(string(l.Index.Monitor[id].Location)))
		}
	}
	return a
}

// published checks every snapshot that a node publishes, however briefly it is
// in service.
func (s *simulation) published(p *simProcess, prev, next *snapshot.Live) {
	if p.ended.Load() {
		return
	}
	before, now := p.answers, s.answersOf(next)
	p.answers = now
	if now != before {
		s.logf("    %s: %v", p.region.name, now)
	}
	s.checkPlan(p, before, now)
	for _, h := range next.Overrides {
		s.markServed(s.changeOf(h.Reason))
	}
	if head, known := p.node.Base.Heads.Newest(); known && head.Version() == now.version {
		s.markServed(s.changeOf(head.Reason))
	}
	if both := now.regions & now.disabled; both != 0 {
		s.failf("disabled region answered: %s answers %v", p.region.name, both)
	}
	for _, r := range s.regions {
		dropped := before.regions.has(r) && !before.down.has(r) && !now.regions.has(r) && !now.disabled.has(r)
		if dropped && s.inMajorityAnswers(r) && s.majorityReaches(p.region, r, simDetection) {
			s.failf("reachable region dropped: %s no longer answers %s, which its majority has reached for %v", p.region.name, r.name, simDetection)
		}
	}
	s.lastDown[p.region.index] = now.down
	if p.crashPending && prev != nil && (now.version != before.version || now.disabled != before.disabled) {
		s.crash(p.region)
	}
}

// inMajorityAnswers reports whether most nodes have a region up. If they do not,
// it is still held down after an outage, and a node that missed the outage has to
// withdraw it too. checkHealth limits how long that may last.
func (s *simulation) inMajorityAnswers(r *simRegion) bool {
	up := 0
	for _, down := range s.lastDown[:len(s.regions)] {
		if !down.has(r) {
			up++
		}
	}
	return 2*up > len(s.regions)
}

// checkPlan checks the plan of a snapshot, and records where it came from.
func (s *simulation) checkPlan(p *simProcess, before, now simAnswer) {
	if now.version.Provisional() {
		return
	}
	r := p.region
	last := s.lastVersion[r.index]
	if now.version.Compare(last) < 0 {
		s.failf("plan went back: %s serves %v after %v", r.name, now.version, last)
	}
	s.lastVersion[r.index] = now.version
	if other, used := s.serials[now.serial]; used && other != now.plan {
		s.failf("serial reused: %s names the zones of %v and of %v", now.serial, other, now.plan)
	}
	s.serials[now.serial] = now.plan
	if _, known := s.plans[now.version]; known {
		return
	}
	s.plans[now.version] = simPlan{change: now.plan, parent: last}
	if now.plan.served && before.plan != nil && now.plan != before.plan {
		s.failf("old plan proposed again: %s replaces %v with %v", r.name, before.plan, now.plan)
	}
	s.markServed(now.plan)
}

func (s *simulation) markServed(c *simChange) {
	if c == nil || c.served {
		return
	}
	c.served = true
	s.checkNotRefused(c)
	for earlier := range c.mayHaveSeen { // its node may have fetched overrides before writing it
		c.mayHaveSeen[earlier] = earlier.mayBeKnown.has(c.at)
	}
}

func (s *simulation) checkNotRefused(c *simChange) {
	if c.served && c.outcome == simRefused {
		s.failf("refused change served: %v", c)
	}
}

// checkHealth checks that the health status follows the network within the time
// that it may take.
func (s *simulation) checkHealth() {
	const recovery = simRejoin + simHoldDown + simDetection
	faults := s.faultsDuring(simRejoin + simDetection)
	intact := faults.nodesDown == 0 && faults.blocked == [simMaxRegions]simSet{}
	dead := s.allRegions()
	for _, t := range s.during(simDetection) {
		dead &= t.gatewaysDown
	}
	for _, member := range s.regions {
		if !member.serving() {
			continue
		}
		a := member.process.answers
		for _, r := range s.regions {
			if !a.regions.has(r) && !a.disabled.has(r) && s.majorityReaches(member, r, recovery) {
				s.failf("reachable region missing: %s does not answer %s, which its majority has reached for %v", member.name, r.name, recovery)
			}
		}
		healthy := s.allRegions() &^ a.disabled &^ a.down // if there is none, all enabled regions are answered
		if intact && a.regions&dead != 0 && healthy != 0 {
			s.failf("dead region answered: %s answers %v", member.name, a.regions&dead)
		}
	}
}

// answersOfPeers returns what the nodes of the other regions answer.
func (s *simulation) answersOfPeers(r *simRegion) map[*simRegion]simAnswer {
	answers := map[*simRegion]simAnswer{}
	for _, peer := range s.regions {
		if peer != r && peer.serving() {
			answers[peer] = peer.process.answers
		}
	}
	return answers
}

// checkFirstAnswers checks that a returning node does not answer from stale
// state: it must have whatever all reachable peers had when it began to start.
func (s *simulation) checkFirstAnswers(p *simProcess, began time.Time, peers map[*simRegion]simAnswer) {
	faults := s.faultsDuring(time.Since(began) + time.Second)
	reachable, stalePlan, missed := false, true, s.allRegions()&^p.answers.disabled
	for peer, had := range peers {
		if peer.serving() {
			missed &= peer.process.answers.disabled
		}
		missed &= had.disabled
		stalePlan = stalePlan && p.answers.version.Compare(had.version) < 0
		reachable = reachable || faults.linked(p.region, peer) && !faults.nodesDown.has(peer)
	}
	for _, c := range s.changes { // an override that only this node has may rightly change the result
		if c.location != nil && c.at == p.region && c.outcome != simRefused && c.applied&^only(c.at) == 0 {
			missed = 0
		}
	}
	// A new identity cannot call its peers until they have given up on the old one. It must know
	// that it is behind, because that makes its name server and gateway stand aside.
	head, _ := p.node.Base.Heads.Newest()
	standsAside := p.region.rebuilt && (!p.node.Base.Records.Complete() || head.Version().Compare(p.answers.version) > 0)
	if reachable && p.region.runs > 0 && !standsAside && (stalePlan || missed != 0) {
		s.failf("stale answers: %s begins with %v", p.region.name, p.answers)
	}
}

// converged reports whether all nodes give the same answers, with every enabled
// region in them, and agree on the primary.
func (s *simulation) converged() bool {
	first := s.regions[0].process
	return !slices.ContainsFunc(s.regions, func(r *simRegion) bool {
		p := r.process
		if !r.serving() {
			return true
		}
		for _, m := range p.node.Base.Members.Gossip() {
			if m.State == cluster.Suspect { // a suspicion from before the repair can still end a call
				return true
			}
		}
		head, known := p.node.Base.Heads.Newest()
		return !known || !p.node.Base.Records.Complete() || head.Version() != p.answers.version || p.answers != first.answers || p.answers.down != 0 ||
			p.answers.regions|p.answers.disabled != s.allRegions() || p.node.Declare.Plans.Role.Primary() != first.node.Declare.Plans.Role.Primary() ||
			len(p.node.Base.Members.Reachable()) != len(s.regions)-1 || !slices.Equal(overrideIDs(p.node), overrideIDs(first.node))
	})
}

func overrideIDs(n *node.Node) (ids []string) {
	for _, h := range n.Base.Overrides.Held() {
		ids = append(ids, h.ID.String())
	}
	slices.Sort(ids)
	return ids
}

// superseded returns the served plan that a problem reports as superseded.
func (s *simulation) superseded(p api.Problem) (intent.PlanVersion, bool) {
	for v := range s.plans {
		if p.Code == "plan_superseded" && strings.Contains(p.Text, "plan rollback "+planhead.ShowVersion(v).Text) {
			return v, true
		}
	}
	return intent.PlanVersion{}, false
}

// checkPlansKept checks that every acknowledged plan is an ancestor of the final
// plan or of one that status reports as superseded, and that status reports no
// plan that was kept.
func (s *simulation) checkPlansKept(final simAnswer, problems []api.Problem) {
	withAncestors := func(set map[*simChange]bool, v intent.PlanVersion) {
		for plan, known := s.plans[v]; known; plan, known = s.plans[plan.parent] {
			set[plan.change] = true
		}
	}
	kept, reported := map[*simChange]bool{}, map[*simChange]bool{}
	withAncestors(kept, final.version)
	for _, p := range problems {
		if v, ok := s.superseded(p); ok {
			withAncestors(reported, v)
			if c := s.plans[v].change; kept[c] {
				s.failf("false report: %v is part of the final plan, but status says: %s", c, p.Text)
			}
		}
	}
	for _, c := range s.changes {
		// A file gets no reply, so its plan counts as acknowledged once it is served.
		acknowledged := c.outcome == simAcknowledged || s.planSource == "file" && c.served
		if c.isPlan && acknowledged && !kept[c] && !reported[c] {
			s.failf("acknowledged plan lost: %v is neither part of the final plan nor reported", c)
		}
	}
}

// checkRestore checks that the command that status suggests restores a
// superseded plan on all nodes.
func (s *simulation) checkRestore(r *simRegion, problems []api.Problem) {
	for _, p := range problems {
		v, ok := s.superseded(p)
		if !ok || s.failure != "" {
			continue
		}
		s.logf("%s restores plan %v", r.name, v)
		lost, n := s.plans[v].change, r.process.node
		lost.served = false // it may be proposed once more
		var err error
		s.unlocked(func() {
			_, err = n.Declare.Plans.Editor.RollbackPlan(s.t.Context(), planhead.ShowVersion(v).Text, operatorTerms())
		})
		s.noError(err)
		s.settle()
		if s.failure == "" && r.process.answers.plan != lost {
			s.failf("plan not restored: %s serves %v", r.name, r.process.answers)
		}
	}
}

// checkOverridesKept checks that every acknowledged override is in force, unless
// a later one replaced it or status reports why it is not.
func (s *simulation) checkOverridesKept(final simAnswer, problems []api.Problem) {
	for _, c := range s.changes {
		if c.location == nil || c.outcome != simAcknowledged || final.disabled.has(c.location) == c.disable {
			continue
		}
		opposite := func(condition func(*simChange) bool) bool {
			return slices.ContainsFunc(s.changes, func(o *simChange) bool {
				return o.location == c.location && o.disable != c.disable && o.outcome != simRefused && condition(o)
			})
		}
		reported := func(code string) bool {
			return slices.ContainsFunc(problems, func(p api.Problem) bool { return p.Code == code && strings.Contains(p.Subject, c.location.name) })
		}
		concurrent := opposite(func(o *simChange) bool { return !c.hasSeen[o] })
		switch {
		case opposite(func(o *simChange) bool { return o.mayHaveSeen[c] }):
		case c.disable && reported("intent_held"):
		case !c.disable && concurrent && (c.reply.Noop || reported("intent_conflict")): // a concurrent disable wins
		default:
			s.failf("acknowledged override lost: %v is neither in force nor reported", c)
		}
	}
}
