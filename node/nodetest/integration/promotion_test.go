package integration

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/internal/testing/longtest"
	"meridian/internal/testing/porttest"
	"meridian/node/base/planhead"
)

// noWait are the terms of a change that does not wait for other nodes.
func noWait() api.ChangeOptions {
	return api.ChangeOptions{By: "alice", Reason: "test", Wait: api.WaitNone}
}

// shop is the address that a node answers for the profile of plain.
func (r *member) shop(t *testing.T) string {
	t.Helper()
	return addrs(t, r.Node, "shop.gtm.test.")
}

// shopPlan is plain with the locations of threeRegions.
func shopPlan(address string) string {
	return plain(address) + "locations: [{name: West US 2, primary: true}, {name: West Europe}, {name: Japan East}]\n"
}

func (r *member) apply(t *testing.T, address string, terms api.ChangeOptions) (api.Change, error) {
	t.Helper()
	return r.Declare.Plans.Editor.PutPlan(t.Context(), api.Bundle{Document: shopPlan(address)}, "", terms)
}

// allServe waits until the running nodes answer an address from the same plan.
func (c *regionSet) allServe(t *testing.T, address string) {
	t.Helper()
	running := slices.DeleteFunc(slices.Clone(c.list), func(r *member) bool { return r.Node == nil })
	wait(t, "all nodes answer "+address, func() bool {
		return !slices.ContainsFunc(running, func(r *member) bool {
			return r.seq() == 0 || r.seq() != running[0].seq() || r.shop(t) != address
		})
	})
}

func hasFinding(c api.Change, rule string) bool {
	return slices.ContainsFunc(c.Findings, func(f api.Finding) bool { return f.Rule == rule && f.Severity == "warning" })
}

// promoteWithWarning promotes a node, and requires a warning from the dry run
// and from the promotion.
func promoteWithWarning(t *testing.T, at *member, node, rule string, bypass ...string) {
	t.Helper()
	for _, dryRun := range []bool{true, false} {
		terms, before := noWait(), at.term()
		terms.DryRun, terms.Bypass = dryRun, bypass
		if out := must[api.Change](t)(at.Declare.Plans.Editor.Promote(t.Context(), node, terms)); !hasFinding(out, rule) {
			t.Errorf("promoting %s, dry run %t: got findings %+v, want %s", node, dryRun, out.Findings, rule)
		}
		if dryRun && at.term() != before {
			t.Errorf("the dry run changed the term to %d", at.term())
		}
	}
}

// TestUnchangedFileIsNotProposed follows two nodes, each with its own file,
// through promotions and restarts.
func TestUnchangedFileIsNotProposed(t *testing.T) {
	longtest.MarkUnlessRace(t)
	t.Parallel()
	c := startRegions(t, shopPlan("192.0.2.1"), threeRegions()[:2])
	us, eu := c.list[0], c.list[1]
	restart := func(r *member, whileStopped func()) {
		c.down(t, r)
		whileStopped()
		c.up(t, r)
		c.awaitReachable(t)
	}
	edit := func(r *member, address string) func() {
		return func() { r.files.write(t, "service.yaml", shopPlan(address)) }
	}
	// staysAt restarts the primary and checks that it has looked at its file in vain.
	staysAt := func(r *member, address string, whileStopped func()) {
		t.Helper()
		seq := r.seq()
		restart(r, whileStopped)
		wait(t, r.name+" reads its file", func() bool { return r.seq() != seq || hasEvent(r.Node, "plan_file_ignored", "only what you edit") })
		must[api.AnswerChanges](t)(r.Reload(t.Context())) // as on SIGHUP
		if r.seq() != seq || r.shop(t) != address {
			t.Fatalf("%s: got plan %d with %s, want plan %d with %s", r.name, r.seq(), r.shop(t), seq, address)
		}
	}
	withoutRecord := func() { // as in the data directory of an earlier release
		must[struct{}](t)(struct{}{}, os.Remove(eu.files.path("data/planfile.current")))
		os.Remove(eu.files.path("data/planfile.previous"))
	}

	eu.lines = []string{"service: service.yaml"}
	restart(eu, edit(eu, "192.0.2.9"))
	edit(us, "192.0.2.2")()
	c.allServe(t, "192.0.2.2")
	promoteWithWarning(t, us, "eu-1", "plan_file_differs")
	staysAt(eu, "192.0.2.2", func() {})
	staysAt(eu, "192.0.2.2", edit(eu, "192.0.2.9")) // written again with the same content
	staysAt(eu, "192.0.2.2", func() {
		withoutRecord()
		must[struct{}](t)(struct{}{}, os.Chtimes(eu.files.path("service.yaml"), time.Time{}, time.Now().Add(-time.Hour)))
	})
	staysAt(eu, "192.0.2.2", func() { withoutRecord(); edit(eu, "192.0.2.1")() }) // a new copy of an earlier plan

	restart(eu, func() { withoutRecord(); edit(eu, "192.0.2.3")() })
	c.allServe(t, "192.0.2.3")
	restart(eu, edit(eu, "192.0.2.1")) // a deliberate return to an earlier plan
	c.allServe(t, "192.0.2.1")

	promoteWithWarning(t, us, "us-1", "plan_file_differs")
	restart(us, func() {})
	us.files.write(t, "service.yaml", shopPlan("192.0.2.2")+"nameServerTTL: 2h\n")
	wait(t, "the other edit", func() bool { return us.State.Publisher.Load().Bundle.Section("nameServerTTL") != "" })
	c.allServe(t, "192.0.2.1")
}

// promoteWithoutProtection promotes eu-1, which has missed the plan that protects an API. us-1 is left down.
// The document ends with before at first, and then with after.
func promoteWithoutProtection(t *testing.T, before, after string) (c *regionSet, lost api.PlanVersion) {
	t.Helper()
	c = startRegions(t, shopPlan("192.0.2.1")+before, byAPI()[:2])
	us, eu := c.list[0], c.list[1]
	c.awaitReachable(t)
	c.down(t, eu)
	for _, address := range []string{"192.0.2.2", "192.0.2.3"} {
		protected := api.Bundle{Document: shopPlan(address) + after}
		must[api.Change](t)(us.Declare.Plans.Editor.PutPlan(t.Context(), protected, "", noWait()))
	}
	lost = us.plan(t).Version
	c.down(t, us)
	c.up(t, eu)
	promoteWithWarning(t, eu, "eu-1", "primary_unreachable")
	return c, lost
}

const (
	openShop      = "apis: [{name: shop, serviceUrl: 'http://127.0.0.1:9'}]\n"
	protectedShop = "apis: [{name: shop, serviceUrl: 'http://127.0.0.1:9', subscriptionRequired: true}]\n"
)

func TestPromotionWithoutChangesRestoresProtection(t *testing.T) {
	t.Parallel()
	const pipeline = "access: {workloads: [{name: ci, issuer: 'http://127.0.0.1:9', audience: m, " +
		"rules: [{claims: {sub: [a]}, role: admin}]}]}\n"
	for name, ends := range map[string][2]string{"key": {openShop, protectedShop}, "access": {pipeline, ""}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, _ := promoteWithoutProtection(t, ends[0], ends[1])
			us, eu := c.list[0], c.list[1]
			c.up(t, us)
			c.allServe(t, "192.0.2.3")
			wait(t, "one plan, and nothing left to resolve", func() bool {
				problems := statusOf(t, us.Node, "plan_refused") + statusOf(t, eu.Node, "plan_superseded")
				return us.plan(t).Version == eu.plan(t).Version && problems == ""
			})
		})
	}
}

// TestPromotionReopensNothing changes the plan on both sides, so an operator must choose.
func TestPromotionReopensNothing(t *testing.T) {
	t.Parallel()
	c, lost := promoteWithoutProtection(t, openShop, protectedShop)
	us, eu := c.list[0], c.list[1]
	must[api.Change](t)(eu.Declare.Plans.Editor.PutPlan(t.Context(), api.Bundle{Document: shopPlan("192.0.2.4") + openShop}, "", noWait()))
	c.up(t, us)
	wait(t, "us-1 refuses the plan, and eu-1 reports the other", func() bool {
		return strings.Contains(statusOf(t, us.Node, "plan_refused"), "API shop would lose its subscription key") &&
			strings.Contains(statusOf(t, eu.Node, "plan_superseded"), lost.Text)
	})
	if got := us.plan(t).Version; got != lost {
		t.Errorf("us-1 serves plan %s, want %s", got.Text, lost.Text)
	}
	wait(t, "the warning about a dismissal", func() bool {
		return strings.Contains(statusOf(t, eu.Node, "plan_superseded"), "Dismissing it lets more clients in")
	})
	if got := statusOf(t, us.Node, "node_not_ready"); got != "" {
		t.Errorf("us-1 leaves its clients to eu-1: %s", got)
	}
	must[api.Change](t)(eu.Declare.Plans.Editor.DismissPlan(t.Context(), lost.Text, noWait()))
	wait(t, "us-1 follows after the dismissal", func() bool { return us.plan(t).Version == eu.plan(t).Version })
}

// TestSupersededPlan loses an acknowledged plan by a promotion. Every node must
// report it until an operator restores or dismisses it.
func TestSupersededPlan(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct{ name, source, want string }{
		{"restore", "api", "192.0.2.3"},
		{"restore", "file", "192.0.2.3"},
		{"dismiss", "api", "192.0.2.1"},
	} {
		t.Run(tt.name+" "+tt.source, func(t *testing.T) {
			t.Parallel()
			list := threeRegions()
			for _, r := range list {
				r.lines = []string{"planSource: " + tt.source}
			}
			c := startRegions(t, shopPlan("192.0.2.1"), list)
			us, eu, jp := list[0], list[1], list[2]
			first := us.plan(t).Version
			c.down(t, eu, jp)
			_, err := us.apply(t, "192.0.2.2", noWait())
			wantRefusal(t, "a primary in the minority", err, api.Conflict, "--bypass majority")
			for _, address := range []string{"192.0.2.2", "192.0.2.3"} {
				if tt.source == "file" {
					us.files.write(t, "service.yaml", shopPlan(address))
				}
				terms := noWait()
				terms.Bypass = []string{"majority"}
				must[api.Change](t)(us.apply(t, address, terms))
				c.allServe(t, address)
			}
			lost := us.plan(t).Version
			c.down(t, us)
			c.up(t, eu)
			_, err = eu.Declare.Plans.Editor.Promote(t.Context(), "eu-1", noWait())
			wantRefusal(t, "one location of three", err, api.Conflict, "--bypass majority")
			promoteWithWarning(t, eu, "eu-1", "primary_unreachable", "majority")
			if got := serial(t, eu.Node); uint64(got) <= lost.Seq {
				t.Errorf("got serial %d after the promotion, but the old primary has used all up to %d", got, lost.Seq)
			}
			c.up(t, us)
			c.up(t, jp)
			c.awaitReachable(t)
			c.allServe(t, "192.0.2.1")

			command := "meridian plan rollback " + lost.Text + " --reason restore"
			for _, r := range list {
				wait(t, r.name+" reports the plan", func() bool {
					return strings.HasSuffix(statusOf(t, r.Node, "plan_superseded"), command) && hasEvent(r.Node, "plan_superseded", command)
				})
				var h []api.PlanEntry
				wait(t, r.name+" lists both superseded plans", func() bool {
					h = must[[]api.PlanEntry](t)(r.Declare.Plans.Archive.PlanHistory(t.Context(), 10, nil))
					return len(h) >= 4
				})
				if len(h) != 4 || h[0].Parent == nil || *h[0].Parent != first || h[0].Superseded ||
					h[1].Restore != command || !h[2].Superseded || h[2].Restore != "" || h[3].Superseded {
					t.Errorf("%s: got the history %+v", r.name, h)
				}
			}

			wait(t, "jp-1 has the document", func() bool {
				files, _ := filepath.Glob(jp.files.path("data/plan-1-3*.current"))
				return len(files) > 0
			})
			c.down(t, us)
			_, err = jp.Declare.Plans.Editor.DismissPlan(t.Context(), first.Text, noWait())
			wantRefusal(t, "dismissing an ancestor", err, api.Conflict, "not superseded")
			if tt.name == "restore" {
				must[api.Change](t)(jp.Declare.Plans.Editor.RollbackPlan(t.Context(), lost.Text, noWait()))
			} else {
				must[api.Change](t)(jp.Declare.Plans.Editor.DismissPlan(t.Context(), lost.Text, noWait()))
			}
			c.allServe(t, tt.want)
			if tt.source == "api" { // us-1 misses the plan that resolved the problem
				next := api.Bundle{Document: shopPlan("192.0.2.4"), Overwrite: []string{api.OverwriteAll}}
				must[api.Change](t)(eu.Declare.Plans.Editor.PutPlan(t.Context(), next, "", noWait()))
			}
			c.up(t, us)
			for _, r := range list {
				wait(t, "the problem ends at "+r.name, func() bool { return r.seq() == eu.seq() && statusOf(t, r.Node, "plan_superseded") == "" })
			}
		})
	}
}

// TestRefusedPlanChangesNothing checks that an error means that no node serves
// the change, also after a restart.
func TestRefusedPlanChangesNothing(t *testing.T) {
	longtest.MarkUnlessRace(t)
	t.Parallel()
	c := startRegions(t, shopPlan("192.0.2.1"), byAPI())
	c.awaitReachable(t)
	us, eu := c.list[0], c.list[1]
	long := noWait()
	long.Reason = strings.Repeat("障", 400)
	for _, r := range c.list {
		_, err := r.apply(t, "192.0.2.2", long)
		wantRefusal(t, "apply at "+r.name, err, api.Invalid, "1200 bytes")
		_, err = r.Declare.Plans.Editor.RollbackPlan(t.Context(), "1", long)
		wantRefusal(t, "rollback at "+r.name, err, api.Invalid, "1200 bytes")
		_, err = r.Declare.Plans.Editor.Promote(t.Context(), "eu-1", long)
		wantRefusal(t, "promotion at "+r.name, err, api.Invalid, "1200 bytes")
	}

	c.down(t, eu)
	wait(t, "us-1 is alone", func() bool { return len(us.Base.Members.Reachable()) == 0 })
	for _, dryRun := range []bool{true, false} {
		terms := noWait()
		terms.DryRun = dryRun
		_, err := us.Declare.Plans.Editor.Promote(t.Context(), "eu-1", terms)
		wantRefusal(t, "promoting a dead node", err, api.Unavailable, "eu-1 cannot be promoted because node us-1 cannot reach it")
	}
	for _, blob := range []string{"plan-1-2", planhead.File} { // the disk fills up at either step
		obstacle := us.files.path("data/" + blob + ".new")
		must[struct{}](t)(struct{}{}, os.MkdirAll(obstacle+"/taken", 0o700))
		_, err := us.apply(t, "192.0.2.2", noWait())
		wantRefusal(t, "apply without room for "+blob, err, api.Unavailable, "the change was not applied")
		must[struct{}](t)(struct{}{}, os.RemoveAll(obstacle))
	}
	c.down(t, us)
	c.up(t, us)
	if us.seq() != 1 || us.shop(t) != "192.0.2.1" {
		t.Errorf("got plan %d with %s, want the first plan", us.seq(), us.shop(t))
	}

	long = noWait()
	long.By = strings.Repeat("障", 400) // the name in a client certificate
	must[api.Change](t)(us.apply(t, "192.0.2.3", long))
	c.up(t, eu)
	c.allServe(t, "192.0.2.3")
}

// TestFirstNodeWithoutDocument starts a node without a service document first in
// the primary location.
func TestFirstNodeWithoutDocument(t *testing.T) {
	t.Parallel()
	for _, location := range []string{"West US 2", "West Europe"} {
		t.Run("the document is in "+location, func(t *testing.T) {
			t.Parallel()
			with := &member{name: "with", display: location, roles: "dns"}
			without := &member{name: "without", display: "West US 2", roles: "dns"}
			c := &regionSet{list: []*member{with, without}, join: porttest.Reserve(t, "127.0.0.1").String(), key: randomKey()}
			for _, r := range []*member{without, with} {
				r.files = newNodeDir(t, shopPlan("192.0.2.1"))
				r.files.write(t, "gossip.key", c.key)
				r.files.write(t, "secrets.key", strings.Repeat("1e", 32)+"\n")
				c.up(t, r)
				t.Cleanup(func() { c.down(t, r) })
			}
			wait(t, "the first plan, or the end of a stand-in's delay", func() bool { return with.seq() > 0 || time.Since(with.Base.Group.Started()) > 10*time.Second })
			c.allServe(t, "192.0.2.1")
			if got := without.plan(t).Writer.Name; got != "with" {
				t.Errorf("got the primary %q, want the node with the document", got)
			}
		})
	}
}

// Neither init nor the Helm chart gives a service document to nodes outside the first region.
func TestPromotedNodeWithoutDocumentAcceptsPlans(t *testing.T) {
	longtest.MarkUnlessRace(t)
	t.Parallel()
	c := startRegions(t, shopPlan("192.0.2.1"), threeRegions())
	us, eu, jp := c.list[0], c.list[1], c.list[2]
	c.awaitReachable(t)
	c.down(t, us)
	promoteWithWarning(t, jp, "eu-1", "plan_file_missing")
	wait(t, "jp-1 shows the source of the new primary", func() bool { p := jp.plan(t); return p.Source == "api" && p.File == "" })
	must[api.Change](t)(jp.apply(t, "192.0.2.2", noWait()))
	c.up(t, us)
	c.awaitReachable(t)
	c.allServe(t, "192.0.2.2")

	promoteWithWarning(t, eu, "us-1", "plan_file_differs")
	wait(t, "jp-1 names the file", func() bool { p := jp.plan(t); return p.Source == "file" && p.File == us.files.path("service.yaml") })
	c.allServe(t, "192.0.2.2")
	us.files.write(t, "service.yaml", shopPlan("192.0.2.3"))
	wait(t, "the conflict with the other edit", func() bool { return strings.Contains(statusOf(t, us.Node, "plan_rejected"), "--overwrite") })
	resolved := api.Bundle{Document: shopPlan("192.0.2.3"), Overwrite: []string{api.OverwriteAll}}
	must[api.Change](t)(jp.Declare.Plans.Editor.PutPlan(t.Context(), resolved, "", noWait()))
	c.allServe(t, "192.0.2.3")
}
