package notify

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/healthprobe"
	"meridian/internal/text/duration"
	"meridian/node/current"
	"meridian/node/replica"
)

const (
	// statusTimeout is how long other nodes may take to answer.
	statusTimeout = 5 * time.Second
	// maxDrills is how many drills are followed.
	maxDrills = 20
	// judgeAfter is how long after its end a drill is judged: late clients count too.
	judgeAfter = 100 * time.Second
)

// snapshot is what compare has to know of the present.
type snapshot struct {
	now      time.Time
	plan     plan
	orders   []order
	drills   []api.Drill       // newest first
	problems []problem         // worst first
	names    map[string]string // of locations for people, by id
}

// name returns the name of a location for people.
func (s *snapshot) name(location string) string { return cmp.Or(s.names[location], location) }

type plan struct {
	serial uint32
	text   string
}

// order is an order of an operator, or its end.
type order struct {
	id, subject, location, text string
	at                          time.Time
}

// problem is a problem that status reports.
type problem struct {
	api.Problem
	location string // that it concerns; empty: no single one
	brief    bool   // it may be gone in a moment
}

// snapshot reads the state that notifications are about.
func (n *Notices) snapshot(ctx context.Context, l *current.Live, now time.Time, shared []api.Problem) (*snapshot, error) {
	out := &snapshot{now: now, plan: n.plan(l), orders: orders(l), names: map[string]string{}}
	places, reports := map[string]string{}, n.members.Reports()
	for _, r := range n.members.Registered() {
		places["node/"+r.Name] = string(r.Place)
		own := reports[r.ID].Own
		if r.ID == n.members.Replicas.Id() {
			own = n.Own()
		}
		for _, p := range own[:min(len(own), replica.MaxOwn)] {
			out.problems = append(out.problems, problem{Problem: api.Problem{
				Severity: p.Severity, Code: p.Code, Subject: "node/" + r.Name + "/" + p.Subject, Text: r.Name + ": " + p.Text,
			}, location: string(r.Place)})
		}
	}
	for _, p := range shared {
		out.problems = append(out.problems, problem{Problem: p, location: locate(l, places, p.Subject)})
	}
	n.markBrief(out)
	for i := range l.Service.Regions {
		out.names[string(l.Service.Regions[i].Name)] = l.Service.Regions[i].Display
	}
	drills, err := n.sources.Drills.Drills(ctx, maxDrills)
	if err != nil {
		return nil, err
	}
	out.drills = drills.Drills
	for i := range out.drills {
		d := &out.drills[i]
		// The result is announced only in this window: before it a missing log may still
		// arrive, and after it the result is no longer news.
		if d.Hypothesis == nil || d.Ended == nil || now.Sub(*d.Ended) <= judgeAfter || now.Sub(*d.Ended) >= 2*judgeAfter {
			d.Verdict = ""
		}
	}
	return out, nil
}

// markBrief marks warnings that have not lasted long enough to be notified.
func (n *Notices) markBrief(s *snapshot) {
	seen := map[string]time.Time{}
	for i := range s.problems {
		p := &s.problems[i]
		key := keyOf(&p.Problem)
		since, known := n.seen[key]
		if !known {
			since = s.now
		}
		seen[key] = since
		p.brief = p.Severity != "critical" && aboutOf(p.Code) == configs.AboutProblems && s.now.Sub(since) < n.pace.Last
	}
	n.seen = seen
}

// plan describes the plan in service.
func (n *Notices) plan(l *current.Live) plan {
	out := plan{l.Serial, fmt.Sprintf("plan %d is in service", l.Serial)}
	if head, known := n.members.Replicas.Newest(); known && head.Hash == l.Service.Hash {
		out.text += ", by " + head.By + because(head.Reason)
	}
	return out
}

// locate returns the location that the subject of a problem is in; empty: in none.
func locate(l *current.Live, places map[string]string, subject string) string {
	kind, name, _ := strings.Cut(subject, "/")
	switch kind {
	case "location":
		return name
	case "node":
		return places[subject]
	case "target":
		if m := l.Index.Monitor[healthprobe.TargetID(name)]; m != nil {
			return string(m.Location)
		}
	}
	return ""
}

// orders lists what operators have ordered, and the ends of orders for a while. Drills and
// numbers of units are notified in other ways.
func orders(l *current.Live) (out []order) {
	type part struct {
		id intent.ID
		of intent.Object
	}
	more := map[part]bool{} // commands that say more of an object than which share of its clients it gets
	for i := range l.Intents {
		if h := &l.Intents[i]; h.Property != intent.Shed {
			more[part{h.ID, h.Object}] = true
		}
	}
	for i := range l.Intents {
		h := &l.Intents[i]
		scaling := slices.Contains([]intent.Property{intent.Units, intent.RemovedUnits}, h.Property)
		if h.Layer == intent.Drill || scaling || h.Clear && h.Property == intent.Shed && more[part{h.ID, h.Object}] {
			continue
		}
		o := order{id: h.ID.String() + " " + h.Key.String(), subject: string(h.Object), at: h.ID.Time.Wall()}
		name := string(h.Object)
		if h.Object.Kind() == "location" {
			o.location = h.Object.Name()
			name = display(l, o.location)
		}
		text := h.Text
		if h.Clear {
			text = l.Outcome.At(h.Target()).Text
		}
		o.text = settingText(name, h.Property, text)
		if h.For > 0 && !h.Clear {
			o.text += " for " + duration.Short(h.For)
		}
		o.text += ", by " + h.By + because(h.Reason)
		out = append(out, o)
		if h.Ended() && !h.Clear {
			o.id, o.at = o.id+" ended", o.at.Add(h.For)
			o.text = settingText(name, h.Property, l.Outcome.At(h.Target()).Text) + fmt.Sprintf(": the order of %s has ended", h.By)
			out = append(out, o)
		}
	}
	return out
}

// display returns the name of a location for people.
func display(l *current.Live, id string) string {
	for i := range l.Service.Regions {
		if r := &l.Service.Regions[i]; string(r.Name) == id {
			return r.Display
		}
	}
	return id
}
