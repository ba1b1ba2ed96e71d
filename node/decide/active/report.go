package active

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"meridian/admin/api"
	"meridian/configs"
	"meridian/internal/catalogue"
	"meridian/node/base/problems"
	"meridian/node/state/election"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

type results = map[routing.ProfileName]election.Result

func subjectOf(name routing.ProfileName) string { return "profile/" + string(name) }

// announce writes an event for each change of an active location.
func (s *Service) announce(before, after results) {
	for name, r := range after {
		if r.Location != "" && r.Location != before[name].Location {
			s.opts.Logger.Info("active location changed", "profile", name, "location", r.Location, "cause", r.Cause)
			s.opts.Event(catalogue.ActiveLocationChanged, subjectOf(name), "%s is now the active location of %s%s",
				r.Location, name, because(r.Record))
		}
	}
}

// because explains a record in a clause that begins with a comma, or returns "".
func because(r election.Record) string {
	switch r.Cause {
	case election.CauseForced:
		return ", after an activation by an operator"
	case election.CauseWithdrawn:
		return fmt.Sprintf(", because %s was taken out of service", r.Previous)
	case election.CauseDown:
		return fmt.Sprintf(", because %s was down", r.Previous)
	case election.CausePreferred:
		return fmt.Sprintf(", because it is preferred to %s and can be used again", r.Previous)
	case election.CauseSwitchover:
		return fmt.Sprintf(", after a switchover from %s", r.Previous)
	case election.CausePrimary:
		return ", because it has passed its primaryCheck"
	case election.CauseFirst:
	}
	return ""
}

func (s *Service) outcome() outcome {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.latest
}

// Problems returns the status problems of the profiles with singleActive.
func (s *Service) Problems(l *snapshot.Live) (out []api.Problem) {
	o, add := s.outcome(), problems.Collect(&out)
	for _, name := range slices.Sorted(maps.Keys(o.results)) {
		id, known := l.Structure.ProfileID(name)
		if !known || !l.Service.Plan.Profiles[id].SingleActive {
			continue
		}
		r, v := o.results[name], l.ElectionView(id)
		switch {
		case r.Unsaved != "":
			add(catalogue.NoActiveLocation, subjectOf(name), "%s", describeUnsaved(name, &r))
		case r.Phase != election.Complete && time.Since(r.Since) >= election.PauseTime:
			add(catalogue.NoActiveLocation, subjectOf(name), "%s", describeSwitchover(name, &r, false, v.FollowsPrimary))
		case r.Phase != election.Complete:
			add(catalogue.StandbyActive, subjectOf(name), "%s", describeSwitchover(name, &r, false, v.FollowsPrimary))
		case r.Contested:
			add(catalogue.NoActiveLocation, subjectOf(name), "%s", describeContest(name, &r))
		case r.Stranded:
			add(catalogue.NoActiveLocation, subjectOf(name), "%s is not served here, because its active location %s is out "+
				"of contact, and this one is deposed or does not have the primary database", name, r.Location)
		case l.OnlyExcludedLeft(id):
			add(catalogue.ActiveLocationDown, subjectOf(name), "%s has no DNS answer, because %s is disabled, and no other "+
				"location may take over. Enable it again", name, r.Location)
		case v.FollowsPrimary:
			out = append(out, s.primaryProblems(name, &r)...)
		default:
			out = slices.Concat(out, o.electionProblems(name, v), o.voterProblems(name, v))
		}
		for _, c := range v.Candidates {
			if r.Deposed.Has(c.Location) {
				add(catalogue.LocationDeposed, fmt.Sprintf("profileLocation/%s/%s", name, c.Location),
					"%s gets no requests for %s and cannot take over, because its data may be stale. When its "+
						"database is an up-to-date replica again, run: meridian profile release %[2]s %[1]s", c.Location, name)
			}
		}
	}
	return out
}

// describeUnsaved says what to do about a move that too few nodes have saved.
func describeUnsaved(name routing.ProfileName, r *election.Result) string {
	return fmt.Sprintf("%s is not served here, because nodes in %s cannot save its move from %s to %s. %s",
		name, configs.Listed(r.Unsaved.List()), r.Previous, r.Location, diskRemedy(name))
}

func diskRemedy(name routing.ProfileName) string {
	return "Repair their disks. If that takes too long, run: meridian profile activate " + string(name) + " LOCATION " +
		"--bypass stored --reason TEXT. A restart can lose that choice, " +
		"so keep the application in the other locations stopped until the disks work"
}

// describeContest says how to choose between two databases that have been primary at the same time.
func describeContest(name routing.ProfileName, r *election.Result) string {
	rival := r.Primaries.List()[0]
	remedy := fmt.Sprintf("run: meridian profile switchover %s %s", name, rival)
	if r.Stranded { // a switchover needs contact with the active location
		remedy = fmt.Sprintf("make sure that %s is stopped, and run: meridian profile activate %s %s", r.Location, name, rival)
	}
	return fmt.Sprintf("%s is not served here, because %s no longer responds to its primaryCheck. %s does not take "+
		"over, because both were primary at the same time. If its database is the right one, %s", name, r.Location, rival, remedy)
}

func (s *Service) primaryProblems(name routing.ProfileName, r *election.Result) (out []api.Problem) {
	add := problems.Collect(&out)
	if failure, lasting := s.primary.Failure(name); lasting {
		add(catalogue.PrimaryCheckFailing, subjectOf(name), "the primaryCheck of %s gets neither 200 nor 503 in %s: %s",
			name, s.opts.Self.Location, failure)
	} else if r.Unchecked != "" {
		add(catalogue.PrimaryCheckFailing, subjectOf(name), "the primaryCheck of %s gets neither 200 nor 503 in %s, so a "+
			"promotion there may go unnoticed. For the cause, run meridian status there", name, configs.Listed(r.Unchecked.List()))
	}
	if all := r.Primaries.List(); len(all) > 1 {
		add(catalogue.PrimaryUnclear, subjectOf(name), "%s all pass the primaryCheck of %s, so its database may be split. "+
			"%s stays active. Demote the others", configs.Listed(all), name, r.Location)
	} else if r.WithoutPrimary > election.Lease {
		add(catalogue.PrimaryUnclear, subjectOf(name), "no location that is in contact passes the primaryCheck of %s. "+
			"Check the database. If only the check is wrong, run: meridian profile activate %[1]s LOCATION", name)
	}
	return out
}

func (o *outcome) electionProblems(name routing.ProfileName, v *election.View) (out []api.Problem) {
	r, add := o.results[name], problems.Collect(&out)
	switch {
	case r.NoMajority && r.Awaited != nil:
		add(catalogue.NoActiveLocation, subjectOf(name),
			"%s is not served here until there is contact with %s, which may have become active in the meantime. "+
				"The last known active location is %s. If the other nodes really are lost, run: "+
				"meridian profile activate %[1]s LOCATION",
			name, configs.Listed(r.Awaited), r.Location)
	case r.NoMajority:
		add(catalogue.NoActiveLocation, subjectOf(name),
			"%s is not served here, because this node is out of contact with most of the %d locations, "+
				"or with too many of their nodes. "+
				"If they really are lost, run: meridian profile activate %[1]s LOCATION", name, o.locations)
	case r.FailedDiskTest != "":
		add(catalogue.ActiveLocationDown, subjectOf(name), "%s is still the active location of %s, because nodes in %s "+
			"cannot save a new one to disk. %s", r.Location, name, configs.Listed(r.FailedDiskTest.List()), diskRemedy(name))
	case r.StillForced:
		add(catalogue.ActiveLocationDown, subjectOf(name),
			"%s is out of contact and may still serve %s, because an operator had activated it. "+
				"If it really is lost, run: meridian profile activate %[2]s LOCATION", r.Location, name)
	case !r.FailedSince.IsZero() && time.Since(r.FailedSince) > v.Delay+election.Lease:
		add(catalogue.ActiveLocationDown, subjectOf(name),
			"%s is still the active location of %s, although it is down. %s", r.Location, name, whyNoFailover(v))
	case r.Location != "" && len(v.Candidates) > 0 && r.Location != v.Candidates[0].Location:
		add(catalogue.StandbyActive, subjectOf(name), "%s is the active location of %s%s", r.Location, name, because(r.Record))
	}
	return out
}

// Obstacle returns why losing a location would leave a profile without a majority, or "" if it would not. A drill
// cannot show that, because the drilled nodes keep voting. profile limits the question, unless it is empty.
func (s *Service) Obstacle(location routing.LocationName, profile routing.ProfileName) string {
	o := s.outcome()
	if !o.majorityAtRisk() || slices.Contains(o.unresponsive, string(location)) {
		return ""
	}
	for _, name := range slices.Sorted(maps.Keys(o.results)) {
		if (profile == "" || profile == name) && !s.opts.Live().FollowsPrimary(name) {
			return string(name) + " would lose its majority, because there are no replies from " +
				configs.Listed(o.unresponsive)
		}
	}
	return ""
}

// majorityAtRisk reports whether the loss of one more location would leave no majority.
func (o *outcome) majorityAtRisk() bool {
	remaining := o.locations - len(o.unresponsive)
	return o.locations > 2 && len(o.unresponsive) > 0 && 2*(remaining-1) <= o.locations
}

// voterProblems reports the locations that a safe failover of a profile lacks.
func (o *outcome) voterProblems(name routing.ProfileName, v *election.View) (out []api.Problem) {
	add := problems.Collect(&out)
	switch {
	case o.results[name].NoMajority, v.Forced != "":
	case o.lacksWitness:
		add(catalogue.NoWitness, subjectOf(name),
			"if two locations lose contact while both have clients, both can become active for %s. "+
				"To prevent that, run a node with the probe role in each of three locations", name)
	case o.majorityAtRisk() && !v.HasGateways():
		add(catalogue.MajorityAtRisk, subjectOf(name),
			"this node gets no replies from %s, and %s fails over only while most locations are in contact",
			configs.Listed(o.unresponsive), name)
	case o.majorityAtRisk():
		add(catalogue.MajorityAtRisk, subjectOf(name),
			"this node gets no replies from %s, so %s would not be served if one more location were lost or restarted",
			configs.Listed(o.unresponsive), name)
	}
	return out
}

func whyNoFailover(v *election.View) string {
	switch {
	case v.Forced != "":
		return "An operator has activated it"
	case v.Frozen:
		return "Automatic failover is paused"
	}
	return "No other location is ready, or too few locations agree. For details, run: meridian health --matrix"
}

func activeDesc() *prometheus.Desc {
	return prometheus.NewDesc("meridian_active_location",
		"1 for the active location of each profile with singleActive, or 0 if this node lacks a majority to serve it.",
		[]string{"profile", "location"}, nil)
}

// Describe implements prometheus.Collector.
func (s *Service) Describe(out chan<- *prometheus.Desc) { out <- activeDesc() }

// Collect implements prometheus.Collector.
// The label location is empty until a location has been chosen.
func (s *Service) Collect(out chan<- prometheus.Metric) {
	desc := activeDesc()
	for name, r := range s.outcome().results {
		value := snapshot.Number(!r.NoMajority)
		out <- prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, value, string(name), string(r.Location))
	}
}
