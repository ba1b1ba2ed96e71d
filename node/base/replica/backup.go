package replica

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/internal/storage/secret"
)

// Snapshot holds the records that outlive their authors, for a backup.
type Snapshot struct {
	Label       string                           `json:"label"` // the signatures cover it
	Tables      []TableSnapshot                  `json:"tables"`
	Former      map[cluster.NodeID]formerVersion `json:"formerNodes"`
	SecretsKeys []secret.KeyID                   `json:"secretsKeys"` // needed to decrypt the records
}

// TableSnapshot holds the records of one table, and says how they are stored.
type TableSnapshot struct {
	Kind    cluster.Kind `json:"kind"`
	File    string       `json:"file"`
	Large   bool         `json:"large,omitempty"`
	Records []byte       `json:"-"`
}

// formerVersion is a formerNode that a restored node signs again. It keeps its version, so
// that it does not replace a later one.
type formerVersion struct {
	Node    formerNode `json:"node"`
	Version uint64     `json:"version"`
}

// RefreshStored fetches the stored tables from the other nodes, and returns the names of
// those that did not respond.
func (s *Set) RefreshStored(ctx context.Context) (missing []string) {
	missing = s.refresh(ctx, s.kinds(func(t *AnyTable) bool { return t.File != "" && !t.Large })...)
	s.fetchLarge(ctx, slices.DeleteFunc(s.peers(), func(p peer) bool { return slices.Contains(missing, p.Name) }))
	return missing
}

// Snapshot returns the current records. It does not use the disk.
func (s *Set) Snapshot() Snapshot {
	out := Snapshot{Label: cmp.Or(s.o.Label, SoloLabel), Former: map[cluster.NodeID]formerVersion{}}
	for _, t := range s.tables {
		if t.File != "" && !t.DropWithAuthor && !t.NoBackup {
			out.Tables = append(out.Tables, TableSnapshot{Kind: t.Kind, File: t.File, Large: t.Large, Records: t.ledger.Export()})
			out.SecretsKeys = append(out.SecretsKeys, t.secretsKeys()...)
		}
	}
	for id, n := range s.formerNodes() {
		out.Former[id] = formerVersion{n, n.version}
	}
	slices.Sort(out.SecretsKeys)
	out.SecretsKeys = slices.Compact(out.SecretsKeys)
	return out
}

func (t *AnyTable) secretsKeys() (ids []secret.KeyID) {
	if t.spec.Encrypted == nil {
		return nil
	}
	for _, e := range t.ledger.Entries() {
		if id := t.spec.Encrypted(e.Value).Key(); id != "" {
			ids = append(ids, id)
		}
	}
	return ids
}

// restoreTimeout limits the time to save one restored table.
const restoreTimeout = 10 * time.Minute

// Restore verifies and stores the records of a snapshot of the given age, and retires their
// authors. s must be new and not pinned, and cannot be started afterwards: the records are
// only parsed when a node opens the data directory.
// The age is added to that of each record, so timed overrides still end at their original time.
func (s *Set) Restore(ctx context.Context, from Snapshot, age time.Duration) error {
	var drafts []cluster.Draft
	known := trust{listed: map[cluster.NodeID]bool{}, former: map[cluster.NodeID]formerNode{}}
	for id, f := range from.Former {
		d := f.Node.draft(id)
		d.Version.Major = f.Version
		drafts, known.former[id] = append(drafts, d), f.Node
	}
	for _, t := range from.Tables {
		if err := Declare(s, t.unparsed()).Ledger.Import(t.Records, age); err != nil {
			return err
		}
	}
	if _, err := s.former.Any.Commit(ctx, Batch{Drafts: append(drafts, s.retirements(known, nil)...)}); err != nil {
		return fmt.Errorf("retiring the old nodes: %w", err)
	}
	for _, t := range s.tables {
		if err := t.saver.start(true).wait(restoreTimeout); err != nil {
			return err
		}
	}
	return errors.Join(s.o.State.Disk().Save(restoredFile, nil), s.o.State.Disk().Remove(incompleteFile))
}

// restoredFile exists from a restore until the node has fetched the records of a survivor.
const restoredFile = "restored"

func (s *Set) loadRestored() {
	if g, err := s.o.State.Disk().Load(restoredFile); err == nil {
		s.restoredAt.Store(&g.SavedAt)
	}
}

// behindSurvivor reports whether this node has its records from a backup, and knows a node
// that registered before the restore. That node may have later revocations.
func (s *Set) behindSurvivor() bool {
	at, n := s.restoredAt.Load(), s.network.Load()
	return at != nil && n != nil && slices.ContainsFunc(n.others(), func(o intent.Node) bool { return o.Registered < intent.TimeOf(*at) })
}

// unparsed declares a table that keeps every record.
func (t TableSnapshot) unparsed() Spec[struct{}] {
	return Spec[struct{}]{
		Records: cluster.RecordType[struct{}]{
			Kind: t.Kind, MaxKeys: math.MaxInt, MaxPerKey: math.MaxInt, MaxBytes: math.MaxInt,
			Parse:     func(cluster.Record) (struct{}, error) { return struct{}{}, nil },
			Displaces: func(_, _ struct{}) bool { return false },
		},
		Policy: Policy{File: t.File, Large: t.Large},
	}
}
