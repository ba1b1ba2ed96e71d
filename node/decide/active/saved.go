package active

import (
	"maps"
	"reflect"

	"meridian/internal/storage/store"
	"meridian/node/base/statefile"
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
	return len(s.saved) > 0 && !s.saveRecords() // this also reserves space in a file of an earlier release
}

// saveChanges saves what the latest step has changed.
func (s *Service) saveChanges() {
	if saved := s.election.Saved(); !maps.Equal(saved, s.saved) {
		s.saved = saved
		s.saveRecords()
	}
	if voters := s.latest.status.Electorates; !reflect.DeepEqual(voters, s.voters) {
		s.voters = voters
		s.opts.State.SaveOrRetry(votersFile, voters, savedSize)
	}
}

func (s *Service) saveRecords() (saved bool) {
	return s.opts.State.SaveOrRetry(stateFile, s.saved, max(len(s.saved), 1)*savedSize)
}
