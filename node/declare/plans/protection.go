package plans

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"meridian/cluster/intent"
	"meridian/configs/plandiff"
	"meridian/internal/catalogue"
	"meridian/node/base/members"
	"meridian/node/base/planhead"
	"meridian/node/declare/plans/planstore"
	"meridian/node/state/safety"
	"meridian/node/state/snapshot"
)

// openings describes the ways in which g lets in clients that before refuses. before may be nil.
func openings(o *Options, before, g *snapshot.Generation) []string {
	if before == nil || before.Bundle.Hash == g.Bundle.Hash {
		return nil
	}
	widened := before.Service.WidenedSources(g.Service)
	if before.Bundle.SameExcept(g.Bundle, "profiles", "records") { // ExternalDNS makes many such changes
		return widened
	}
	hasBackend := func(n members.Registration) bool { return n.Has(intent.RoleGateway) && !n.NoBackend }
	hasDefault := o.HasDefaultBackend || slices.ContainsFunc(o.Members.Others(), hasBackend)
	return append(before.Service.OpenedBy(g.Service, hasDefault, o.Subscriptions()), widened...)
}

// lostProtection is like openings for a plan that g supersedes, and also covers the admin API.
func lostProtection(o *Options, superseded, g *snapshot.Generation) []string {
	lost := openings(o, superseded, g)
	if plandiff.GrantsAccess(superseded.Bundle, g.Bundle) {
		changes := plandiff.AccessChanges(superseded.Bundle, g.Bundle)
		lost = append(lost, "the admin API would accept other callers ("+strings.Join(changes, ", ")+")")
	}
	return lost
}

// checkProtection fails if g lets more clients in than before, unless its document confirms that.
// The confirmation names the version of before, so it is never valid for a later change.
func checkProtection(o *Options, before, g *snapshot.Generation) []safety.Violation {
	opened := openings(o, before, g)
	if len(opened) == 0 {
		return nil
	}
	version := planhead.ShowVersion(before.Version).Text
	if g.Service.AllowOpening == version {
		return nil
	}
	return []safety.Violation{{Rule: catalogue.CheckProtection, Text: fmt.Sprintf(
		"the plan lets more clients in: %s%s%q in the service document, or apply it with --bypass %s",
		listOpenings(opened), allowOpeningAdvice, version, catalogue.CheckProtection)}}
}

const allowOpeningAdvice = ". If that is intended, set safety.allowOpening: "

// confirmation returns what advice must add to a command that replaces active with g.
func confirmation(o *Options, active, g *snapshot.Generation) string {
	if opened := openings(o, active, g); len(opened) > 0 {
		return fmt.Sprintf(" --bypass %s. That lets more clients in: %s", catalogue.CheckProtection, listOpenings(opened))
	}
	return ""
}

// supersededComparison describes a superseded plan in relation to the active one.
type supersededComparison struct {
	active       string // the hash of the active plan
	confirmation string // says whom restoring or dismissing it lets in
	protectsMore bool
}

// compareSuperseded returns the zero value until this node has the document of the plan.
func (st *Status) compareSuperseded(v intent.PlanVersion) (out supersededComparison) {
	l := st.o.Publisher.Load()
	if last, known := st.confirmations.Load(v.Hash); known && last.(supersededComparison).active == planHash(l) {
		return last.(supersededComparison)
	}
	kept, err := st.history.Read(v)
	if err != nil || l == nil {
		return out
	}
	if g, err := st.o.Compiler.Compile(kept.Bundle, kept.Source, v, l.Generation); err == nil {
		out.confirmation = confirmation(st.o, l.Generation, g)
		if lost := lostProtection(st.o, g, l.Generation); len(lost) > 0 {
			out.confirmation += ". Dismissing it lets more clients in: " + listOpenings(lost)
			out.protectsMore = true
		}
	}
	out.active = planHash(l)
	st.confirmations.Store(v.Hash, out)
	return out
}

func listOpenings(opened []string) string { return strings.Join(firstOf(opened, 10), "; ") }

var errReopens = errors.New("it supersedes the active plan and lets more clients in")

// checkSuperseding refuses the plan g of another branch if it lacks a protection that the active plan has. Its primary
// never saw the active plan, so nobody has confirmed that. Dismissing the superseded plan does.
func (fo *Follower) checkSuperseding(before *snapshot.Live, g *snapshot.Generation, h planhead.Head) error {
	if before == nil || before.Provisional() {
		return nil
	}
	v, ancestry := before.Version, h.Ancestry()
	active, _ := fo.history.Find(v)
	superseded := v.Seq >= h.Seq || ancestry.ReachesBackTo(v) && !ancestry.Contains(v, active.WriterID)
	parent, _ := fo.history.Find(active.Parent)
	addsNothing := active.Hash == active.Parent.Hash && ancestry.Contains(active.Parent, parent.WriterID)
	if !superseded || active.Standalone || addsNothing || h.Resolved.Contains(v, active.WriterID) {
		return nil
	}
	if opened := lostProtection(fo.o, before.Generation, g); len(opened) > 0 {
		return fmt.Errorf("%w: %s. To restore the active plan "+
			"on all nodes, run: %s. To accept the other one, run: meridian plan dismiss %s",
			errReopens, listOpenings(opened), planstore.RestoreCommand(v), planhead.ShowVersion(v).Text)
	}
	return nil
}
