package active

import (
	"maps"
	"reflect"
	"time"

	"meridian/node/base/statefile"
	"meridian/node/state/election"
	"meridian/routing"
)

const (
	stateFile  = "active"
	votersFile = "active-voters"
	// savedSize is the disk space that is reserved for each profile and for the voters, so that a node with a
	// full disk still remembers a failover after a restart.
	savedSize = 1024
	// maxSaveWait is how long a step waits for the disk. It is much shorter than a lease, so that a hung disk
	// closes no gateway.
	maxSaveWait = time.Second
)

type savedState = map[routing.ProfileName]election.Saved

// restore loads the state of the elections.
func (s *Service) restore() {
	s.opts.State.Restore(stateFile, "the active locations are taken from the other nodes", statefile.JSON(&s.saved))
	s.opts.State.Restore(votersFile, "the voters are taken from the other nodes", statefile.JSON(&s.voters))
	if s.onDisk.Store(new(s.saved)); len(s.saved) > 0 {
		<-s.startSave() // this reserves space in a file of an earlier release
	}
}

// saveChanges saves what the latest step has changed, and reports whether the election has to step again.
// A save that outlasts the deadline continues in the background, and later changes wait for it.
func (s *Service) saveChanges(deadline time.Time) (changed bool) {
	if s.saving == nil {
		if s.saving = s.startNextSave(); s.saving != nil {
			select {
			case <-s.saving:
			case <-time.After(time.Until(deadline)):
				go func(saving <-chan struct{}) { <-saving; s.Wake() }(s.saving)
			}
		}
	}
	select {
	case <-s.saving:
		s.saving, changed = nil, true
		s.election.SaveEnded(s.saved, s.voters)
	default:
	}
	onDisk := s.onDisk.Load()
	return onDisk != nil && s.election.SetDisk(*onDisk) || changed
}

// flush hands over the changes that still wait for a slow disk, so that closing the data directory saves them.
func (s *Service) flush() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for next := s.startNextSave(); next != nil; next = s.startNextSave() {
		s.saving = next
	}
}

// startNextSave returns nil if nothing has changed.
func (s *Service) startNextSave() (attempted <-chan struct{}) {
	if voters := s.election.Voters(); !reflect.DeepEqual(voters, s.voters) {
		s.voters = voters
		return s.opts.State.StartSave(votersFile, voters, savedSize, func() {})
	}
	if now := s.election.Saved(); !maps.Equal(s.saved, now) {
		s.saved = now
		s.election.SaveStarted(now)
		return s.startSave()
	}
	return nil
}

func (s *Service) startSave() (attempted <-chan struct{}) {
	value := s.saved
	return s.opts.State.StartSave(stateFile, value, max(len(value), 1)*savedSize, func() {
		s.onDisk.Store(&value)
		s.Wake()
	})
}
