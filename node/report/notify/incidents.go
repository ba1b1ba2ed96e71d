package notify

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"meridian/configs"
)

const (
	// maxIncidents is the number of open incidents from which new warnings join an existing
	// one, so that the IDs of all fit into the record. For critical problems it is doubled.
	maxIncidents = 200
	// escalated ends the key under which a warning stays open after it has become critical.
	escalated = " escalated"
	// incidentClosed is the kind of notice that ends an incident whose problems are not known.
	incidentClosed = "incident_closed"
	// ofCause separates the ID of a message from the number of a cause in the ID of an incident.
	ofCause = "-cause-"
)

// newProblems returns the causes that have not been announced, and those that have become
// critical. A pager does not ring again for an open alert, so a warning that becomes critical
// gets a second incident. Both end with the cause.
func (m *record) newProblems(s *observation, id string) (out []Notice) {
	m.noteLowered(s)
	for _, p := range announceable(s) {
		key, fresh := p.key(), id+ofCause+strconv.Itoa(len(out)+1)
		earlier, known := m.Open[key]
		if known && (p.Severity != critical || isCritical(earlier)) {
			continue
		}
		incident := m.incidentFor(p.Severity, fresh)
		if _, again := m.Open[key+escalated]; known && again {
			incident = earlier.Incident
		} else if known {
			m.Open[key+escalated] = earlier
		}
		n := p.notice()
		n.Incident = cmp.Or(s.joins[key], incident)
		n.Joins = n.Incident != fresh
		m.Open[key] = n
		out = append(out, n)
	}
	return out
}

// announceable returns the causes that are ready to be announced, critical ones first.
func announceable(s *observation) (out []*problem) {
	for _, severity := range []string{critical, warning} {
		for i := range s.problems {
			if p := &s.problems[i]; p.Severity == severity && !p.waits {
				out = append(out, p)
			}
		}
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
			n.Severity, n.Lowered = warning, true
		}
		n.Outages = min(n.Outages, outages[key])
		m.Open[key] = n
	}
}

// incidentFor returns the incident for new problems of a severity. It is id unless too many
// incidents are open.
func (m *record) incidentFor(severity, id string) string {
	open, alike := map[string]bool{}, ""
	for _, n := range m.Open {
		open[n.Incident] = true
		if n.Severity == severity {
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
		n.State, n.Severity, n.Next, n.Joins, n.Text = over, info, "", false, "resolved: "+n.Summary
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

// unlistUngrouped prepares a record with alerts that a release up to 0.6.0 grouped by time. All open
// alerts are then closed and announced again, because some receivers have not heard of their causes.
func (m *record) unlistUngrouped() {
	open := slices.Collect(maps.Values(m.Open))
	if !slices.ContainsFunc(open, func(n Notice) bool { return n.Cause == "" }) {
		return
	}
	for _, n := range open {
		m.Unlisted = append(m.Unlisted, n.Incident)
	}
	m.Unlisted = slices.Compact(slices.Sorted(slices.Values(m.Unlisted)))
	clear(m.Open)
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
	all := slices.Concat(m.Unlisted, incidentsIn(m.Queue))
	for _, n := range m.Open {
		all = append(all, n.Incident)
	}
	return slices.Compact(slices.Sorted(slices.Values(all)))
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
