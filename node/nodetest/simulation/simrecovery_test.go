package simulation

import (
	"bytes"
	"fmt"
	"os"
	"slices"
	"testing"
	"time"

	"meridian/cluster/intent"
	"meridian/internal/testing/longtest"
	"meridian/node/declare/backup"
)

// This file wipes and restores the nodes of a simulation. A disk is only lost
// once its contents are elsewhere too, so every acknowledged change must survive.

// simBackup is a backup that the operator has taken.
type simBackup struct {
	archive []byte
	version intent.PlanVersion
}

// recoverySteps alternates recovery actions with the usual faults and changes.
func (s *simulation) recoverySteps() {
	s.random = true
	steps := append(s.chooseSteps(), s.changePlan, s.toggle, s.promote, s.backUp)
	s.backUp(s.anyRegion())
	s.changePlan(s.anyRegion())
	for range 3 {
		pick(s.rand, s.wipe, s.restoreOne, s.restoreAll)(s.anyRegion())
		for range 8 {
			pick(s.rand, steps...)(s.anyRegion())
			s.pass(s.duration(0, 3*time.Second))
		}
	}
}

func (s *simulation) backUp(r *simRegion) {
	if !r.serving() {
		return
	}
	var archive []byte
	var err error
	p := r.process
	s.unlocked(func() { archive, err = takeBackup(s.t.Context(), p.node) })
	if p.ended.Load() || !s.noError(err) {
		return
	}
	b, err := backup.Verify(bytes.NewReader(archive))
	s.noError(err)
	s.logf("%s provides a backup of plan %s, warnings %q", r.name, b.Plan.Text, b.Warnings)
	s.backups = append(s.backups, simBackup{archive, intent.PlanVersion{Term: b.Plan.Term, Seq: b.Plan.Seq, Hash: b.Plan.Hash}})
}

// loseDisk crashes a node and rebuilds its machine from the first image, whose service
// document must never be applied again.
func (s *simulation) loseDisk(r *simRegion) {
	s.crash(r)
	s.logf("%s loses its disk", r.name)
	s.noError(os.RemoveAll(r.dataDir()))
	s.writeFile(r, "service.yaml", s.document(0))
	r.rebuilt = true
	for _, c := range s.changes {
		c.applied &^= only(r)
	}
}

func (s *simulation) restoreFrom(r *simRegion, b simBackup) {
	s.logf("%s is restored with plan %v", r.name, b.version)
	_, err := backup.Restore(s.t.Context(), s.config(r), bytes.NewReader(b.archive), false)
	s.noError(err)
	s.lastVersion[r.index] = b.version
	s.start(r)
}

// wipe replaces a node with an empty one, which must rejoin without an operator.
func (s *simulation) wipe(r *simRegion) {
	s.withoutEffect(func() { s.loseDisk(r) })
}

// restoreOne restores any earlier backup beside the other nodes. In half of the cases the
// node cannot reach them, and the following steps find it with its old state.
func (s *simulation) restoreOne(r *simRegion) {
	restore := func() {
		s.loseDisk(r)
		s.restoreFrom(r, pick(s.rand, s.backups...))
	}
	if !s.random || s.rand.IntN(2) == 0 {
		s.withoutEffect(restore)
	} else if s.endFaults() {
		s.partition(only(r))
		restore()
	}
}

// restoreAll loses all nodes right after a backup, and restores one or two of them.
func (s *simulation) restoreAll(r *simRegion) {
	s.withoutEffect(func() {
		s.backUp(s.anyRegion())
		for _, lost := range s.regions {
			s.loseDisk(lost)
		}
		// The nodes join through the first two regions.
		for _, restored := range slices.Compact([]*simRegion{s.regions[r.index%2], r}) {
			s.restoreFrom(restored, s.backups[len(s.backups)-1])
		}
	})
}

// withoutEffect checks that a healthy cluster returns to the same plan and overrides after
// an action, with a running node as its primary.
func (s *simulation) withoutEffect(action func()) {
	if !s.endFaults() {
		return
	}
	before := s.regions[0].process.answers
	action()
	if s.settle(); s.failure != "" {
		return
	}
	if now := s.regions[0].process.answers; now.plan != before.plan || now.disabled != before.disabled || now.version.Seq < before.version.Seq {
		s.failf("recovery changed the answers: got %v, want %v", now, before)
	}
	s.within(2*simRejoin, "no running node is the primary", func() bool {
		return slices.ContainsFunc(s.regions, func(r *simRegion) bool { return r.serving() && r.process.node.Declare.Plans.Role.IsPrimary() })
	})
}

func (s *simulation) within(limit time.Duration, failure string, done func() bool) {
	for end := time.Now().Add(limit); s.failure == "" && !done(); s.pass(time.Second) {
		if time.Now().After(end) {
			s.failf("%s after %v", failure, limit)
		}
	}
}

// Each action runs once with the primary and once with another node, whatever the seeds draw.
func TestRecoveryActions(t *testing.T) {
	longtest.Mark(t)
	for region, source := range []string{"file", "api"} {
		t.Run(fmt.Sprint("region=", region), func(t *testing.T) {
			simulate(t, 1, source, func(s *simulation) {
				s.backUp(s.regions[2])
				s.override(s.regions[0], s.regions[1], true)
				for _, action := range []func(*simRegion){s.wipe, s.restoreOne, s.restoreAll} {
					s.changePlan(s.regions[0])
					action(s.regions[region])
				}
			})
		})
	}
}
