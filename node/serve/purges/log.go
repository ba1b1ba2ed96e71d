package purges

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"meridian/cluster"
	"meridian/gateway/policy/cache"
	"meridian/internal/catalogue"
	"meridian/node/base/replica"
)

const (
	// maxPurges is the number of purges in a record.
	maxPurges = 32
	// recordDelay is how long an applied purge is remembered while no record lists it.
	recordDelay = 10 * time.Minute
)

// record lists the latest purges of one node, oldest first.
type record struct {
	Purges []cache.Purge `json:"purges"`

	version uint64
}

func parse(r cluster.Record) (record, error) {
	v := record{version: r.Version.Major}
	if err := json.Unmarshal(r.Body, &v); err != nil {
		return v, fmt.Errorf("reading the purges of node %s: %w", r.Key, err)
	}
	if v.version > replica.MaxVersion {
		return v, fmt.Errorf("the purges of node %s have version %d, which is out of range", r.Key, v.version)
	}
	return v, replica.CheckOwner(r)
}

// Log holds the purges of all nodes, and knows which of them this node has applied.
type Log struct {
	table    *replica.Table[record]
	appendMu sync.Mutex

	mu      sync.Mutex
	applied map[string]time.Time // when each ID was last seen
}

// New declares the table and loads its saved records.
func New(s *replica.Set) *Log {
	return &Log{applied: map[string]time.Time{}, table: replica.Declare(s, replica.Spec[record]{
		Records: cluster.RecordType[record]{
			Kind: "purge", Parse: parse, MaxKeys: 4096, MaxPerKey: 1,
			Displaces: func(a, b record) bool { return a.version > b.version },
			Lifetime:  func(record) time.Duration { return cache.PurgeLifetime },
		},
		Policy: replica.Policy{File: "purges"},
	})}
}

// Append sends a purge to all nodes, without waiting for them.
func (l *Log) Append(ctx context.Context, p cache.Purge) error {
	l.appendMu.Lock()
	defer l.appendMu.Unlock()
	// The time keeps versions increasing after a restore from a backup.
	key, next := string(l.table.Any.ID()), record{version: uint64(max(0, time.Now().UnixMilli()))}
	for _, e := range l.table.Of(key) {
		next = record{slices.Clone(e.Value.Purges), max(next.version, e.Value.version+1)}
	}
	if next.Purges = append(next.Purges, p); len(next.Purges) > maxPurges {
		next.Purges = next.Purges[1:]
		next.Purges[0].Pattern = cache.NewPurge(cache.Selection{}).Pattern
	}
	body, err := json.Marshal(next)
	if err != nil {
		return fmt.Errorf("encoding the purges: %w", err)
	}
	_, err = l.table.Any.Commit(ctx, replica.Batch{
		Drafts: []cluster.Draft{{Key: key, Version: cluster.Version{Major: next.version}, Body: body}},
		Bypass: []string{catalogue.CheckStored}, // a full disk must not prevent a purge
	})
	return err
}

// MarkApplied excludes a purge from TakeMissed.
func (l *Log) MarkApplied(p cache.Purge) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.applied[p.ID] = time.Now()
}

// TakeMissed returns the purges that this process has not applied, and marks them as applied.
func (l *Log) TakeMissed() (missed []cache.Purge) {
	entries, now := l.table.Entries(), time.Now()
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, e := range entries {
		for _, p := range e.Value.Purges {
			if _, ok := l.applied[p.ID]; !ok {
				missed = append(missed, p)
			}
			l.applied[p.ID] = now
		}
	}
	maps.DeleteFunc(l.applied, func(_ string, seen time.Time) bool { return now.Sub(seen) > recordDelay })
	return missed
}
