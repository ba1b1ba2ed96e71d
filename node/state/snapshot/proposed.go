package snapshot

import (
	"crypto/sha256"

	"meridian/cluster/intent"
	"meridian/configs"
)

// ProposedFile is the file name in the problems of a plan from another node.
const ProposedFile = "plan"

// proposed is the last result of CompileProposed.
type proposed struct {
	sum      [sha256.Size]byte
	replaces intent.PlanVersion
	plan     *Generation
}

// CompileProposed compiles an encoded bundle that the primary has not committed yet. The
// primary sends it for two checks, which share one result. prev may be nil.
func (c *Compiler) CompileProposed(encoded []byte, prev *Generation) (*Generation, error) {
	next := &proposed{sum: sha256.Sum256(encoded)}
	var active *configs.Bundle
	if prev != nil {
		next.replaces, active = prev.Version, prev.Bundle
	}
	last := c.proposed.Swap(nil)
	repeated := last != nil && last.sum == next.sum && last.replaces == next.replaces
	if repeated && last.plan.GeoUpToDate() && c.UpToDate(last.plan) {
		return last.plan, nil
	}
	b, err := configs.DecodeSuccessor(active, ProposedFile, encoded)
	if err != nil {
		return nil, err
	}
	if next.plan, err = c.Compile(b, "cluster", intent.PlanVersion{}, prev); err == nil {
		c.proposed.Store(next)
	}
	return next.plan, err
}
