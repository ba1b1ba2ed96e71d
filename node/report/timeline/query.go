package timeline

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"meridian/admin/api"
	"meridian/configs"
	"meridian/internal/storage/segmentlog"
	"meridian/node/base/history"
	"meridian/routing"
)

const (
	defaultLimit = 1000
	maxReaders   = 2
	maxHeld      = 64 << 20 // approximate bytes of records that a query keeps
	maxSilences  = 10_000   // records of silent locations that a query keeps
	maxScopes    = 10_000   // cached filter results of a query
	// diskTimeout is how long a query waits for the disk before it lists the events in memory.
	diskTimeout = 4 * time.Second
	// margin extends the period that is read, so that events at its ends have all their records.
	margin = slowWindow
)

// Query returns the newest events that match, oldest first.
// If the result has More, the caller gets earlier events by passing the time of the first one as Until.
// Until is inclusive, so the events at that time are returned again.
func (t *Timeline) Query(ctx context.Context, q api.EventQuery) (api.Events, error) {
	if q.Limit <= 0 {
		q.Limit = defaultLimit
	}
	reading, cancel := context.WithTimeout(ctx, diskTimeout)
	defer cancel()
	s, err := history.Detach(reading, t.readers, func() (*search, error) { return t.searchSegments(reading, q), nil })
	if ctx.Err() != nil || err != nil && reading.Err() == nil {
		return api.Events{}, cmp.Or(ctx.Err(), err)
	}
	if s == nil {
		s = newSearch(q)
		s.note("the stored history could not be read in time, so only the recent events of this node are listed")
	}
	t.searchMemory(s)
	found := s.occurrences()
	s.markOwnViews(found, t.opts.Members())
	out := api.Events{Timeline: true, More: s.truncated || len(found) > q.Limit, Notes: append(s.notes, t.notes(q)...)}
	for _, o := range found[max(0, len(found)-q.Limit):] {
		e := o.event(t.opts.Node)
		if !t.opts.Clustered {
			e.Nodes = nil
		}
		out.Events = append(out.Events, e)
	}
	return out, nil
}

// searchSegments reads the segments, newest first, or returns nil if ctx ends. Those after the period
// matter too, because a node may have learned of an event late.
func (t *Timeline) searchSegments(ctx context.Context, q api.EventQuery) *search {
	s := newSearch(q)
	log, complete := t.opts.Refresh(ctx, history.Events, q.Since, q.Until)
	if !complete {
		s.note("other nodes may have events that this node has not copied yet")
	}
	segments := log.Segments(time.Time{}, time.Time{})
	if len(segments) > 0 && !q.Since.IsZero() && q.Since.UnixMicro() < segments[0].Start {
		s.note("the stored history begins at " + time.UnixMicro(segments[0].Start).UTC().Format(time.RFC3339))
	}
	slices.SortFunc(segments, func(a, b segmentlog.Segment) int { return cmp.Compare(b.End, a.End) })
	t.mu.Lock()
	cached, updated := t.earliest, map[segmentlog.Segment]time.Time{}
	t.mu.Unlock()
	for _, segment := range segments {
		if ctx.Err() != nil {
			return nil
		}
		earliest := cached[segment]
		if s.overlaps(earliest, time.UnixMicro(segment.End)) {
			earliest = s.read(log, segment.ID)
		}
		updated[segment] = earliest
	}
	t.mu.Lock()
	t.earliest = updated
	t.mu.Unlock()
	return s
}

// searchMemory adds the recent records of this node that were not found on the disk.
func (t *Timeline) searchMemory(s *search) {
	stored := map[string]bool{}
	for _, r := range s.records {
		if r.node == t.opts.Node {
			stored[r.ID+r.Key] = true
		}
	}
	t.mu.Lock()
	recent := t.recent
	t.mu.Unlock()
	for _, r := range recent {
		if stored[r.ID+r.Key] || !s.overlaps(r.time(), r.time()) {
			continue
		}
		if r = t.tagged(*r); r.matches(&s.query) {
			s.records = append(s.records, r)
		}
	}
}

// notes explains what the state of the cluster and the plan mean for a query.
func (t *Timeline) notes(q api.EventQuery) (out []string) {
	var unreachable []string
	for _, m := range t.opts.Members() {
		if m.Unreachable {
			unreachable = append(unreachable, m.Name)
		}
	}
	if len(unreachable) > 0 {
		out = append(out, "the latest events of unreachable nodes may be missing: "+configs.Listed(unreachable))
	}
	if len(t.opts.Store.Problems()) > 0 {
		out = append(out, "this node cannot save its history, so other nodes may list more events")
	}
	if l := t.opts.Live(); l != nil {
		if _, known := l.Structure.ProfileID(routing.ProfileName(q.Profile)); !known && q.Profile != "" {
			out = append(out, fmt.Sprintf("profile %q is not in the active plan", q.Profile))
		}
		if _, known := l.Structure.LocationID(routing.LocationName(q.Location)); !known && q.Location != "" {
			out = append(out, fmt.Sprintf("location %q is not in the active plan", q.Location))
		}
	}
	return out
}

// search is the state of one query.
type search struct {
	query     api.EventQuery // Since advances when enough newer events have been found
	truncated bool
	records   []*record
	silences  []*record       // of kind contactKind
	pruneAt   int             // number of records
	held      int             // their size
	scopes    map[string]bool // whether an encoded scope matches
	notes     []string
}

func newSearch(q api.EventQuery) *search {
	return &search{query: q, pruneAt: q.Limit, scopes: map[string]bool{}}
}

func (s *search) note(text string) { s.notes = union(s.notes, []string{text}) }

// overlaps reports whether records from a period are needed.
func (s *search) overlaps(from, to time.Time) bool {
	return !to.Add(margin).Before(s.query.Since) && (s.query.Until.IsZero() || !from.Add(-margin).After(s.query.Until))
}

// read adds the matching records of a segment, and returns the time of its earliest event.
func (s *search) read(log *segmentlog.Log, id segmentlog.ID) (earliest time.Time) {
	damaged := "some stored events of node " + id.Author + " could not be read"
	lines, err := log.Read(id)
	if err != nil {
		s.note(damaged)
		return earliest
	}
	earliest = time.UnixMicro(id.Start)
	for recorded, data := range lines {
		if !bytes.Contains(data, []byte(`Z"`)) && (!s.overlaps(recorded, recorded) || !s.mayMatch(data)) { // Z ends record.At
			continue
		}
		r := &record{node: id.Author, recorded: recorded}
		if json.Unmarshal(data, r) != nil || r.Kind == "" {
			s.note(damaged)
			continue
		}
		if r.time().Before(earliest) {
			earliest = r.time()
		}
		s.keepIfNeeded(r)
	}
	if len(s.records) > s.pruneAt || s.held > maxHeld {
		s.prune()
	}
	return earliest
}

func (s *search) keepIfNeeded(r *record) {
	switch {
	case r.Kind == contactKind:
		if s.overlaps(r.At, r.recorded) && len(s.silences) < maxSilences {
			s.silences = append(s.silences, r)
		}
	case s.overlaps(r.time(), r.time()) && r.matches(&s.query):
		s.records, s.held = append(s.records, r), s.held+r.size()
	}
}

// mayMatch applies the filters to an encoded record. It decodes each distinct scope only once.
func (s *search) mayMatch(data []byte) bool {
	prefix, _, _ := bytes.Cut(data, []byte(`,"kind":`))
	matches, known := s.scopes[string(prefix)]
	if !known {
		var decoded scope
		matches = json.Unmarshal(data, &decoded) != nil || decoded.matches(&s.query)
		if len(s.scopes) < maxScopes {
			s.scopes[string(prefix)] = matches
		}
	}
	return matches
}

// occurrences merges the records, and returns the events within the period.
func (s *search) occurrences() []*occurrence {
	return slices.DeleteFunc(merge(s.records), func(o *occurrence) bool { return !s.query.Covers(o.first().time()) })
}

// prune shortens the period to what the limits allow, and drops the records before it.
func (s *search) prune() {
	if found := s.occurrences(); len(found) > s.query.Limit {
		// Records of other nodes can still move these events back by the margin.
		if since := found[len(found)-s.query.Limit-1].first().time().Add(-margin); since.After(s.query.Since) {
			s.query.Since, s.truncated = since, true
		}
	}
	s.records = slices.DeleteFunc(s.records, func(r *record) bool { return !s.overlaps(r.time(), r.time()) })
	s.held = 0
	for i, r := range slices.Backward(s.records) { // merge has sorted them
		if s.held += r.size(); s.held > maxHeld*3/4 {
			if r.time().After(s.query.Since) {
				s.query.Since = r.time()
			}
			s.records, s.truncated = slices.Delete(s.records, 0, i), true
			break
		}
	}
	s.pruneAt = max(s.query.Limit, len(s.records)*3/2)
}

// size estimates the memory that a record uses, in bytes.
func (r *record) size() int {
	return 400 + len(r.Text) + len(r.Reason) + 32*(len(r.Profiles)+len(r.Services)+len(r.Only)+len(r.Except))
}
