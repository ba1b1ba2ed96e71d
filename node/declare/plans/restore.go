package plans

import (
	"context"
	"errors"

	"meridian/admin/api"
	"meridian/internal/catalogue"
	"meridian/node/base/planhead"
	"meridian/node/declare/plans/planstore"
)

// restorer restores a superseded plan that protects more than the active one, if that undoes no change.
type restorer struct {
	o       *Options
	history *planstore.History
	changes *executor

	decided string // the superseded version that needs no further attempt
}

// restoreProtection runs on the primary. If both sides of a promotion have changed the plan, an operator must choose.
func (rs *restorer) restoreProtection(ctx context.Context) {
	l, lost := rs.o.Publisher.Load(), rs.history.Unresolved()
	if l == nil || len(lost) != 1 || !rs.changes.role.IsPrimary() {
		return
	}
	v := lost[0].Version()
	version := planhead.ShowVersion(v).Text
	if version == rs.decided || rs.branchedFrom(lost[0]) != l.Version.Hash {
		return
	}
	kept, err := rs.history.Read(v)
	if err != nil { // it has not been copied yet
		return
	}
	rs.decided = version
	g, err := rs.o.Compiler.Compile(kept.Bundle, kept.Source, v, l.Generation)
	if err != nil || len(openings(rs.o, g, l.Generation)) == 0 {
		return
	}
	_, err = rs.changes.execute(ctx, changeRequest{
		To: version, IfMatch: planhead.ShowVersion(l.Version).Text,
		Terms: api.ChangeOptions{
			By: "promotion", Reason: "restore the protection of plan " + version, Wait: api.WaitNone,
			Bypass: []string{catalogue.CheckProtection, catalogue.CheckAccess}, // the old primary has checked these changes
		},
	})
	if err == nil {
		return
	}
	rs.o.Logger.Warn("superseded plan not restored", "version", version, "error", err)
	if refused, ok := errors.AsType[*api.Error](err); ok && refused.Kind == api.Unavailable {
		rs.decided = ""
	}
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
