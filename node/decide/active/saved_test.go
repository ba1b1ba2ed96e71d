package active

import (
	"log/slog"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"testing/synctest"

	"meridian/internal/testing/clocktest"
	"meridian/node/base/problems"
	"meridian/node/base/statefile"
	"meridian/node/state/election"
	"meridian/routing"
)

func TestRestoreNoticesLostRecords(t *testing.T) {
	path := t.TempDir()
	var failures int // of the next writes
	run := func(what string, wantOutdated bool, work func(*Service)) {
		t.Helper()
		state, err := statefile.Open(statefile.Options{
			Path: path, Logger: slog.New(slog.DiscardHandler), Problems: &problems.List{},
			Event: func(_, _, _ string, _ ...any) {},
			Fault: func() error {
				if failures--; failures >= 0 {
					return syscall.EIO
				}
				return nil
			},
		})
		if err != nil {
			t.Fatal(err)
		}
		s := &Service{opts: Options{State: state}}
		if got := s.restore(); got != wantOutdated {
			t.Errorf("%s: got outdated %t, want %t", what, got, wantOutdated)
		}
		work(s)
		failures = 100 // as in a crash, nothing more is saved
		err, failures = state.Close(), 0
		if err != nil {
			t.Fatal(err)
		}
	}
	var term uint64
	save := func(s *Service) {
		term++
		s.toSave.Store(&map[routing.ProfileName]election.Saved{"db": {Record: election.Record{Term: term}}})
		s.saveRecords()
	}
	run("first start", false, save)
	run("after a save", false, func(s *Service) {
		failures = 2 // both attempts, but not the marker
		save(s)
	})
	run("after a failed save", true, func(*Service) {})
	run("after another restart", true, save)
	failures = 100
	run("on a disk that still fails", true, func(*Service) {})
	run("after a later save", false, save)
	if err := os.Truncate(filepath.Join(path, stateFile+".current"), 10); err != nil {
		t.Fatal(err)
	}
	run("with the previous generation", true, save)
}

func TestBadDisksAreSavedWithoutWaiting(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		p := newPair(t)
		status := *p.b.outcome().status
		theirs := status.Profiles["db"]
		theirs.DiskFails = true
		status.Sequence, status.Profiles = status.Sequence+1, map[routing.ProfileName]election.ProfileStatus{"db": theirs}

		p.a.saving.Lock() // as during a slow save
		if _, err := p.a.receive(p.b.id, &status); err != nil {
			t.Error(err)
		}
		p.a.saving.Unlock()
		synctest.Wait()
		var saved map[routing.ProfileName]election.Saved
		if p.a.opts.State.Restore(stateFile, "", statefile.JSON(&saved)); saved["db"].BadDisks != eu {
			t.Errorf("got %+v on disk, want %s in BadDisks", saved, eu)
		}
	})
}
