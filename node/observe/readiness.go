package observe

import (
	"time"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/node/base"
	"meridian/node/base/lifecycle"
	"meridian/node/base/members/nodereport"
	"meridian/node/declare"
	"meridian/node/observe/readiness"
	"meridian/node/state"
	"meridian/node/state/snapshot"
)

func newReadiness(b *base.Stage, st *state.Stage, d *declare.Stage, h *Hooks) *readiness.Tracker {
	t := readiness.New(readiness.Options{
		Self: b.Describe(), Existing: b.Config.Cluster != nil && b.Config.Cluster.Existing, Registry: b.Members,
		Live: st.Publisher.Load, PlanRefused: d.Plans.Failures.Refused, KeepsProtection: d.Plans.Failures.KeepsProtection,
		Event: st.Journal.Event, Logger: b.Log,
		Missing: func(l *snapshot.Live) []readiness.Need { return h.missing(b, l) },
		NewestPlan: func() intent.PlanVersion {
			head, _ := b.Heads.Newest()
			return head.Version()
		},
		Changed: func() {
			for _, changed := range h.OnReadiness {
				changed()
			}
			st.Reporter.Send()
		},
	})
	h.Needs.Add(func(l *snapshot.Live) (out []readiness.Need) {
		for _, zone := range d.DNSSEC.Refused(l) {
			why := "it cannot sign the zone " + string(zone)
			out = append(out, readiness.Need{Key: "zone/" + string(zone), Scope: readiness.NameServer, Why: why})
		}
		return out
	})
	b.Group.OnStart(lifecycle.Serve, func() { t.Start(b.Group.Context()) })
	st.Reporter.Fill.Add(func(r *nodereport.Report, l *snapshot.Live) { r.Readiness = t.Report(l) })
	st.Problems.Add(func(*snapshot.Live) []api.Problem { return t.State().Problems(time.Now()) })
	return t
}

// missing lists what this node lacks. l is nil if there is no plan yet.
func (h *Hooks) missing(b *base.Stage, l *snapshot.Live) (out []readiness.Need) {
	if !b.Records.Complete() {
		// If the plan is older than this process, this node is not a founder of the cluster.
		head, _ := b.Heads.Newest()
		out = append(out, readiness.Need{
			Key: readiness.RecordsKey, Scope: readiness.WholeNode,
			Why:    "it has not received all overrides, secrets and subscriptions yet",
			Urgent: head.Writer != b.Records.ID() && b.Heads.NewestAge() > time.Since(b.Group.Started()),
		})
	}
	if l != nil {
		for _, needs := range h.Needs {
			out = append(out, needs(l)...)
		}
	}
	return out
}
