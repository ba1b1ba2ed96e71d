package notify

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"meridian/configs"
	"meridian/internal/catalogue"
	"meridian/internal/text/shorten"
)

const (
	// maxIncidents is the number of open incidents from which new warnings join an existing
	// one, so that the IDs of all fit into the record. For critical problems it is doubled.
	maxIncidents = 200
	// escalated ends the key under which a warning stays open after it has become critical.
	escalated = " escalated"
	// incidentClosed is the kind of notice that ends an incident whose problems are not known.
	incidentClosed = "incident_closed"
	// ofCause is part of the ID of every incident that stands for a cause.
	ofCause = "-cause-"
)

// announceable returns the problems that deserve a notice, once each. That includes every
// critical one. A warning is skipped if it is caused by another problem or may be transient.
// Unreachable nodes are announced whatever the cause, because not every receiver subscribes to
// the health events that report a lost location.
func announceable(s *observation) (out []*problem) {
	lost := map[string]bool{}  // locations with no healthy gateway, whose targets are not listed individually
	cause := map[string]bool{} // subjects of problems that have been or are being announced
	for i := range s.problems {
		p := &s.problems[i]
		if p.cause != "" {
			continue
		}
		lost[p.location] = lost[p.location] || p.Code == catalogue.LocationLost
		cause[p.Subject] = cause[p.Subject] || !p.transient
	}
	listed := map[string]bool{}
	for _, severity := range []string{critical, warning} {
		for i := range s.problems {
			p := &s.problems[i]
			minor := p.waits || p.cause == "" && severity == warning && (p.transient || p.follows(cause, lost))
			if key := p.key(); p.Severity == severity && !minor && !listed[key] {
				listed[key], out = true, append(out, p)
			}
		}
	}
	return out
}

// follows reports whether p is the consequence of a problem with one of the given subjects, or
// of a lost location.
func (p *problem) follows(cause, lost map[string]bool) bool {
	if p.Code == catalogue.TargetDown && lost[p.location] {
		return true
	}
	return p.FollowsFrom != "" && cause[p.FollowsFrom] && p.Code != catalogue.NodeUnreachable
}

// newProblems returns the problems that have not been announced, and those that have become
// critical. A pager does not ring again for an open alert, so a warning that becomes critical
// gets a second incident. Both end with the problem.
func (m *record) newProblems(s *observation, id string) (out []Notice) {
	m.noteLowered(s)
	incidents := map[string]string{critical: m.incidentFor(critical, id), warning: m.incidentFor(warning, id)}
	for _, p := range announceable(s) {
		key, incident, fresh := p.key(), incidents[p.Severity], id
		if earlier, known := m.Open[key]; p.cause != "" && (!known || p.Severity != earlier.Severity) {
			fresh = id + ofCause + strconv.Itoa(len(out)+1)
			incident = m.incidentFor(p.Severity, fresh)
		}
		if earlier, known := m.Open[key]; known {
			if p.Severity != critical || isCritical(earlier) {
				continue
			}
			if _, again := m.Open[key+escalated]; again {
				incident = earlier.Incident
			} else {
				m.Open[key+escalated] = earlier
			}
		}
		incident = cmp.Or(s.joins[key], incident)
		n := Notice{
			Event: categoryOf(p.Code), Kind: p.Code, State: begun, Severity: p.Severity, Subject: p.Subject,
			Location: p.location, Text: shorten.To(p.Text, maxText), Next: suggestedCommand(&p.Problem),
			Incident: incident, Joins: incident != fresh,
		}
		if p.cause != "" {
			p.describeCause(&n)
		}
		m.Open[key] = n
		out = append(out, n)
	}
	return out
}

// noteLowered marks the open problems that are no longer critical, so that they are announced
// again if they get worse.
func (m *record) noteLowered(s *observation) {
	isStill, outages := map[string]bool{}, map[string]int{}
	for i := range s.problems {
		if p := &s.problems[i]; p.Severity == critical {
			isStill[p.key()], outages[p.key()] = true, p.outages
		}
	}
	for key, n := range m.Open {
		if isCritical(n) && !isStill[key] {
			n.Severity, n.Lowered = warning, n.Cause != ""
		}
		n.Outages = min(n.Outages, outages[key])
		m.Open[key] = n
	}
}

func isCause(incident string) bool { return strings.Contains(incident, ofCause) }

// incidentFor returns the incident for new problems of a severity. It is id unless too many
// incidents are open.
func (m *record) incidentFor(severity, id string) string {
	open, alike := map[string]bool{}, ""
	for _, n := range m.Open {
		open[n.Incident] = true
		if n.Severity == severity && isCause(n.Incident) == isCause(id) {
			alike = max(alike, n.Incident)
		}
	}
	if len(open) < maxIncidents || severity == critical && len(open) < 2*maxIncidents {
		return id
	}
	return cmp.Or(alike, id)
}

// resolvedProblems returns the announced problems that are no longer present, and the causes that have
// outgrown their alerts.
func (m *record) resolvedProblems(s *observation) (out []Notice) {
	present, replaced := map[string]bool{}, map[string]bool{}
	for i := range s.problems {
		p := &s.problems[i]
		present[p.key()], replaced[p.key()] = true, !p.waits && p.outgrows(m.Open[p.key()])
	}
	for key, n := range m.Open {
		if present[n.key()] && !replaced[n.key()] {
			continue
		}
		delete(m.Open, key)
		n.Lowered = false
		n.State, n.Severity, n.Next, n.Joins, n.Text = over, info, "", false, resolvedText(&n, s)
		if replaced[n.key()] || s.absorbed[n.key()] {
			n.Text = "replaced by a new alert: " + n.Summary
		}
		out = append(out, n)
	}
	slices.SortFunc(out, func(a, b Notice) int {
		return cmp.Or(strings.Compare(a.key(), b.key()), strings.Compare(a.Incident, b.Incident))
	})
	return out
}

// closeUnlisted ends the incidents whose problems are not known. Those that still exist are
// not in Open, so they are announced again.
// The notices have no subject, because each ends all problems of its incident.
func (m *record) closeUnlisted() (out []Notice) {
	for _, incident := range m.Unlisted {
		out = append(out, Notice{
			Event: configs.AboutProblems, Kind: incidentClosed, State: over, Severity: info, Incident: incident,
			Text: "earlier alerts are closed because the sending node has changed; any problems that remain are sent separately",
		})
	}
	m.Unlisted = nil
	return out
}

// incidents returns the incidents that some receiver may still consider open, in sorted order.
func (m *record) incidents() []string {
	all := map[string]bool{}
	for _, n := range m.Open {
		all[n.Incident] = true
	}
	for _, incident := range slices.Concat(m.Unlisted, incidentsIn(m.Queue)) {
		all[incident] = true
	}
	return slices.Sorted(maps.Keys(all))
}

// incidentsIn returns the incidents that the messages mention, in sorted order.
func incidentsIn(queue []Message) []string {
	all := map[string]bool{}
	for i := range queue {
		for _, n := range queue[i].Notices {
			all[n.Incident] = true
		}
	}
	delete(all, "")
	return slices.Sorted(maps.Keys(all))
}
