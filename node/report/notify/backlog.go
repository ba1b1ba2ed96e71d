package notify

import (
	"cmp"
	"crypto/rand"
	"slices"
	"strings"

	"meridian/configs"
)

// This file shortens the queue of a receiver that is down. It never drops the beginning of an
// open problem, or the end of one whose beginning may have been delivered.

// limitQueue merges a receiver's oldest messages while it has too many. The first is left
// alone, because it is being delivered.
func (n *Notifier) limitQueue(r *record, to *configs.Notification) {
	for {
		waiting := slices.DeleteFunc(slices.Clone(r.Queue), func(m Message) bool { return !slices.Contains(m.To, to.Name) })
		if len(waiting) <= maxQueue {
			return
		}
		older, newer := waiting[1], waiting[2]
		changes, problems := partition(older.part(to), func(n *Notice) bool { return n.State == "" })
		kept, ended := withoutEnded(append(problems, newer.part(to)...))
		ownView := cmp.Or(older.OwnView, newer.OwnView)
		r.done(to.Name, older.ID)
		r.replace(to.Name, newer.ID, Message{ID: newer.ID, At: newer.At, Notices: kept, OwnView: ownView})
		n.dropNotices(r, to, older.ID, append(ended, changes...), "too many messages are queued")
	}
}

// withoutEnded removes the problems that begin and end within notices, none of which has been
// sent, and returns their beginnings as ended.
func withoutEnded(notices []Notice) (kept, ended []Notice) {
	type occurrence struct{ problem, incident string }
	first, lastEnd := map[occurrence]*Notice{}, map[occurrence]int{}
	for i := range notices {
		n := &notices[i]
		o := occurrence{n.key(), n.Incident}
		first[o] = cmp.Or(first[o], n)
		if n.State == over {
			lastEnd[o] = i
		}
	}
	for i, n := range notices {
		o := occurrence{n.key(), n.Incident}
		end, ends := lastEnd[o]
		mayBeOpen := first[o].State == over || first[o].Joins // at the receiver
		switch {
		case !ends || i > end || i == end && mayBeOpen:
			kept = append(kept, n)
		case n.State == begun:
			ended = append(ended, n)
		}
	}
	return kept, ended
}

// expire drops the outdated notices of a message that could not be delivered in time. The ends
// of its problems stay queued, because an attempt may have arrived although it failed.
func (n *Notifier) expire(r *record, to *configs.Notification, id, reason string) {
	m := r.next(to.Name)
	if m == nil || m.ID != id {
		return
	}
	outdated, kept := partition(m.part(to), func(n *Notice) bool {
		_, open := r.Open[n.key()]
		return n.State == "" || n.State == begun && !open
	})
	if len(outdated) > 0 {
		r.replace(to.Name, id, Message{ID: rand.Text(), At: m.At, Notices: kept, OwnView: m.OwnView})
		n.dropNotices(r, to, id, outdated, reason)
	}
}

// replace gives a receiver another message in place of a queued one, or none if it has no notices.
func (m *record) replace(name, id string, with Message) {
	i := slices.IndexFunc(m.Queue, func(q Message) bool { return q.ID == id && slices.Contains(q.To, name) })
	m.Queue[i].To = without(m.Queue[i].To, []string{name})
	if len(with.Notices) > 0 {
		with.To = []string{name}
		m.Queue = slices.Insert(m.Queue, i, with)
	}
	m.Queue = slices.DeleteFunc(m.Queue, func(q Message) bool { return len(q.To) == 0 })
}

func (n *Notifier) dropNotices(r *record, to *configs.Notification, id string, notices []Notice, reason string) {
	if len(notices) > 0 {
		n.drop(r, to.Name, id, strings.Join(linesOf(notices, 0), "; "), reason)
	}
}

func partition(notices []Notice, matches func(*Notice) bool) (matching, others []Notice) {
	for i := range notices {
		if matches(&notices[i]) {
			matching = append(matching, notices[i])
		} else {
			others = append(others, notices[i])
		}
	}
	return matching, others
}
