package plans

import (
	"context"
	"time"

	"meridian/admin/api"
	"meridian/internal/backoff"
	"meridian/internal/catalogue"
	"meridian/node/base/planhead"
	"meridian/node/declare/plans/planstore"
)

// restoredBy is the author of the plans that a restorer commits. They never end the trial of another change.
const restoredBy = "promotion"

// restorer restores a superseded plan that protects more than the active one, if that undoes no change.
type restorer struct {
	o       *Options
	history *planstore.History
	changes *executor
	status  *Status

	failures int
	retryAt  time.Time
}

// restoreProtection runs on the primary. If both sides of a promotion have changed the plan, an operator must choose.
func (rs *restorer) restoreProtection(ctx context.Context) {
	l, lost := rs.o.Publisher.Load(), rs.history.Unresolved()
	if l == nil || len(lost) != 1 || !rs.changes.role.IsPrimary() || time.Now().Before(rs.retryAt) {
		return
	}
	v, held := lost[0].Version(), rs.changes.failures.held.Load()
	hasChanged := rs.branchedFrom(lost[0]) != l.Version.Hash || held != nil && held.Version.Hash != v.Hash
	if hasChanged || !rs.status.compareSuperseded(v).protectsMore {
		return
	}
	version := planhead.ShowVersion(v).Text
	checked := []string{catalogue.CheckProtection, catalogue.CheckAccess} // by the old primary
	for _, check := range catalogue.Checks() {
		if check.Traffic {
			checked = append(checked, check.Name)
		}
	}
	_, err := rs.changes.execute(ctx, changeRequest{
		To: version, IfMatch: planhead.ShowVersion(l.Version).Text,
		Terms: api.ChangeOptions{
			By: restoredBy, Reason: "restore the protection of plan " + version, Wait: api.WaitNone, Bypass: checked,
		},
	})
	if err == nil {
		rs.failures = 0
		return
	}
	rs.o.Logger.Warn("superseded plan not restored", "version", version, "error", err)
	rs.retryAt = time.Now().Add(backoff.Delay(5*time.Second, time.Hour, rs.failures))
	rs.failures++
}

// branchedFrom returns the hash of the last plan before the superseded ones that led to p.
func (rs *restorer) branchedFrom(p planstore.Entry) string {
	for {
		parent, _ := rs.history.Find(p.Parent)
		if !parent.Superseded || parent.Seq >= p.Seq {
			return p.Parent.Hash
		}
		p = parent
	}
}
