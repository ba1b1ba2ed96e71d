package active

import (
	"cmp"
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

func subjectOf(name routing.ProfileName) string { return "profile/" + string(name) }

// announce writes an event for each change of an active location.
func (s *Service) announce(before, after results) {
	for name, r := range after {
		if r.Location != "" && r.Location != before[name].Location {
			s.opts.Logger.Info("active location changed", "profile", name, "location", r.Location, "cause", r.Cause)
			s.opts.Event(catalogue.ActiveLocationChanged, subjectOf(name), "%s is now the active location of %s%s",
				r.Location, name, because(&r))
		}
	}
}

// because explains a record in a clause that begins with a comma, or returns "".
func because(r *election.Result) string {
	switch r.Cause {
	case election.CauseForced:
		return ", after an activation by an operator"
	case election.CauseWithdrawn:
		return fmt.Sprintf(", because %s was taken out of service", r.Previous)
	case election.CauseDown:
		return fmt.Sprintf(", because %s was down", r.Previous)
	case election.CausePreferred:
		return fmt.Sprintf(", because it is preferred to %s", r.Previous)
	case election.CauseSwitchover:
		return fmt.Sprintf(", after a switchover from %s", r.Previous)
	case election.CausePrimary:
		return ", because it has passed its primaryCheck"
	case election.CauseFirst:
	}
	return ""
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
		switch switching := r.Switchover.To != ""; {
		case r.Obstacle != election.NoObstacle:
			add(catalogue.NoActiveLocation, subjectOf(name), "%s", o.describeObstacle(name, &r, v))
		case switching && time.Since(r.Since) >= election.PauseTime:
			add(catalogue.NoActiveLocation, subjectOf(name), "%s", describeSwitchover(name, &r, false, v.FollowsPrimary))
		case switching:
			add(catalogue.StandbyActive, subjectOf(name), "%s", describeSwitchover(name, &r, false, v.FollowsPrimary))
		case l.OnlyExcludedLeft(id):
			add(catalogue.ActiveLocationDown, subjectOf(name), "%s has no DNS answer, because %s is disabled, and no other "+
				"location may take over. Enable it again", name, r.Location)
		case v.FollowsPrimary:
			out = slices.Concat(out, s.primaryProblems(name, &r), o.voterProblems(name, v))
		default:
			out = slices.Concat(out, o.electionProblems(name, v), o.voterProblems(name, v))
		}
		out = append(out, deposedProblems(name, &r, v)...)
	}
	return out
}

func deposedProblems(name routing.ProfileName, r *election.Result, v *election.View) (out []api.Problem) {
	add := problems.Collect(&out)
	for _, c := range v.Candidates {
		remedy := fmt.Sprintf("When its database is an up-to-date replica again, run: meridian profile release %s %s", name, c.Location)
		if v.FollowsPrimary {
			remedy = "That ends when its primaryCheck shows that its database is a replica again"
		}
		if r.Deposed.Has(c.Location) {
			add(catalogue.LocationDeposed, fmt.Sprintf("profileLocation/%s/%s", name, c.Location),
				"%s gets no requests for %s and cannot take over, because its data may be stale. %s", c.Location, name, remedy)
		}
	}
	return out
}

// describeObstacle says why a profile is not served, and how an operator can change that.
func (o *outcome) describeObstacle(name routing.ProfileName, r *election.Result, v *election.View) string {
	activate := fmt.Sprintf("run: meridian profile activate %s LOCATION", name)
	last := ""
	if location := cmp.Or(r.Location, r.Previous); location != "" {
		last = fmt.Sprintf("The last known active location is %s. ", location)
	}
	switch {
	case r.Obstacle == election.Undecided && r.Rivals != "":
		return fmt.Sprintf("%s is not served, because %s have been active at the same time, so their data may differ. "+
			"Choose the right database, and %s", name, configs.Listed(r.Rivals.List()), activate)
	case r.Obstacle == election.Undecided:
		return fmt.Sprintf("%s is not served, because it may have moved before the cluster was restored or lost its "+
			"voters. %sFind the database with the latest data, and %s", name, last, activate)
	case r.Obstacle == election.Awaiting && last == "" && o.quorum.Locations == "":
		return fmt.Sprintf("%s is not served here until there is contact with %s, because this node cannot tell whether "+
			"the cluster is new. Start the other nodes. If no other location can be serving, %s",
			name, cmp.Or(configs.Listed(r.Awaited.List()), "another node"), activate)
	case r.Obstacle == election.Awaiting:
		return fmt.Sprintf("%s is not served here until there is contact with %s, which may have become active in the "+
			"meantime. %sIf the other nodes really are lost or were rebuilt, %s",
			name, cmp.Or(configs.Listed(r.Awaited.List()), "another node"), last, activate)
	case r.Obstacle == election.Stranded:
		return fmt.Sprintf("%s is not served here, because its active location %s is out of contact, and may still be "+
			"serving. %s", name, r.Location, takeoverAdvice(name, r, v))
	case o.quorum.Locations == "":
		return fmt.Sprintf("%s is not served here until the nodes have formed a voting group. For that, all those in "+
			"cluster.join must run this release, and reach each other's cluster ports. %sTo serve it now, %s", name, last, activate)
	}
	return fmt.Sprintf("%s is not served here, because this node is out of contact with too many of the voters in %s, or "+
		"they cannot write to their disks. %sIf they really are lost, %s%s",
		name, configs.Listed(o.quorum.Locations.List()), last, activate, o.forgetAdvice())
}

// takeoverAdvice says how to replace an active location that is out of contact.
func takeoverAdvice(name routing.ProfileName, r *election.Result, v *election.View) string {
	standby := routing.LocationName("LOCATION")
	for _, c := range slices.Backward(v.Candidates) {
		if c.Location != r.Location && !r.Deposed.Has(c.Location) && c.Fitness != election.Disabled {
			standby = c.Location
		}
	}
	switch {
	case standby == "LOCATION":
		return "The other locations are deposed or disabled, so repair " + string(r.Location)
	case v.FollowsPrimary && !r.Activated && !r.NeedsOperator:
		return fmt.Sprintf("If it really is lost, stop its database, and promote the one in %s", standby)
	}
	return fmt.Sprintf("If it really is lost, make sure that it is stopped, promote the database in %s, and run: "+
		"meridian profile activate %s %[1]s", standby, name)
}

// forgetAdvice returns a sentence about rebuilt voters that no majority can admit, or "".
func (o *outcome) forgetAdvice() string {
	if o.quorum.Rebuilt == nil {
		return ""
	}
	return fmt.Sprintf(". The rebuilt node %s has no vote yet. If its old machine is gone, run: meridian nodes forget %[1]s",
		o.quorum.Rebuilt[0])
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
	switch all := r.Primaries.List(); {
	case len(all) > 1 && r.Primaries.Has(r.Location):
		add(catalogue.PrimaryUnclear, subjectOf(name), "%s all pass the primaryCheck of %s, so its database may be split. "+
			"%s stays active. Make the other databases replicas of it", configs.Listed(all), name, r.Location)
	case len(all) > 1, len(all) == 1 && r.Deposed.Has(routing.LocationName(all[0])):
		add(catalogue.NoActiveLocation, subjectOf(name), "%s has no primary database in its active location %s. %s passes "+
			"the primaryCheck, but does not take over, because its data may be stale. Repair the database in %[2]s. "+
			"Only if the other one has the latest data, run: meridian profile activate %[1]s LOCATION",
			name, r.Location, configs.Listed(all))
	case r.WithoutPrimary > election.Lease:
		add(catalogue.PrimaryUnclear, subjectOf(name), "no location that is in contact passes the primaryCheck of %s. "+
			"Check the database. If only the check is wrong, run: meridian profile activate %[1]s LOCATION", name)
	}
	return out
}

func (o *outcome) electionProblems(name routing.ProfileName, v *election.View) (out []api.Problem) {
	r, add := o.results[name], problems.Collect(&out)
	switch {
	case r.Overdue:
		add(catalogue.ActiveLocationDown, subjectOf(name), "%s is still the active location of %s, although it is down "+
			"or disabled. %s", r.Location, name, o.whyNoFailover(name, &r, v))
	case r.Location != "" && len(v.Candidates) > 0 && r.Location != v.Candidates[0].Location:
		add(catalogue.StandbyActive, subjectOf(name), "%s is the active location of %s%s", r.Location, name, because(&r))
	}
	return out
}

func (o *outcome) whyNoFailover(name routing.ProfileName, r *election.Result, v *election.View) string {
	switch {
	case r.Unstoppable != nil:
		return fmt.Sprintf("%s is out of contact, and may still be serving. %s", configs.Listed(r.Unstoppable), takeoverAdvice(name, r, v))
	case r.Activated:
		return "An operator has activated it"
	case v.Frozen:
		return "Automatic failover is paused"
	case !time.Now().Before(o.leaseUntil):
		return "Too few voters are in contact. " + takeoverAdvice(name, r, v) + o.forgetAdvice()
	}
	return "No other location is ready, or the nodes cannot save a move to their disks. For details, run: meridian health --matrix"
}

// Obstacle returns why a profile would not move if a location were lost, or "" if it would. A drill cannot show
// that, because the drilled nodes keep voting. profile limits the question, unless it is empty.
func (s *Service) Obstacle(location routing.LocationName, profile routing.ProfileName) string {
	o := s.outcome()
	for _, name := range slices.Sorted(maps.Keys(o.results)) {
		switch r := o.results[name]; {
		case profile != "" && profile != name:
		case o.majorityAtRisk() && !o.quorum.Unresponsive.Has(location):
			return string(name) + " would lose its majority, because there are no replies from " +
				configs.Listed(o.quorum.Unresponsive.List())
		case o.hasTwoLocations() && r.Location == location && o.quorum.Locations.Has(location) && !s.opts.Live().FollowsPrimary(name):
			return string(name) + " would wait for an operator to activate the standby, because there is no witness"
		}
	}
	return ""
}

// majorityAtRisk reports whether the loss of one more location would leave no majority.
func (o *outcome) majorityAtRisk() bool {
	all, silent := len(o.quorum.Locations.List()), len(o.quorum.Unresponsive.List())
	return o.quorum.ByMajority && silent > 0 && 2*(all-silent-1) <= all
}

// voterProblems reports what an automatic failover of a profile lacks.
func (o *outcome) voterProblems(name routing.ProfileName, v *election.View) (out []api.Problem) {
	r, add, silent := o.results[name], problems.Collect(&out), configs.Listed(o.quorum.Unresponsive.List())
	switch {
	case r.Activated, r.Overdue:
	case o.quorum.Rebuilt != nil && !time.Now().Before(o.leaseUntil):
		add(catalogue.MajorityAtRisk, subjectOf(name), "%s cannot move, because too few voters are left%s", name, o.forgetAdvice())
	case r.Unstoppable != nil && (!v.FollowsPrimary || r.NeedsOperator) && len(r.Serving) > 0:
		add(catalogue.MajorityAtRisk, subjectOf(name), "%s cannot move while its gateway %s is out of contact, because "+
			"that may still be serving. If it is gone, run: meridian nodes forget %[2]s", name, r.Unstoppable[0])
	case o.hasTwoLocations() && !v.FollowsPrimary:
		add(catalogue.NoWitness, subjectOf(name), "if its active location is lost, %s waits for an operator. To make "+
			"that failover automatic, run a node with the probe role in each of three locations", name)
	case o.majorityAtRisk() && !v.HasGatewaysIn(r.Location):
		add(catalogue.MajorityAtRisk, subjectOf(name),
			"this node gets no replies from %s, and %s fails over only while most locations are in contact", silent, name)
	case o.majorityAtRisk():
		add(catalogue.MajorityAtRisk, subjectOf(name),
			"this node gets no replies from %s, so %s would not be served if one more location were lost or restarted", silent, name)
	}
	return out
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
		value := snapshot.Number(r.Obstacle == election.NoObstacle)
		out <- prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, value, string(name), string(r.Location))
	}
}
