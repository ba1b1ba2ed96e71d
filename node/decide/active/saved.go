package active

import (
	"maps"
	"reflect"

	"meridian/internal/storage/store"
	"meridian/node/base/statefile"
	"meridian/node/state/election"
)

const (
	stateFile  = "active"
	votersFile = "active-voters"
	// savedSize is the disk space that is reserved for each profile and for the voters, so that a node with a
	// full disk still remembers a failover after a restart.
	savedSize = 1024
)

// restore loads the state of the elections, and reports whether it may lack a later Record. That is the
// case if a save has failed, if the latest generation is unusable, or if the disk fails now.
func (s *Service) restore() (outdated bool) {
	state, latest := s.opts.State, false
	state.Restore(stateFile, "the active locations are taken from the other nodes", func(g store.Generation) error {
		err := statefile.JSON(&s.saved)(g)
		latest = err == nil && !g.Previous
		return err
	})
	state.Restore(votersFile, "the voters are taken from the other nodes", statefile.JSON(&s.voters))
	if state.Disk().Outdated(stateFile) || state.Exists(stateFile) && !latest {
		return true
	}
	s.toSave.Store(new(s.saved))
	return len(s.saved) > 0 && !s.saveRecords() // this also reserves space in a file of an earlier release
}

// saveChanges saves what the latest step has changed. It does not wait if that is only BadDisks, because a slow
// disk changes it often, and would keep this node from renewing leases.
func (s *Service) saveChanges() {
	before, now := s.saved, s.election.Saved()
	sameRecord := func(a, b election.Saved) bool {
		a.BadDisks = b.BadDisks
		return a == b
	}
	if s.saved = now; !maps.Equal(before, now) {
		s.toSave.Store(&now)
		if maps.EqualFunc(before, now, sameRecord) {
			s.opts.Group.Go(func() { s.saveRecords() })
		} else {
			s.saveRecords()
		}
	}
	if voters := s.latest.status.Electorates; !reflect.DeepEqual(voters, s.voters) {
		s.voters = voters
		s.opts.State.SaveOrRetry(votersFile, voters, savedSize)
	}
}

// saveRecords writes the latest value of s.toSave.
func (s *Service) saveRecords() (saved bool) {
	s.saving.Lock()
	defer s.saving.Unlock()
	all := *s.toSave.Load()
	return s.opts.State.SaveOrRetry(stateFile, all, max(len(all), 1)*savedSize)
}
