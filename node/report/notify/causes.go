package notify

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/configs"
	"meridian/internal/catalogue"
	"meridian/internal/text/shorten"
	"meridian/node/state/snapshot"
)

// This file groups problems into one alert for each cause. The cause of a failure changes while its
// targets go down and come back one by one. So a new cause waits until no more problems appear, and an
// alert stays open while problems that it covered remain.

// causeTracker is the sender's memory of causes. It is not replicated, because a new sender finds the
// open alerts by the IDs of their causes.
type causeTracker struct {
	seen     map[string]time.Time // when each cause was first seen
	covered  map[string]string    // the cause of the alert that covers each problem
	leftover map[string]time.Time // when each problem left the wider cause whose alert still covers it
	grew     time.Time            // when a problem last appeared
}

// groupByCause returns the causes in a snapshot, and their problems by ID.
func (n *Notifier) groupByCause(l *snapshot.Live, s *observation) ([]api.Cause, map[string][]*problem) {
	problems := slices.DeleteFunc(slices.Clone(s.problems), func(p problem) bool { return p.Severity == info })
	slices.SortStableFunc(problems, func(a, b problem) int { return catalogue.Rank(a.Severity) - catalogue.Rank(b.Severity) })
	originals := make([]api.Problem, len(problems))
	for i := range problems {
		originals[i] = problems[i].original()
	}
	causes, members := n.opts.Causes(l, originals), map[string][]*problem{}
	for i := range problems {
		members[originals[i].Cause] = append(members[originals[i].Cause], &problems[i])
	}
	return causes, members
}

// causesOf groups the problems of a snapshot, and returns a problem for each cause. open holds the
// announced ones.
func (n *Notifier) causesOf(l *snapshot.Live, s *observation, open map[string]Notice) (out []problem) {
	causes, members := n.groupByCause(l, s)
	t := &n.causes
	t.update(s.now, members, open, n.opts.Timing)
	seen := map[string]time.Time{}
	for i := range causes {
		p := causeProblem(&causes[i], members[causes[i].ID])
		alert, isOpen := open[p.key()]
		key, lowered := p.cause, alert.Lowered && p.Severity != critical
		if p.outgrows(alert) {
			key += " grown"
		} else if lowered {
			key += " lowered"
		}
		seen[key] = cmp.Or(t.seen[key], s.now)
		age := s.now.Sub(seen[key])
		recovering := isOpen && t.isRecovering(members[p.cause]) || lowered && age < 2*n.opts.Timing.Batch
		p.waits = recovering || t.waits(s.now, age, p.cause, members[p.cause], n.opts.Timing)
		out = append(out, p)
	}
	t.seen = seen
	for _, id := range slices.Compact(slices.Sorted(maps.Values(t.covered))) {
		if earlier, isOpen := open[causeKey(id)]; isOpen && members[id] == nil {
			out = append(out, problem{Severity: earlier.Severity, cause: id, waits: true, outages: earlier.Outages})
		}
	}
	return out
}

func causeKey(id string) string { return "cause " + id }

// update records the present causes, given their problems.
// The alert of a wider cause stays open for up to Timing.Warning while the checks that it covered recover.
func (t *causeTracker) update(now time.Time, members map[string][]*problem, open map[string]Notice, timing Timing) {
	covered, leftover := map[string]string{}, map[string]time.Time{}
	for id, problems := range members {
		_, isOpen := open[causeKey(id)]
		for _, p := range problems {
			alert, known := t.covered[p.key()]
			if !known {
				t.grew = now
			}
			// Some checks of a lost location are only listed when it returns and they are still down.
			lost := api.CauseID(api.CauseLocation, p.location)
			if _, wasLost := open[causeKey(lost)]; wasLost && !known && p.Severity != critical {
				alert = lost
			}
			_, wasOpen := open[causeKey(alert)]
			left := cmp.Or(t.leftover[p.key()], now)
			if wasOpen && api.CauseWidth(alert) > api.CauseWidth(id) {
				leftover[p.key()] = left
			}
			if isOpen && (leftover[p.key()].IsZero() || now.Sub(left) >= timing.Warning) {
				alert = id
			}
			covered[p.key()] = alert
		}
	}
	t.covered, t.leftover = covered, leftover
}

// isRecovering reports whether a cause has gained problems from a wider one that is ending, and has no
// critical problem of its own. That is not growth, because the alert of the wider cause covers them.
func (t *causeTracker) isRecovering(problems []*problem) bool {
	isLeftover := func(p *problem) bool { return !t.leftover[p.key()].IsZero() }
	return slices.ContainsFunc(problems, isLeftover) &&
		!slices.ContainsFunc(problems, func(p *problem) bool { return p.Severity == critical && !isLeftover(p) })
}

// waits reports whether a cause is too recent to be announced.
// A new cause waits until no problem has appeared for half of Timing.Batch, but for at most three times
// Timing.Batch. A failing service does not wait for that. The usual batching follows in both cases.
func (t *causeTracker) waits(now time.Time, age time.Duration, id string, problems []*problem, timing Timing) bool {
	isNews := slices.ContainsFunc(problems, func(p *problem) bool {
		alert := t.covered[p.key()]
		return !p.transient && (alert == "" || alert == id || age >= timing.Warning)
	})
	urgent := slices.ContainsFunc(problems, func(p *problem) bool { return p.Code == catalogue.ServiceFailing })
	return !isNews || !urgent && now.Sub(t.grew) < timing.Batch/2 && age < 3*timing.Batch
}

// causeProblem converts a cause.
func causeProblem(c *api.Cause, members []*problem) problem {
	p := problem{
		Severity: c.Severity, Code: c.Code, Subject: c.Subject, Text: c.Text,
		cause: c.ID, summary: c.Summary, location: members[0].location,
	}
	if len(c.Locations) == 1 {
		p.location = c.Locations[0]
	}
	for _, m := range members {
		wholeService := m.Severity == critical && strings.HasPrefix(m.Subject, "profile/")
		if wholeService || len(c.Locations) > 1 || len(c.Locations) == 0 && m.location != p.location {
			p.location = ""
		}
		if m.Severity == critical && (c.Kind == api.CauseServices || c.Kind == api.CauseOther) {
			p.outages++
		}
		p.verdicts = p.verdicts || categoryOf(m.Code) == configs.AboutVerdicts
		p.others = p.others || categoryOf(m.Code) == configs.AboutProblems
	}
	return p
}

// outgrows reports whether the open alert of a cause must be replaced: the cause has spread to other
// locations, or it combines problems that are only alike and has gained a critical one.
func (p *problem) outgrows(alert Notice) bool {
	return alert.Cause != "" && (alert.Location != "" && alert.Location != p.location || p.outages > alert.Outages)
}

// loweredCauses updates the alerts of the causes that are no longer critical. An update keeps the incident,
// so that a pager does not ring, and the location and categories, so that it goes to the same receivers.
func (m *record) loweredCauses(s *observation) (out []Notice) {
	for i := range s.problems {
		p := &s.problems[i]
		n := m.Open[p.key()]
		if !n.Lowered || p.waits || p.Severity == critical {
			continue
		}
		n.Kind, n.Lowered, n.Joins = p.Code, false, true
		n.Text, n.Summary = shorten.To(p.Text, maxText), shorten.To(withoutAdvice(p.summary), maxText)
		m.Open[p.key()], out = n, append(out, n)
	}
	return out
}

// notice announces a cause. Its kind is the code of the main problem.
func (p *problem) notice() Notice {
	n := Notice{
		Event: configs.AboutProblems, Kind: p.Code, State: begun, Severity: p.Severity,
		Subject: p.Subject, Location: p.location, Cause: p.cause, Mixed: p.verdicts && p.others, Outages: p.outages,
		Text: shorten.To(p.Text, maxText), Summary: shorten.To(withoutAdvice(p.summary), maxText),
	}
	if p.verdicts {
		n.Event = configs.AboutVerdicts
	}
	if !strings.Contains(p.Text, "meridian ") { // otherwise the text suggests a command
		n.Next = "meridian status"
	}
	return n
}
