package active

import (
	"maps"
	"time"

	"meridian/gateway/pipeline"
	"meridian/node/base/members"
	"meridian/node/state/election"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// stepInput is what a step reads from other components, before it takes the lock.
type stepInput struct {
	election.Input
	live     *snapshot.Live
	known    []members.Registration
	backends map[routing.ProfileName]pipeline.Readiness
}

// step gives the election some input, if record is not nil, and applies its results to the gates and to the
// Raft group. The outcome has no status before Start, and without a plan.
func (s *Service) step(record func(*election.Election, time.Time)) outcome {
	l := s.opts.Live()
	if l == nil {
		return s.outcome()
	}
	in := &stepInput{
		Members: membersOf(s.opts.Cluster), Leaving: s.opts.Leaving(), ExpectedNodes: s.expectedNodes(),
		FirstPlan: l.Version.Term <= 1 && l.Version.Seq <= 1,
		live:      l, known: s.opts.Cluster.Known(), backends: map[routing.ProfileName]pipeline.Readiness{},
	}
	for _, id := range l.SingleActiveProfiles() {
		name := l.Service.Plan.Profiles[id].Name
		in.backends[name] = s.opts.Backends(name)
	}
	s.mu.Lock()
	var overdue []*ticket
	if s.election != nil {
		if record != nil {
			record(s.election, time.Now())
		}
		overdue = s.stepElection(in)
		s.saveChanges()
		s.replica.Follow(s.election.Membership())
		s.proposeMoves()
	}
	out := s.latest
	s.mu.Unlock()
	for _, t := range overdue {
		t.end(true)
	}
	return out
}

// stepElection returns the requests to abort.
func (s *Service) stepElection(in *stepInput) (overdue []*ticket) {
	if s.viewsOf == nil || in.live.Number > s.viewsOf.Number {
		before := s.views
		s.viewsOf, s.views = in.live, viewsOf(in.live)
		for name := range before {
			if s.views[name] == nil {
				s.gate(name).liftFence()
			}
		}
	}
	in.Views, in.Replica = s.views, s.replica.Replica()
	in.InPlan = func(name routing.ProfileName) bool {
		_, known := s.viewsOf.Structure.ProfileID(name)
		return known && !s.viewsOf.Provisional()
	}
	in.Checks, in.Admitted = map[routing.ProfileName]election.Checks{}, map[routing.ProfileName]time.Time{}
	for changed := true; changed; { // a node's own status is part of its input
		in.Now = time.Now()
		for name := range s.views { // earlier results are out of date if the process was suspended in between
			in.Checks[name], in.Admitted[name] = s.primary.Checks(name), s.gate(name).lastAdmitted()
		}
		results, local := s.election.Step(&in.Input), map[routing.ProfileName]election.Local{}
		for name, r := range results {
			g := s.gate(name).set(in.Now, &r, peersOf(r.Serving, in.known), s.views[name].Delay)
			local[name] = election.Local{
				Ready: in.backends[name] == pipeline.Ready, Broken: in.backends[name] == pipeline.Broken,
				Busy: g.busy, Serving: g.open && !s.closing,
			}
			overdue = append(overdue, g.overdue...)
		}
		s.latest = outcome{
			results: results, leaseUntil: s.election.LeaseUntil(), quorum: s.election.Quorum(), settled: s.election.Settled(),
		}
		if s.latest.status, changed = s.election.Publish(local); changed {
			s.Wake()
		}
	}
	return overdue
}

// proposeMoves proposes the leader's changes, unless it has just done so.
func (s *Service) proposeMoves() {
	moves := s.election.Moves()
	if len(moves) > 0 && (!maps.Equal(moves, s.proposed) || time.Since(s.proposedAt) >= proposalInterval) {
		s.proposed, s.proposedAt = moves, time.Now()
		s.replica.Propose(election.NodeID(s.opts.Cluster.ID()), moves)
	}
}

func viewsOf(l *snapshot.Live) map[routing.ProfileName]*election.View {
	out := map[routing.ProfileName]*election.View{}
	for _, id := range l.SingleActiveProfiles() {
		out[l.Service.Plan.Profiles[id].Name] = l.ElectionView(id)
	}
	return out
}
