package active

import (
	"maps"
	"slices"

	"meridian/internal/storage/store"
	"meridian/node/base/statefile"
	"meridian/node/state/election"
)

const (
	// savedSize is the disk space that is reserved for each profile, so that a node with a full disk still
	// remembers an activation after a restart.
	savedSize = 1024
	// Data format 2 had these files in place of statefile.Active.
	format2Records, format2Voters = "active", "active-voters"
)

// restore loads the state of the elections.
func (s *Service) restore() (saved election.Saved) {
	const consequence = "the active locations are taken from the other nodes"
	files := s.opts.State
	if !files.Restore(statefile.Active, consequence, statefile.JSON(&saved)) {
		files.Restore(format2Records, consequence, func(g store.Generation) (err error) {
			saved, err = election.Migrate(g.Data)
			return err
		})
	}
	if files.Exists(statefile.Restored) {
		saved = saved.FromBackup()
	}
	s.saved = saved
	obsolete := []string{format2Records, format2Voters, statefile.Restored}
	if slices.ContainsFunc(obsolete, files.Exists) && files.SaveJSON(statefile.Active, saved) == nil {
		for _, name := range obsolete {
			files.LogSaveError(name, files.Disk().Remove(name))
		}
	}
	return saved
}

// saveChanges starts to save what the latest step has changed. Nothing waits for that: the Raft log makes a move
// durable, and a node that starts serves only after it has heard from the others.
func (s *Service) saveChanges() {
	now, before := s.election.Saved(), s.saved
	same := now.State.Group == before.State.Group && now.State.Index == before.State.Index &&
		now.Restored == before.Restored && now.Unverified == before.Unverified && maps.Equal(now.Claims, before.Claims)
	if !same {
		s.saved = now
		s.opts.State.StartSave(statefile.Active, now, (len(now.State.Records)+2)*savedSize, func() {})
	}
}
