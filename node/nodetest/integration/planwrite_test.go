package integration

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	dto "github.com/prometheus/client_model/go"

	"meridian/admin/api"
	"meridian/configs"
	"meridian/healthprobe"
	"meridian/internal/catalogue"
	"meridian/internal/testing/geotest"
	"meridian/internal/testing/longtest"
	"meridian/node"
	"meridian/node/declare/plans/resource"
	"meridian/node/state/snapshot"
	"meridian/routing"
	"meridian/routing/geo"
	"meridian/routing/geo/rtt"
)

// limitedAtlas fails to build a table for more than three locations.
type limitedAtlas struct {
	geotest.Atlas
	lenient *atomic.Bool // lifts the limit
}

func (a limitedAtlas) install(o *node.Options) {
	o.Test.Atlas = func(geo.Options) (snapshot.Atlas, error) { return a, nil }
}

var errFarAway = errors.New("too many places")

func (a limitedAtlas) Table(places []geo.Place, l *geo.LatencyTable, learned *rtt.Table) (*routing.ClientTable, error) {
	if len(places) > 3 && !a.lenient.Load() {
		return nil, errFarAway
	}
	return a.Atlas.Table(places, l, learned)
}

// byAPI returns two nodes that get plans through the API. The second cannot compile plans with more
// than three locations.
func byAPI() []*member {
	list := threeRegions()[:2]
	for _, r := range list {
		r.lines = []string{"planSource: api"}
	}
	list[1].edit = limitedAtlas{lenient: new(atomic.Bool)}.install
	return list
}

// TestPlanByAPI submits plans at the secondary node of a cluster of two.
func TestPlanByAPI(t *testing.T) {
	longtest.MarkUnlessRace(t)
	t.Parallel()
	c := startRegions(t, threePlaces, byAPI())
	c.awaitReachable(t)
	for _, test := range []struct {
		name string
		run  func(*testing.T, *regionSet)
	}{
		{"first", testFirstPlan},
		{"match", testIfMatch},
		{"edits", testEdits},
		{"refusal", testRefusal},
		{"dangers", testSafetyChecks},
		{"rollback", testRollback},
		{"file", testSeedFile},
		{"promote", testPromote},
	} {
		c.awaitNoSuspects(t)
		t.Run(test.name, func(t *testing.T) { test.run(t, c) })
	}
}

func (r *member) plan(t *testing.T) api.PlanState {
	t.Helper()
	return must[api.PlanState](t)(r.Node.Declare.Plans.Status.Plan(t.Context()))
}

func overwriting(document string) api.Bundle {
	return api.Bundle{Document: document, Overwrite: []string{api.OverwriteAll}}
}

// put submits the plan with old replaced by next.
func (r *member) put(t *testing.T, match, old, next string, terms api.ChangeOptions) (api.Change, error) {
	t.Helper()
	r.awaitNoSuspects(t)
	return r.Node.Declare.Plans.Editor.PutPlan(t.Context(), overwriting(strings.Replace(threePlaces, old, next, 1)), match, terms)
}

// testFirstPlan checks that both nodes serve the first node's file.
func testFirstPlan(t *testing.T, c *regionSet) {
	for i, r := range c.list {
		p := r.plan(t)
		if p.Version.Term != 1 || p.Version.Seq != 1 || p.Provisional || p.Writer.Name != "us-1" || p.Writer.Here != (i == 0) || !p.Writer.Reachable || p.Source != "api" {
			t.Errorf("%s: got %+v", r.name, p)
		}
		if got := serial(t, r.Node); got != 1 {
			t.Errorf("%s: got serial %d, want 1", r.name, got)
		}
	}
}

// testIfMatch checks that a change based on an outdated plan is refused.
func testIfMatch(t *testing.T, c *regionSet) {
	seen := c.list[1].plan(t).Version.Text
	out, err := c.list[1].put(t, seen, "192.0.2.10", "192.0.2.11", operatorTerms())
	if err != nil || !out.Reached || len(out.Applied) != 2 || out.Durable != 2 || out.Answers == nil {
		t.Fatalf("got %+v, %v, want a plan at both nodes", out, err)
	}
	_, err = c.list[1].put(t, seen, "192.0.2.10", "192.0.2.12", operatorTerms())
	wantRefusal(t, "an old version", err, api.Precondition, seen)
	for _, r := range c.list {
		if got := serial(t, r.Node); got != 2 {
			t.Errorf("%s: got serial %d, want 2", r.name, got)
		}
	}
	outdated := operatorTerms()
	outdated.IfState = seen
	_, err = c.list[1].put(t, "", "192.0.2.10", "192.0.2.12", outdated)
	wantRefusal(t, "an old preview", err, api.Precondition, "The latest change is by")
	if out := must[api.Change](t)(c.list[0].put(t, "", "192.0.2.10", "192.0.2.11", operatorTerms())); !out.Noop {
		t.Errorf("the same plan: got %+v, want no change", out)
	}
	terms := operatorTerms()
	terms.DryRun = true
	if out := must[api.Change](t)(c.list[0].put(t, "", "192.0.2.10", "192.0.2.13", terms)); out.ID != "" || out.Answers == nil || c.list[0].seq() != 2 {
		t.Errorf("dry run: got %+v and plan %d", out, c.list[0].seq())
	}
	_, err = c.list[0].put(t, "", "trafficRoutingMethod: Performance", "trafficRoutingMethod: Telepathy", operatorTerms())
	wantRefusal(t, "nonsense", err, api.Invalid, "Telepathy")
}

// testEdits checks that no concurrent edit is lost.
func testEdits(t *testing.T, c *regionSet) {
	var all sync.WaitGroup
	for i, r := range c.list {
		all.Go(func() {
			e := api.PlanEdit{Scale: []string{"westus2", "westeurope"}[i], To: 3 + i}
			if _, err := r.Node.Declare.Plans.Editor.EditPlan(t.Context(), e, "", operatorTerms()); err != nil {
				t.Errorf("%s: got %v", r.name, err)
			}
		})
	}
	all.Wait()
	for _, r := range c.list {
		capacity := map[routing.LocationName]int{}
		for _, place := range r.State.Publisher.Load().Service.Regions {
			capacity[place.Name] = place.Capacity
		}
		if capacity["westus2"] != 3 || capacity["westeurope"] != 4 {
			t.Errorf("%s: got %v, want both edits", r.name, capacity)
		}
	}
}

// testRefusal checks that a plan is held and reported if a reachable node cannot compile it.
func testRefusal(t *testing.T, c *regionSet) {
	before := c.list[0].seq()
	no := true
	e := api.PlanEdit{Add: &api.LocationOrder{Name: "Brazil South", Disabled: &no}}
	_, err := c.list[1].Node.Declare.Plans.Editor.EditPlan(t.Context(), e, "", operatorTerms())
	wantRefusal(t, "a plan eu-1 cannot compile", err, api.Conflict, "node eu-1 cannot compile it: building the client table")
	held := c.list[0].plan(t).Held
	if held == nil || len(held.Problems) != 1 || held.Problems[0].Name != "eu-1" {
		t.Errorf("held: got %+v, want it by eu-1", held)
	}
	gone, cancel := context.WithCancel(t.Context())
	cancel()
	for range 20 { // about half of them get as far as asking eu-1
		if _, err := c.list[0].Node.Declare.Plans.Editor.EditPlan(gone, e, "", operatorTerms()); err == nil {
			t.Fatal("the plan of a caller that has gone was committed without eu-1's check")
		}
	}
	if c.list[0].seq() != before || c.list[1].seq() != before {
		t.Errorf("got plans %d and %d, want %d still", c.list[0].seq(), c.list[1].seq(), before)
	}
}

// testSafetyChecks checks that each safety check holds a plan, is named, and can be bypassed.
func testSafetyChecks(t *testing.T, c *regionSet) {
	writer := c.list[0]
	for _, tt := range []struct{ rule, old, next string }{
		{catalogue.CheckLiveLocation, "  - {name: Japan East, gateways: [{name: j1, addresses: [192.0.2.30]}]}\n", ""},
		{catalogue.CheckEmptyAnswer, "trafficRoutingMethod: Performance, ttl: 1}", "trafficRoutingMethod: Priority, ttl: 1, endpoints: [{name: a, target: 192.0.2.9, endpointStatus: Disabled}]}"},
	} {
		before := writer.seq()
		check := must[api.PlanCheck](t)(writer.Node.Declare.Plans.Status.CheckPlan(t.Context(),
			overwriting(strings.Replace(threePlaces, tt.old, tt.next, 1)), api.ChangeOptions{}))
		if check.OK || !slices.ContainsFunc(check.Rules, func(s string) bool { return strings.HasPrefix(s, tt.rule) }) {
			t.Errorf("%s: check says %+v", tt.rule, check)
		}
		_, err := writer.put(t, "", tt.old, tt.next, operatorTerms())
		wantRefusal(t, tt.rule, err, api.Conflict, tt.rule)
		if writer.seq() != before {
			t.Errorf("%s: the plan is in service", tt.rule)
		}
	}
	writer.mustSetDisabled(t, "westeurope", true)
	terms := operatorTerms()
	terms.Bypass = []string{catalogue.CheckShift}
	two := strings.NewReplacer("name: Japan East,", "name: Japan East, disableGateway: true,", "minEnabledLocations: 1", "minEnabledLocations: 2").Replace(threePlaces)
	_, err := writer.Node.Declare.Plans.Editor.PutPlan(t.Context(), overwriting(two), "", terms)
	wantRefusal(t, "fewer than the minimum", err, api.Conflict, catalogue.CheckMinEnabled)
	terms.Bypass = []string{catalogue.CheckShift, catalogue.CheckMinEnabled, catalogue.CheckExclusion}
	if _, err = writer.Node.Declare.Plans.Editor.PutPlan(t.Context(), overwriting(two), "", terms); err != nil {
		t.Errorf("bypassed: got %v", err)
	}
	if _, err = writer.Node.Declare.Plans.Editor.PutPlan(t.Context(),
		overwriting(strings.ReplaceAll(two, "192.0.2.10", "192.0.2.17")), "", operatorTerms()); err != nil {
		t.Errorf("a plan that leaves no fewer than there were: got %v", err)
	}
	terms.Bypass = []string{catalogue.CheckDegraded}
	if _, err := writer.setDisabled(t, "westeurope", false, terms); err != nil {
		t.Error(err)
	}
	if _, err := writer.put(t, "", "", "", operatorTerms()); err != nil {
		t.Errorf("back again: got %v", err)
	}
	if got := writer.plan(t).Held; got != nil {
		t.Errorf("after a plan that was taken: still held %+v", got)
	}
}

// testRollback checks that a rollback gets a new sequence number, and appears in the history and
// the diff.
func testRollback(t *testing.T, c *regionSet) {
	before := c.list[0].plan(t).Version
	if out := must[api.Change](t)(c.list[1].Node.Declare.Plans.Editor.RollbackPlan(t.Context(), "1", operatorTerms())); !out.Noop {
		t.Fatalf("rollback to what is in service: got %+v, want no change", out)
	}
	out := must[api.Change](t)(c.list[1].Node.Declare.Plans.Editor.RollbackPlan(t.Context(), "2", operatorTerms()))
	after := c.list[1].plan(t).Version
	if !out.Reached || after.Seq != before.Seq+1 || after.Hash == before.Hash {
		t.Errorf("got %+v and version %+v, want the second plan as %d", out, after, before.Seq+1)
	}
	for _, r := range c.list {
		var history []api.PlanEntry
		wait(t, "the whole history at "+r.name, func() bool {
			history = must[[]api.PlanEntry](t)(r.Node.Declare.Plans.Archive.PlanHistory(t.Context(), 100, nil))
			return len(history) == int(after.Seq)
		})
		if !history[0].Serving || history[0].Version != after || history[0].Reason != "test" {
			t.Errorf("%s: history of %d, first %+v", r.name, len(history), history[0])
		}
		diff := must[api.PlanDiff](t)(r.Node.Declare.Plans.Archive.PlanDiff(t.Context(), "1", "2"))
		if !strings.Contains(diff.Document, "192.0.2.11") || len(diff.Answers.Profiles) == 0 {
			t.Errorf("%s: difference %+v", r.name, diff)
		}
	}
	_, err := c.list[0].Node.Declare.Plans.Editor.RollbackPlan(t.Context(), "99", operatorTerms())
	wantRefusal(t, "a plan that never was", err, api.NotFound, "99")
}

// testSeedFile checks that the file is ignored after the first plan, even if it changes or its node
// restarts.
func testSeedFile(t *testing.T, c *regionSet) {
	writer, before := c.list[0], c.list[0].seq()
	writer.files.write(t, "service.yaml", strings.ReplaceAll(threePlaces, "192.0.2.10", "192.0.2.99"))
	wait(t, "the file being ignored", func() bool { return hasEvent(writer.Node, "plan_file_ignored", "planSource is api") })
	c.down(t, writer)
	c.up(t, writer)
	wait(t, "the writer's plan", func() bool { return writer.seq() == before })
	wait(t, "the file being ignored again", func() bool { return hasEvent(writer.Node, "plan_file_ignored", "planSource is api") })
	if got := serial(t, c.list[1].Node); uint64(got) != before {
		t.Errorf("got serial %d, want %d", got, before)
	}
	c.awaitReachable(t)
}

// testPromote checks that a promoted node becomes primary in the next term, and that the old one
// steps down. While the primary is down, plans are refused.
func testPromote(t *testing.T, c *regionSet) {
	us, eu := c.list[0], c.list[1]
	hash := us.plan(t).Version.Hash
	out := must[api.Change](t)(us.Node.API.Views.Promote(t.Context(), "eu-1", operatorTerms()))
	if !out.Reached || us.term() != 2 || eu.term() != 2 || us.plan(t).Version.Hash != hash {
		t.Errorf("got %+v, terms %d and %d, want the same plan in term 2", out, us.term(), eu.term())
	}
	if us.Declare.Plans.Role.IsPrimary() || !eu.Declare.Plans.Role.IsPrimary() {
		t.Errorf("got writers %v and %v, want eu-1 alone", us.Declare.Plans.Role.IsPrimary(), eu.Declare.Plans.Role.IsPrimary())
	}
	if _, err := us.put(t, "", "192.0.2.10", "192.0.2.14", operatorTerms()); err != nil {
		t.Errorf("a plan by the new writer: got %v", err)
	}
	c.down(t, eu)
	_, err := us.put(t, "", "192.0.2.10", "192.0.2.15", operatorTerms())
	wantRefusal(t, "the writer is gone", err, api.Unavailable, "meridian management promote")
	if got := us.contoso(t); !strings.HasPrefix(got, "192.0.2.") {
		t.Errorf("the writer is gone: got answer %s", got)
	}
	if _, err := us.Node.API.Views.Promote(t.Context(), "us-1", operatorTerms()); err != nil {
		t.Fatal(err)
	}
	if _, err := us.put(t, "", "192.0.2.10", "192.0.2.16", operatorTerms()); err != nil {
		t.Errorf("a plan by the promoted writer: got %v", err)
	}
	c.up(t, eu)
	wait(t, "the old writer stepping down", func() bool { return !eu.Declare.Plans.Role.IsPrimary() && eu.term() == 3 && eu.seq() == us.seq() })
}

// TestPromoteDuringNewPlan: a node that is promoted while it takes up a new plan keeps
// that plan. The test runs alone, since it looks at all goroutines.
func TestPromoteDuringNewPlan(t *testing.T) {
	c := startRegions(t, threePlaces, byAPI())
	c.awaitReachable(t)
	us, eu := c.list[0], c.list[1]
	held := make(chan struct{})
	release := sync.OnceFunc(func() { close(held) })
	defer release()
	eu.State.Publisher.ObserveLocal(healthprobe.Row{Observer: eu.name, Location: eu.Base.Config.Location}, func(*healthprobe.Quorum) { <-held }) // blocks the publisher
	must[api.Change](t)(us.put(t, "", "192.0.2.10", "192.0.2.14", api.ChangeOptions{By: "alice", Wait: api.WaitNone}))
	want := us.plan(t).Version.Hash
	wait(t, "eu-1 taking up the plan", func() bool { return running("(*Activator).activate") })
	promoted := make(chan error, 1)
	go func() {
		_, err := eu.Declare.Plans.Editor.Promote(t.Context(), "eu-1", operatorTerms())
		promoted <- err
	}()
	wait(t, "the promotion waiting for its turn", func() bool { return running("(*submitter).submit") })
	release()
	if err := <-promoted; err != nil {
		t.Fatal(err)
	}
	if got := eu.plan(t).Version; got.Term != 2 || got.Hash != want {
		t.Errorf("got %+v, want plan %s in term 2", got, want)
	}
}

// TestPromoteOverRefusedPlan: a node that is promoted tries the newest plan once more,
// and says if it gives it up. Either way it no longer reports it as a problem.
func TestPromoteOverRefusedPlan(t *testing.T) {
	t.Parallel()
	for name, usable := range map[string]bool{"usable by now": true, "given up": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			list, atlas := byAPI(), limitedAtlas{lenient: new(atomic.Bool)}
			list[1].edit = atlas.install
			c := startRegions(t, threePlaces, list)
			c.awaitReachable(t)
			us, eu := c.list[0], c.list[1]
			c.down(t, eu)
			terms := api.ChangeOptions{By: "alice", Wait: api.WaitNone}
			older := us.plan(t).Version
			must[api.Change](t)(us.Declare.Plans.Editor.EditPlan(t.Context(),
				api.PlanEdit{Add: &api.LocationOrder{Name: "Brazil South"}}, "", terms))
			newest := us.plan(t).Version
			c.up(t, eu)
			wait(t, "eu-1 refusing the plan", func() bool { return strings.Contains(statusOf(t, eu.Node, "plan_refused"), errFarAway.Error()) })
			if atlas.lenient.Store(usable); !usable {
				_, err := eu.Declare.Plans.Editor.Promote(t.Context(), "eu-1", terms)
				wantRefusal(t, "without the newest plan", err, api.Conflict, "--bypass newerPlan")
				terms.Bypass = []string{"newerPlan"}
			}

			out := must[api.Change](t)(eu.Declare.Plans.Editor.Promote(t.Context(), "eu-1", terms))
			want := older
			if usable {
				want = newest
			}
			if got := eu.plan(t).Version; got.Term != 2 || got.Hash != want.Hash {
				t.Errorf("got %+v, want plan %s in term 2", got, want.Hash)
			}
			wait(t, "us-1 serving that plan too", func() bool { return us.plan(t).Version == eu.plan(t).Version })
			if told := strings.Contains(strings.Join(out.Notes, "\n"), "plan "+newest.Text+" will be superseded"); told == usable {
				t.Errorf("got the notes %q", out.Notes)
			}
			if got := statusOf(t, eu.Node, "plan_refused"); got != "" {
				t.Errorf("got the problem %q, want none", got)
			}
		})
	}
}

// TestPlanByFile checks that the primary's file is applied, and no longer once another node is promoted.
func TestPlanByFile(t *testing.T) {
	longtest.MarkUnlessRace(t)
	t.Parallel()
	c := startRegions(t, threePlaces, threeRegions()[:2])
	c.awaitReachable(t)
	us, eu := c.list[0], c.list[1]
	us.files.write(t, "service.yaml", strings.ReplaceAll(threePlaces, "192.0.2.10", "192.0.2.11"))
	wait(t, "the second plan at both", func() bool { return us.seq() == 2 && eu.seq() == 2 })
	us.files.write(t, "service.yaml", strings.ReplaceAll(threePlaces, "zone: gtm.test", "zone: ..."))
	wait(t, "the bad file", func() bool { return hasEvent(us.Node, "plan_rejected", "service.yaml") })
	wait(t, "the bad file at the other node", func() bool {
		r := eu.plan(t).Rejected
		return r != nil && r.Node == "us-1" && strings.Contains(r.Why, "service.yaml:2:7")
	})
	if got := statusOf(t, eu.Node, "plan_rejected"); !strings.Contains(got, "on node us-1") || !strings.Contains(got, "service.yaml:2:7") || !strings.Contains(got, "plan 2 is still active") {
		t.Errorf("the other node's status says %q", got)
	}
	us.files.write(t, "service.yaml", strings.ReplaceAll(threePlaces, "192.0.2.10", "192.0.2.11"))
	wait(t, "the file as it was", func() bool { return us.plan(t).Rejected == nil && eu.plan(t).Rejected == nil })
	us.files.write(t, "service.yaml", strings.Replace(threePlaces, "  - {name: Japan East, gateways: [{name: j1, addresses: [192.0.2.30]}]}\n", "", 1))
	wait(t, "the dangerous file", func() bool {
		return hasEvent(us.Node, "plan_held", catalogue.CheckLiveLocation) && us.plan(t).Held != nil
	})
	wait(t, "the dangerous file at the other node", func() bool { return strings.Contains(statusOf(t, eu.Node, "plan_held"), catalogue.CheckLiveLocation) })
	if hasEvent(us.Node, "plan_rejected", catalogue.CheckLiveLocation) || us.plan(t).Rejected != nil || statusOf(t, us.Node, "plan_rejected")+statusOf(t, eu.Node, "plan_rejected") != "" {
		t.Errorf("a held plan is told as rejected too: %v, %+v", kinds(us.Node), us.plan(t).Rejected)
	}
	us.files.write(t, "service.yaml", strings.ReplaceAll(threePlaces, "192.0.2.10", "192.0.2.11"))
	wait(t, "the file as it is in service", func() bool { return us.plan(t).Held == nil && us.plan(t).Rejected == nil })
	wait(t, "the same at the other node", func() bool { return eu.plan(t).Rejected == nil })
	if us.seq() != 2 || eu.seq() != 2 {
		t.Errorf("got plans %d and %d, want the second still", us.seq(), eu.seq())
	}
	must[api.Change](t)(us.Node.API.Views.Promote(t.Context(), "eu-1", operatorTerms()))
	promoted := eu.seq()
	us.files.write(t, "service.yaml", strings.ReplaceAll(threePlaces, "192.0.2.10", "192.0.2.13"))
	wait(t, "the file of who does not write", func() bool { return hasEvent(us.Node, "plan_file_ignored", "eu-1 is the primary") })
	if us.term() != 2 || us.seq() != promoted {
		t.Errorf("got term %d and plan %d, want 2 and %d", us.term(), us.seq(), promoted)
	}
}

// statusOf returns the text of the problem with a code, or "" if there is none.
func statusOf(t *testing.T, n *node.Node, code string) string {
	t.Helper()
	return problem(must[api.Status](t)(n.API.Views.Status(t.Context())), code)
}

// TestStalePlan checks that a plan older than the active one is ignored and counted.
func TestStalePlan(t *testing.T) {
	n := newNodeDir(t, plain("192.0.2.1")).start(t, nil)
	old := n.State.Publisher.Load().Generation
	next := old.WithVersion(old.Version, old.Source)
	next.Version.Seq++
	n.Declare.Plans.Activator.Serve(next, true, "")
	n.Declare.Plans.Activator.Serve(old, true, "")
	if got := n.State.Publisher.Load(); got.Generation != next {
		t.Errorf("got plan %d in service, want %d", got.Version.Seq, next.Version.Seq)
	}
	if got := metricOf(t, n, "meridian_stale_plans_rejected_total"); got != 1 {
		t.Errorf("stale plans: got %v, want 1", got)
	}
}

// metricOf reads a counter of a node.
func metricOf(t *testing.T, n *node.Node, name string) float64 {
	t.Helper()
	sum := 0.0
	for _, f := range must[[]*dto.MetricFamily](t)(n.State.Publisher.Gatherer(n.Base.Registry).Gather()) {
		for _, m := range f.GetMetric() {
			if f.GetName() == name {
				sum += m.GetCounter().GetValue()
			}
		}
	}
	return sum
}

// TestRestartAnnouncesPlan checks that a restarted primary announces a plan that it had stored but not yet
// announced.
func TestRestartAnnouncesPlan(t *testing.T) {
	longtest.MarkUnlessRace(t)
	t.Parallel()
	c := startRegions(t, threePlaces, threeRegions()[:2])
	us, eu := c.list[0], c.list[1]
	before := us.State.Publisher.Load()
	b := must[*configs.Bundle](t)(resource.Apply(before.Bundle, api.ResourceEdit{Changes: []api.ResourceChange{
		{Action: api.ActionUpdate, Kind: "location", Name: "westus2", Set: []api.Assignment{{Key: "sku.capacity", Value: 7}}},
	}}))
	v := us.Declare.Plans.Role.NextVersion()
	g := must[*snapshot.Generation](t)(us.Declare.Plans.Status.CompileDraft(api.Bundle{Document: string(b.Document)})).WithVersion(v, before.Source)
	stopped := us.Declare.Plans.LastGood
	c.down(t, us)
	if !stopped.Persist(g) { // as if it had stopped before the announcement
		t.Fatal("not kept")
	}
	us.files.write(t, "service.yaml", string(b.Document))
	c.up(t, us)
	wait(t, "the untold plan at the other node", func() bool { return eu.seq() == v.Seq })
	if time.Since(us.Base.Group.Started()) > patience {
		t.Errorf("took %v", time.Since(us.Base.Group.Started()))
	}
}
