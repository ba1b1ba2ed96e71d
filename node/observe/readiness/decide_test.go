package readiness

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"meridian/cluster/intent"
	"meridian/node/base/members"
	"meridian/node/base/members/nodereport"
	"meridian/routing"
)

type trait func(*node)

func nodeWith(name string, traits ...trait) *node {
	n := &node{name: name, location: routing.LocationName(name), roles: []string{intent.RoleDNS, intent.RoleGateway}}
	plan(5)(n)
	for _, apply := range traits {
		apply(n)
	}
	return n
}

func plan(seq uint64) trait {
	return func(n *node) { n.plan = intent.PlanVersion{Term: 1, Seq: seq, Hash: fmt.Sprint(seq)} }
}

func lacking(m Need) trait {
	m.Why = m.Key
	return func(n *node) { n.missing = append(n.missing, m) }
}

func outdated(n *node)  { n.plan.Seq, n.plan.Hash, n.outdated = n.plan.Seq-1, n.plan.Hash+"-", true }
func starting(n *node)  { n.starting = true }
func disabled(n *node)  { n.disabled = true }
func down(n *node)      { n.down = true }
func nearby(n *node)    { n.location = "a" }
func noRecords(n *node) { lacking(Need{Key: RecordsKey, Scope: WholeNode})(n) }
func noKey(n *node)     { lacking(Need{Key: "zone/a", Scope: NameServer})(n) }
func otherKey(n *node)  { lacking(Need{Key: "zone/b", Scope: NameServer})(n) }
func noSecret(n *node)  { lacking(Need{Key: "secret/a", Scope: API})(n) }
func noPods(n *node)    { lacking(Need{Key: "backend/a", Scope: API, Local: true})(n) }

func TestDecide(t *testing.T) {
	for name, tt := range map[string]struct {
		self, peer []trait
		want       []Scope
	}{
		"outdated":                          {[]trait{outdated}, nil, roles()},
		"outdated everywhere":               {[]trait{outdated}, []trait{outdated}, nil},
		"the peer is down":                  {[]trait{outdated}, []trait{down}, []Scope{NameServer}},
		"the peer is disabled":              {[]trait{outdated}, []trait{disabled}, []Scope{NameServer}},
		"the peer is leaving":               {[]trait{outdated}, []trait{func(n *node) { n.inactive = true }}, nil},
		"the peer has other roles":          {[]trait{outdated}, []trait{func(n *node) { n.roles = nil }}, nil},
		"the peer cannot sign":              {[]trait{outdated}, []trait{noKey}, []Scope{Gateway}},
		"the peer lacks one secret":         {[]trait{noRecords}, []trait{noSecret}, roles()},
		"the peer is outdated":              {[]trait{noRecords}, []trait{outdated}, nil},
		"no signing key":                    {[]trait{noKey}, nil, []Scope{NameServer}},
		"each lacks another key":            {[]trait{noKey}, []trait{otherKey}, nil},
		"serving without a secret":          {[]trait{noSecret}, nil, nil},
		"starting without a secret":         {[]trait{starting, noSecret}, nil, []Scope{Gateway}},
		"the secret is missing everywhere":  {[]trait{starting, noSecret}, []trait{noSecret}, nil},
		"no pods, and no sibling":           {[]trait{starting, noPods}, nil, nil},
		"no pods, in a location on standby": {[]trait{starting, noPods, disabled}, []trait{nearby, disabled}, []Scope{Gateway}},
	} {
		all := []*node{nodeWith("a", tt.self...), nodeWith("b", tt.peer...)}
		got := slices.DeleteFunc(roles(), func(role Scope) bool { return decide(role, all[0], all).Text == "" })
		if !slices.Equal(got, tt.want) {
			t.Errorf("%s: got %v standing aside, want %v", name, got, tt.want)
		}
	}
}

// Whatever nodes lack, and even if all decide at the same moment, one keeps serving.
func TestOneNodeRemains(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for round := range 20_000 {
		var all []*node
		for i := range 1 + r.IntN(4) {
			traits := []trait{plan(4), outdated, outdated, starting, nearby, noRecords, noKey, otherKey, noSecret, noPods}
			all = append(all, nodeWith(fmt.Sprint(i), slices.DeleteFunc(traits, func(trait) bool { return r.IntN(2) == 0 })...))
		}
		for _, role := range roles() {
			if !slices.ContainsFunc(all, func(n *node) bool { return decide(role, n, all).Text == "" }) {
				t.Fatalf("round %d: all %d nodes stand aside as %s", round, len(all), role)
			}
		}
	}
}

func TestHistory(t *testing.T) {
	type step struct {
		second     int64
		self, peer []trait
		want       string // the node that is withdrawn
	}
	old, incomplete, secretless := []trait{plan(4)}, []trait{noRecords}, []trait{noSecret}
	planless := []trait{func(n *node) { n.plan = intent.PlanVersion{} }}
	silent := []trait{plan(4), func(n *node) { n.seen = time.Unix(0, 0) }}
	protects := []trait{plan(4), func(n *node) { n.refused, n.protects = true, true }}
	for name, steps := range map[string][]step{
		"a plan change":           {{0, old, old, ""}, {1, old, nil, ""}, {9, old, nil, ""}, {11, nil, []trait{plan(6)}, ""}},
		"a plan that never comes": {{0, old, old, ""}, {1, old, nil, ""}, {11, old, nil, "a"}, {12, old, []trait{down}, ""}},
		"a refused plan":          {{0, old, old, ""}, {1, []trait{plan(4), func(n *node) { n.refused = true }}, nil, "a"}},
		"a plan that opens":       {{0, protects, nil, ""}, {60, protects, nil, ""}},
		"a peer that protects":    {{0, nil, protects, ""}, {60, nil, protects, ""}},
		"a restart":               {{0, old, nil, "a"}, {1, nil, nil, ""}},
		"a promotion":             {{0, nil, []trait{func(n *node) { n.plan.Term++ }}, ""}},
		"a peer that is behind":   {{0, nil, old, ""}, {10, nil, old, "b"}, {11, nil, nil, ""}},
		"a peer without a plan":   {{0, nil, planless, ""}, {10, nil, planless, "b"}},
		"delayed reports":         {{0, nil, silent, ""}, {60, nil, silent, ""}},
		"a new cluster":           {{0, incomplete, incomplete, ""}, {1, incomplete, nil, ""}, {11, incomplete, nil, "a"}},
		"a new node":              {{0, incomplete, nil, "a"}, {1, secretless, nil, "a"}, {2, nil, nil, ""}, {3, secretless, nil, ""}, {60, secretless, nil, ""}},
		"a late first contact":    {{0, incomplete, incomplete, ""}, {1, []trait{lacking(Need{Key: RecordsKey, Scope: WholeNode, Urgent: true})}, nil, "a"}},
	} {
		var h history
		for _, st := range steps {
			now := time.Unix(st.second, 0)
			seen := []trait{func(n *node) { n.seen = now }}
			var s *State
			h, s = h.next(observation{
				now: now, grace: minGrace, self: nodeWith("a", slices.Concat(seen, st.self)...), peers: []*node{nodeWith("b", slices.Concat(seen, st.peer)...)},
			})
			if s.Withdrawn("a") != (st.want == "a") || s.Withdrawn("b") != (st.want == "b") || st.want != "" && s.Problems(now)[0].Subject != "node/"+st.want {
				t.Errorf("%s, second %d: got %+v, want %q withdrawn and reported", name, st.second, s.nodes, st.want)
			}
		}
	}
}

// A gateway with an expired certificate stands aside only for one that has a valid certificate.
func TestExpiredCertificate(t *testing.T) {
	const key = "certificate/www.example.com"
	r := members.Registration{Name: "b", State: intent.Active, Roles: []string{intent.RoleGateway}}
	expiredFile := []nodereport.OwnProblem{{Code: "certificate_expired", Subject: "certificate//etc/tls.crt"}}
	for name, tt := range map[string]struct {
		readiness nodereport.Readiness
		own       []nodereport.OwnProblem
		aside     bool
	}{
		"valid":                      {nodereport.Readiness{}, nil, true},
		"expired too":                {nodereport.Readiness{Missing: []nodereport.Need{{Key: key}}}, expiredFile, false},
		"an unused file has expired": {nodereport.Readiness{}, expiredFile, true},
	} {
		report := members.Report{Term: 1, Seq: 5, Hash: "5", Readiness: tt.readiness, Own: tt.own}
		self := nodeWith("a", lacking(Need{Key: key, Scope: Gateway}))
		if got := decide(Gateway, self, []*node{describePeer(r, &report, nil)}); (got.Text != "") != tt.aside {
			t.Errorf("%s: got the reason %q, want standing aside to be %t", name, got.Text, tt.aside)
		}
	}
}
