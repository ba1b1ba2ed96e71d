package replica

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"meridian/cluster"
	"meridian/internal/catalogue"
)

// A node's own records describe the node itself, under a key that starts with its ID.

// CutPart splits a record key of the form "node/part".
func CutPart(key string) (node, part string, found bool) { return strings.Cut(key, "/") }

// CheckOwner rejects a record that one node has written about another.
func CheckOwner(r cluster.Record) error {
	if id, _, _ := CutPart(r.Key); id != string(cluster.IDOf(r.Author)) {
		return fmt.Errorf("record %s/%s was signed by node %s, which may only write its own records", r.Kind, r.Key, cluster.IDOf(r.Author))
	}
	return nil
}

// NextVersion returns a version that is greater than all that this node has used before.
func (t *AnyTable) NextVersion() cluster.Version {
	return cluster.Version{Major: t.set.boot.Load(), Minor: t.set.minor.Add(1)}
}

// CommitOwn commits one of this node's own records, replacing any from an earlier run. It
// does not call the watchers.
func (t *AnyTable) CommitOwn(key string, body []byte) error {
	t.Outdated(key)
	_, err := t.Commit(context.Background(), Batch{
		Drafts: []cluster.Draft{{Key: key, Version: t.NextVersion(), Body: body}},
		Bypass: []string{catalogue.CheckStored}, Apply: func() error { return nil },
	})
	return err
}

const (
	// cloneRaises is more often than a node has to raise its boot number to supersede its
	// earlier runs, so it means that another node has the same identity.
	cloneRaises = 8
	// fastRaises is how many raises are made immediately. Later ones are slowRaise apart.
	fastRaises = 2 * cloneRaises
	slowRaise  = 5 * time.Second
	// raiseMemory is the time without a raise after which the count starts over.
	raiseMemory = 30 * time.Second
)

// bootRaises counts how often this node has recently raised its boot number.
type bootRaises struct {
	mu    sync.Mutex
	count int
	last  time.Time
}

// raiseBoot makes this node's versions greater than major, unless it has done so too often.
func (s *Set) raiseBoot(major uint64) {
	r := &s.bootRaises
	r.mu.Lock()
	defer r.mu.Unlock()
	if time.Since(r.last) > raiseMemory {
		r.count = 0
	}
	if major > s.boot.Load() && !s.IdentityDiscarded() && (r.count < fastRaises || time.Since(r.last) >= slowRaise) {
		s.boot.Store(major + 1)
		r.count, r.last = r.count+1, time.Now()
	}
}

// Outdated reports whether one of this node's own records is from an earlier run, and can
// be replaced. If that run's clock was ahead, it first raises this node's versions.
func (t *AnyTable) Outdated(key string) (outdated bool) {
	s := t.set
	for _, e := range t.ledger.Of(key) {
		major := e.Record.Version.Major
		s.raiseBoot(major)
		outdated = outdated || major < s.boot.Load()
	}
	return outdated
}

// Cloned reports whether another node is using this node's identity.
func (s *Set) Cloned() bool {
	r := &s.bootRaises
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.count >= cloneRaises && time.Since(r.last) <= raiseMemory
}
