package audit

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"strings"
	"sync"
	"time"

	"meridian/admin"
	"meridian/admin/api"
	"meridian/internal/storage/segmentlog"
)

// summary describes a verified segment. It is immutable once it is in the index.
type summary struct {
	segment        segmentlog.Segment
	chains         chains
	oldest, newest time.Time       // of the entries
	callers        map[string]bool // see callerNames; empty if there are no entries
	operations     map[string]bool // in lower case
	skips          []skip
}

// skip is the number of rejected requests that a node did not log before an entry.
type skip struct {
	at    time.Time
	count uint64
}

// callerNames returns the names by which a query finds the caller of an entry.
func callerNames(e *api.AuditEntry) []string {
	_, withoutPrefix, _ := strings.Cut(e.Principal, ":")
	return []string{"", e.Principal, withoutPrefix, e.Subject}
}

// index caches the summary of each segment.
type index struct {
	log *segmentlog.Log

	mu     sync.Mutex
	cached map[segmentlog.ID]*summary
}

// summaries describes the segments of a node, or of all nodes if it is "", in the order in which
// they were written. It reads only those that have changed.
func (x *index) summaries(ctx context.Context, node string) (out []*summary, err error) {
	stored := map[segmentlog.ID]bool{}
	for _, segment := range x.log.Segments(time.Time{}, time.Time{}) {
		stored[segment.ID] = true
		if node != "" && segment.Author != node {
			continue
		}
		x.mu.Lock()
		s := x.cached[segment.ID]
		x.mu.Unlock()
		if s == nil || s.segment != segment {
			if s, err = x.read(ctx, segment, func(copiedEntry) {}); err != nil {
				return nil, err
			}
		}
		out = append(out, s)
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	maps.DeleteFunc(x.cached, func(id segmentlog.ID, _ *summary) bool { return !stored[id] })
	return out, nil
}

// copiedEntry is an entry that matches its hash.
type copiedEntry struct {
	*api.AuditEntry
	chain chainKey
}

// read verifies a segment, calls visit for its entries, and caches its summary.
func (x *index) read(ctx context.Context, segment segmentlog.Segment, visit func(copiedEntry)) (*summary, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	s := &summary{segment: segment, chains: chains{}, callers: map[string]bool{}, operations: map[string]bool{}}
	records, err := x.log.Read(segment.ID)
	if errors.Is(err, fs.ErrNotExist) { // deleted meanwhile
		return s, nil
	} else if err != nil {
		return nil, api.Errorf(api.Unavailable, "reading the audit copies: %v; try again or ask another node", err)
	}
	key := chainKey{node: segment.Author}
	for _, data := range records {
		var r record
		if json.Unmarshal(data, &r) == nil { // otherwise its empty line is a fault of the preceding chain
			key.id = r.Chain
		}
		if e := s.add(s.chains.of(key), r); e != nil {
			visit(copiedEntry{e, key})
		}
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	x.cached[segment.ID] = s
	return s, nil
}

// add adds a record to one of the summary's chains. It returns the record's entry, if that is valid.
func (s *summary) add(c *chain, r record) *api.AuditEntry {
	if r.Fault != nil {
		c.fault, c.reported = firstFault(c.fault, r.Fault), true
		return nil
	}
	e, err := admin.ParseAudit([]byte(r.Line))
	if err != nil {
		text := fmt.Sprintf("the responding node's copy is damaged: %v", err)
		c.fault = firstFault(c.fault, &api.AuditChainFault{Seq: e.Seq, What: "unreadable", Text: text})
		return nil
	}
	if e.Seq > 0 { // otherwise its node could not write it
		if e.Skipped > 0 && !c.contains(&e) {
			s.skips = append(s.skips, skip{e.At, e.Skipped})
		}
		c.add(&e)
	}
	if len(s.callers) == 0 || e.At.Before(s.oldest) {
		s.oldest = e.At
	}
	if e.At.After(s.newest) {
		s.newest = e.At
	}
	for _, name := range callerNames(&e) {
		s.callers[name] = true
	}
	s.operations[strings.ToLower(e.Operation)] = true
	return &e
}
