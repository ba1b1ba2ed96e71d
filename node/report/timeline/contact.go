package timeline

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"meridian/internal/catalogue"
	"meridian/node/base/history"
	"meridian/node/report/causes"
	"meridian/routing"
)

// A node that is cut off sees the others fail. To tell its view from the facts, each node records the
// periods in which a location was silent, and how well connected it was itself. A query compares the
// records of both sides.

// contactKind is the kind of those records. They are not listed as events.
const contactKind = "contact_restored"

// standing says how well connected a node is while a location is silent. A greater one is more credible.
// The values are stored.
type standing uint8

const (
	cutOff       standing = iota + 1 // none of its references responds, or its steady queries have stopped
	alone                            // it is out of contact with at least half of all locations
	reached                          // like alone, but traffic from the Internet arrives
	withMajority                     // it is in contact with most locations
)

// settling is the time around the ends of a silence in which evidence may belong to either side of it.
const settling = 3 * time.Second

// rejoinTime is how long nodes may take to find each other after their network has returned.
const rejoinTime = 15 * time.Second

// Network is a node's evidence about its own network.
type Network struct {
	LastArrival time.Time // of a query or connection from the Internet
	NoReference bool      // none of its references responds
	// QueriesStopped is when steady queries from the Internet ended, if they have not resumed and no
	// reference is public.
	QueriesStopped time.Time
}

// silence is a period in which no node of a location reports.
type silence struct {
	since, firstArrival          time.Time
	ticks, majority, noReference int
	queriesStopped               bool // when the silence began
}

func (s *silence) standing(until time.Time) standing {
	switch {
	case 2*s.majority > s.ticks:
		return withMajority
	case s.queriesStopped && until.Sub(cmp.Or(s.firstArrival, until)) < rejoinTime:
		return cutOff
	case !s.firstArrival.IsZero() && until.Sub(s.firstArrival) >= settling:
		return reached
	case 2*s.noReference > s.ticks:
		return cutOff
	}
	return alone
}

// FollowContact must be called every second, from one goroutine.
func (t *Timeline) FollowContact(now time.Time) {
	var nodes []causes.Node
	for _, m := range t.opts.Members() {
		nodes = append(nodes, causes.Node{Location: routing.LocationName(m.Location), Silent: m.Silent})
	}
	silent, locations := causes.SilentLocations(nodes)
	for location, s := range t.silences {
		if silent[location].IsZero() {
			t.recordSilence(now, string(location), s)
			delete(t.silences, location)
		}
	}
	var network Network
	if len(silent) > 0 {
		network = t.opts.Network()
	}
	worst := withMajority
	for location, since := range silent {
		s := t.silences[location]
		if s == nil {
			s = &silence{since: since}
			t.silences[location] = s
		}
		s.observe(network, 2*(locations-len(silent)) > locations)
		worst = min(worst, s.standing(now.Add(settling)))
	}
	t.mu.Lock()
	t.standing = worst % withMajority
	t.mu.Unlock()
}

func (s *silence) observe(n Network, hasMajority bool) {
	if s.ticks++; hasMajority {
		s.majority++
	}
	if n.NoReference {
		s.noReference++
	}
	if s.firstArrival.IsZero() && n.LastArrival.Sub(s.since) >= settling {
		s.firstArrival = n.LastArrival
	}
	if s.firstArrival.IsZero() && n.QueriesStopped.Sub(s.since).Abs() < settling {
		s.queriesStopped = true
	}
}

func (t *Timeline) recordSilence(now time.Time, location string, s *silence) {
	r := &record{
		Subject: "location/" + location, Locations: []string{location},
		Kind: contactKind, At: s.since.UTC(), Standing: s.standing(now), Home: t.locationOf(t.opts.Node),
		Text: fmt.Sprintf("node %s had no contact with %s for %s", t.opts.Node, location, now.Sub(s.since).Round(time.Second)),
	}
	r.Quiet = cmp.Or(s.firstArrival, now).Sub(s.since)
	t.opts.Store.Append(history.Events, now, func(bool) any { return r })
}

// covers reports whether a record of a silence includes the time of an event or of its first probe.
func (r *record) covers(event *record) bool {
	return slices.ContainsFunc([]time.Time{event.time(), event.Began}, func(at time.Time) bool {
		return at.After(r.At.Add(-settling)) && at.Before(r.recorded.Add(settling))
	})
}

// isOwnView reports whether a record is an observation of something in another location, by a node that
// was no better connected than those which had lost contact with it. In the node's own location, that
// applies only to health statuses, and only if the others were better connected, because their vote decides.
// A failure that the node's prober has doubted is its own view even without a loss of contact.
func (s *search) isOwnView(r *record, home string) bool {
	if r.Key != "" || r.By != "" || catalogue.EventOf(r.Kind).Series == "" {
		return false
	}
	if r.Doubted {
		return true
	}
	own := s.ownSilence(r, home)
	if own.Standing == 0 {
		return false
	}
	lostContact := func(other *record) bool { return slices.Contains(other.Locations, own.Home) && other.covers(r) }
	if slices.Contains(r.Locations, own.Home) {
		return strings.HasPrefix(r.Subject, "target/") && slices.ContainsFunc(s.silences, func(other *record) bool {
			return other.Standing > own.Standing && lostContact(other)
		})
	}
	return own.Standing == cutOff || slices.ContainsFunc(s.silences, func(other *record) bool {
		// Clients return to a repaired location before its nodes are in contact again, so it matters how
		// soon traffic arrived.
		asCredible := other.Standing > own.Standing || other.Standing == own.Standing && other.Quiet < own.Quiet+settling
		return asCredible && lostContact(other)
	})
}

// ownSilence returns how well connected the author of a record was.
func (s *search) ownSilence(r *record, home string) *record {
	own := &record{Standing: r.Standing, Home: home, Quiet: math.MaxInt64 - settling}
	for _, c := range s.silences {
		if c.node == r.node && c.covers(r) && c.Standing < withMajority {
			own = c // it is more reliable than what was known at the time
		}
	}
	return own
}

// markOwnViews marks the occurrences that only such nodes saw, and the recoveries that end those.
func (s *search) markOwnViews(all []*occurrence, members []Member) {
	homes := map[string]string{}
	for _, m := range members {
		homes[m.Name] = m.Location
	}
	type belief struct {
		series
		node string
	}
	believed := map[belief]bool{}
	for _, o := range all {
		o.ownView = true
		recovers := catalogue.EventOf(o.first().Kind).Type == catalogue.Recovery
		for _, r := range o.records {
			b := belief{r.series(), r.node}
			r.ownView = s.isOwnView(r, homes[r.node]) || recovers && believed[b]
			believed[b], o.ownView = r.ownView && !recovers, o.ownView && r.ownView
		}
	}
}
