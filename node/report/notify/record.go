package notify

import (
	"encoding/json"
	"maps"
	"slices"
	"time"

	"meridian/cluster"
)

// record holds what has already been announced, and the send queue.
type record struct {
	Since     time.Time            `json:"since"`  // earlier changes are not announced
	Overrides map[string]time.Time `json:"orders"` // recently announced overrides and their times
	Drills    map[string]string    `json:"drills"` // last announced state of each drill
	Plan      uint32               `json:"plan"`   // serial of the last announced plan
	Open      map[string]Notice    `json:"open"`   // announced problems that are unresolved, by Notice.key
	Queue     []Message            `json:"queue"`  // oldest first
	Failing   map[string]failure   `json:"failing"`
	Dropped   map[string]drops     `json:"dropped,omitempty"` // by receiver

	Sender   cluster.NodeID `json:"sender,omitempty"`   // the node that has the complete state
	Unlisted []string       `json:"unlisted,omitempty"` // incidents whose problems are missing from Open
}

const (
	// maxEncoded is the size to which a record is shortened. It leaves room for the signature.
	maxEncoded = maxRecordBytes - 1<<10
	// maxUnlisted limits Unlisted. It allows for the open incidents, and as many again whose
	// end is still queued.
	maxUnlisted = 4 * maxIncidents
)

// clone returns a copy that shares only the notices of messages, which are never modified.
func (m *record) clone() *record {
	out := *m
	out.Overrides, out.Drills, out.Open = maps.Clone(m.Overrides), maps.Clone(m.Drills), maps.Clone(m.Open)
	out.Failing, out.Dropped = maps.Clone(m.Failing), maps.Clone(m.Dropped)
	out.Queue, out.Unlisted = slices.Clone(m.Queue), slices.Clone(m.Unlisted)
	for i := range out.Queue {
		out.Queue[i].To = slices.Clone(out.Queue[i].To)
	}
	return &out
}

// sizeOf returns the size of a part of the record as JSON.
func sizeOf(v any) int {
	data, _ := json.Marshal(v)
	return len(data)
}

// shortened returns as much of m as can be replicated. It keeps the oldest messages, and then
// whole incidents, critical ones first. The other incidents become unlisted. The other messages
// are replaced by one without notices, from which the next sender learns who has missed them.
func (m *record) shortened(now time.Time) *record {
	if sizeOf(m) <= maxEncoded {
		return m
	}
	out := m.clone()
	out.shortenDetails(now)
	all := m.incidents()
	out.Open, out.Queue, out.Unlisted = map[string]Notice{}, placeholderFor(m.Queue), all[:min(len(all), maxUnlisted)]
	room := maxEncoded - sizeOf(out)

	kept := 0
	for reserved := room / 2; kept < len(m.Queue); kept++ {
		size := sizeOf(m.Queue[kept]) + 1
		if room-size < reserved {
			break
		}
		room -= size
	}
	out.Queue = slices.Concat(m.Queue[:kept], placeholderFor(m.Queue[kept:]))

	unlisted := slices.Concat(m.Unlisted, incidentsIn(m.Queue[kept:]))
	order, problems := m.openByIncident()
	for _, incident := range order {
		if size := sizeOf(problems[incident]); size <= room && !slices.Contains(unlisted, incident) {
			maps.Copy(out.Open, problems[incident])
			room -= size
		} else {
			unlisted = append(unlisted, incident)
		}
	}
	out.Unlisted = slices.Compact(slices.Sorted(slices.Values(unlisted)))
	out.Unlisted = out.Unlisted[:min(len(out.Unlisted), maxUnlisted)]
	return out
}

// shortenDetails keeps the parts of the record that do not concern problems from crowding out
// those that do.
func (m *record) shortenDetails(now time.Time) {
	if sizeOf(m.Overrides)+sizeOf(m.Drills) > maxEncoded/4 {
		m.Since = now
		clear(m.Overrides)
		clear(m.Drills)
	}
	if sizeOf(m.Failing)+sizeOf(m.Dropped) <= maxEncoded/4 {
		return
	}
	const elsewhere = "see meridian events"
	for name, f := range m.Failing {
		f.Error = elsewhere
		m.Failing[name] = f
	}
	for name, d := range m.Dropped {
		d.Text, d.Reason = "…", elsewhere
		m.Dropped[name] = d
	}
}

// openByIncident groups the open problems by incident. order has the critical incidents first.
func (m *record) openByIncident() (order []string, problems map[string]map[string]Notice) {
	problems = map[string]map[string]Notice{}
	for key, n := range m.Open {
		if problems[n.Incident] == nil {
			problems[n.Incident] = map[string]Notice{}
		}
		problems[n.Incident][key] = n
	}
	var others []string
	for _, incident := range slices.Sorted(maps.Keys(problems)) {
		if slices.ContainsFunc(slices.Collect(maps.Values(problems[incident])), isCritical) {
			order = append(order, incident)
		} else {
			others = append(others, incident)
		}
	}
	return append(order, others...), problems
}

// placeholderFor returns one message without notices that stands for the given ones, if there are any.
func placeholderFor(queue []Message) []Message {
	if len(queue) == 0 {
		return nil
	}
	out := Message{ID: queue[0].ID, At: queue[0].At}
	for i := range queue {
		out.More += len(queue[i].Notices) + queue[i].More
		out.To = append(out.To, queue[i].To...)
	}
	out.To = slices.Compact(slices.Sorted(slices.Values(out.To)))
	return []Message{out}
}
