package active

import (
	"context"
	"maps"
	"slices"
	"time"

	"meridian/admin/api"
	"meridian/configs"
	"meridian/internal/backoff"
	"meridian/internal/catalogue"
	"meridian/node/state/election"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

type moves = map[routing.ProfileName]election.Move

// testDisks returns, for each move that cannot be saved, the locations whose disks have failed the test.
func (s *Service) testDisks(ctx context.Context, all moves) (map[routing.ProfileName]election.Locations, error) {
	running, failures := map[routing.ProfileName]election.DiskTest{}, map[routing.ProfileName]election.Locations{}
	s.step(func(e *election.Election, _ time.Time) {
		for name, move := range all {
			running[name] = e.TestDisks(name, move)
		}
	})
	for {
		s.step(func(e *election.Election, _ time.Time) {
			maps.DeleteFunc(running, func(name routing.ProfileName, t election.DiskTest) bool {
				failed, done := e.DiskResult(name, t)
				if done && failed != "" {
					failures[name] = failed
				}
				return done
			})
		})
		if len(running) == 0 || !backoff.Sleep(ctx.Done(), pollInterval) {
			return failures, ctx.Err()
		}
	}
}

// CheckDisks returns an error if a change of the overrides would move a profile, but the move cannot be saved.
func (s *Service) CheckDisks(ctx context.Context, next *snapshot.Live) error {
	all, views := moves{}, viewsOf(next)
	s.step(func(e *election.Election, _ time.Time) {
		for name, v := range views {
			if move := e.MoveUnder(name, v); move.To != "" {
				all[name] = move
			}
		}
	})
	failures, err := s.testDisks(ctx, all)
	if err != nil || len(failures) == 0 {
		return err
	}
	name := slices.Min(slices.Collect(maps.Keys(failures)))
	risk := "The active location would stay in use. Repair the disks first. To apply the change anyway,"
	if all[name].Cause == election.CauseForced {
		risk = "After a restart, another location could get requests again. Repair the disks first. To activate it anyway, " +
			"keep the application in the other locations stopped until the disks work, and"
	}
	return api.Errorf(api.Conflict, "nodes in %s cannot save that %s becomes the active location of %s. %s "+
		"use --bypass %s with a reason", configs.Listed(failures[name].List()), all[name].To, name, risk, catalogue.CheckStored)
}
