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
	// maxSaveWait is much shorter than a lease, so that a hung disk closes no gateway.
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

// saveChanges saves what the latest step has changed, and reports whether the state on the disk has changed.
func (s *Service) saveChanges() (changed bool) {
	if voters := s.latest.status.Electorates; !reflect.DeepEqual(voters, s.voters) {
		s.voters = voters
		s.awaitSave(s.opts.State.StartSave(votersFile, voters, savedSize, func() {}))
	}
	if now := s.election.Saved(); !maps.Equal(s.saved, now) {
		s.saved = now
		s.awaitSave(s.startSave())
	}
	onDisk := s.onDisk.Load()
	return onDisk != nil && s.election.SetDisk(*onDisk)
}

func (s *Service) startSave() (attempted <-chan struct{}) {
	value := s.saved
	return s.opts.State.StartSave(stateFile, value, max(len(value), 1)*savedSize, func() {
		s.onDisk.Store(&value)
		s.Wake()
	})
}

// awaitSave holds back this node's status during a save, for up to maxSaveWait. It does not wait
// while the disk is still busy with an overdue save.
func (s *Service) awaitSave(attempted <-chan struct{}) {
	if s.overdueSave != nil {
		select {
		case <-s.overdueSave:
		default:
			return
		}
	}
	select {
	case <-attempted:
	case <-time.After(maxSaveWait):
		s.overdueSave = attempted
	}
}
