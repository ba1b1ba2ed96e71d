package active

import (
	"maps"
	"reflect"

	"meridian/node/base/statefile"
)

const (
	stateFile  = "active"
	votersFile = "active-voters"
	// savedSize is the disk space that is reserved for each profile and for the voters, so that a node with a
	// full disk still remembers a failover after a restart.
	savedSize = 1024
)

// restore loads the state of the elections.
func (s *Service) restore() {
	s.opts.State.Restore(stateFile, "the active locations are taken from the other nodes", statefile.JSON(&s.saved))
	s.opts.State.Restore(votersFile, "the voters are taken from the other nodes", statefile.JSON(&s.voters))
	if s.onDisk = s.saved; len(s.saved) > 0 {
		s.saveRecords() // this reserves space in a file of an earlier release
	}
}

// saveChanges saves what the latest step has changed, and reports whether it has attempted or completed a save.
func (s *Service) saveChanges() (changed bool) {
	if voters := s.latest.status.Electorates; !reflect.DeepEqual(voters, s.voters) {
		s.voters = voters
		s.opts.State.SaveOrRetry(votersFile, voters, savedSize)
	}
	if now := s.election.Saved(); !maps.Equal(s.saved, now) {
		s.saved, changed = now, true
		s.saveRecords()
	}
	select {
	case <-s.saveDone:
		s.saveDone, s.onDisk, changed = nil, s.saved, true
	default:
	}
	s.election.SetDisk(s.onDisk, s.saveDone != nil)
	return changed
}

func (s *Service) saveRecords() {
	s.saveDone = s.opts.State.SaveOrRetry(stateFile, s.saved, max(len(s.saved), 1)*savedSize)
}
