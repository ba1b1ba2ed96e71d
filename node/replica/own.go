package replica

import (
	"context"
	"fmt"
	"strings"

	"meridian/cluster"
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
func (t *Table[V]) CommitOwn(key string, body []byte) error {
	t.Outdated(key)
	_, err := t.Commit(context.Background(), Batch{
		Drafts: []cluster.Draft{{Key: key, Version: t.NextVersion(), Body: body}},
		Bypass: []string{RuleStored}, Apply: func() error { return nil },
	})
	return err
}

// maxBootRaises is how often this node raises its boot number to supersede records from
// its earlier runs. If records with higher versions still appear, another node is
// running with the same identity.
const maxBootRaises = 8

// Outdated reports whether one of this node's own records is from an earlier run, and can
// be replaced. If that run's clock was ahead, it first raises this node's versions.
func (t *Table[V]) Outdated(key string) (outdated bool) {
	s := t.set
	for _, e := range t.Of(key) {
		major := e.Record.Version.Major
		for was := s.boot.Load(); major > was && !s.Cloned(); was = s.boot.Load() {
			if s.boot.CompareAndSwap(was, major+1) {
				s.bootRaises.Add(1)
			}
		}
		outdated = outdated || major < s.boot.Load()
	}
	return outdated
}

// Cloned reports whether another node is using this node's identity.
func (s *Set) Cloned() bool { return s.bootRaises.Load() >= maxBootRaises }
