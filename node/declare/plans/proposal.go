package plans

import (
	"meridian/admin/api"
	"meridian/configs"
	"meridian/node/base/planhead"
	"meridian/node/state/snapshot"
)

// proposal is a plan that is about to be committed.
type proposal struct {
	bundle *configs.Bundle
	amend  func(*snapshot.Live, *proposal) (*configs.Bundle, error) // if not nil, derives bundle from the active plan
	source string
	by     string
	reason string
	bypass []string // safety checks to skip
	term   uint64   // new term if this is a promotion, otherwise 0

	whole    bool           // the author gave a whole document or a version, and not an edit
	rollback bool           // the author gave a version or a change to undo
	profiles []string       // if not empty, the author may change only the objects of these profiles
	grants   []string       // with profiles, the address patterns that the author may add
	dismiss  *planhead.Span // superseded plans to dismiss

	urgent bool // it ends the trial of another plan

	// amend sets these.
	document    *submission // nil unless the author gave one
	revertsFrom uint64      // see planhead.Head
	undoes      string      // the ID of a change
	notes       []string    // for the author

	change *api.Change // if not nil, it is completed, and the plan is pushed to the other nodes
}

// isShared reports whether the outcome of p concerns all operators. A team's edit that is held is
// only refused, and one that succeeds does not settle the plan that is held for someone else.
func (p proposal) isShared() bool { return len(p.profiles) == 0 }

// isFile reports whether p applies this node's service document.
func (p proposal) isFile(o *Options) bool {
	return p.document != nil && p.document.source.Node == o.Node
}

// suspectID identifies p among the plans that have failed their probes or their trial.
func (p proposal) suspectID() string {
	if p.document != nil {
		return p.document.bundle.Hash
	}
	return p.bundle.Hash
}

// changesNothing reports whether committing p would only give the active plan a new
// version.
func (p proposal) changesNothing(before *snapshot.Live) bool {
	return p.term == 0 && p.dismiss == nil && before != nil && p.bundle.Hash == before.Version.Hash
}
