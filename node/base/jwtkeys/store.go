package jwtkeys

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"time"

	"meridian/cluster"
	"meridian/gateway/policy/jwt"
	"meridian/internal/catalogue"
	"meridian/node/base/replica"
)

// lifetime is how long a key set is retained if no gateway confirms it.
const lifetime = 30 * 24 * time.Hour

// record is the key set of one provider.
type record struct {
	Document json.RawMessage `json:"document"`
	// Delay is the time from the fetch to the write. Together with the record's age, it gives
	// the time of the fetch without comparing the clocks of two nodes.
	Delay time.Duration `json:"delay"`

	version uint64
	author  cluster.NodeID
}

func parse(r cluster.Record) (record, error) {
	v := record{version: r.Version.Major, author: cluster.IDOf(r.Author)}
	if err := json.Unmarshal(r.Body, &v); err != nil {
		return v, fmt.Errorf("reading key set %s: %w", r.Key, err)
	}
	if len(v.Document) == 0 || v.Delay < 0 || v.Delay >= lifetime || v.version > replica.MaxVersion {
		return v, fmt.Errorf("key set %s has no document, or its delay %v or version %d is out of range", r.Key, v.Delay, v.version)
	}
	return v, nil
}

// displaces is the merge rule: the higher version wins, and the author breaks a tie.
func (a record) displaces(b record) bool {
	return cmp.Or(cmp.Compare(a.version, b.version), cmp.Compare(a.author, b.author)) > 0
}

// Store implements jwt.Store.
type Store struct{ table *replica.Table[record] }

// New declares the table and loads its saved records.
func New(s *replica.Set) *Store {
	return &Store{replica.Declare(s, replica.Spec[record]{
		Records: cluster.RecordType[record]{
			Kind: "jwtkeys", Parse: parse, Displaces: record.displaces, MaxKeys: 4096, MaxPerKey: 1,
			Lifetime: func(r record) time.Duration { return lifetime - r.Delay },
		},
		Policy: replica.Policy{File: "jwt-keys"},
	})}
}

// keyOf hashes a URL, which may be long and may contain a secret.
func keyOf(url string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(url))) }

// Load returns the latest key set of a provider.
func (s *Store) Load(url string) (jwt.Snapshot, bool) {
	entries := s.table.Of(keyOf(url))
	if len(entries) == 0 {
		return jwt.Snapshot{}, false
	}
	e := entries[0]
	return jwt.Snapshot{Document: string(e.Value.Document), Fetched: time.Now().Add(-e.Record.Age - e.Value.Delay)}, true
}

// Save replaces the key set of a provider on all nodes, without waiting for them.
func (s *Store) Save(url string, keys jwt.Snapshot) error {
	body, err := json.Marshal(record{Document: json.RawMessage(keys.Document), Delay: max(0, time.Since(keys.Fetched))})
	if err != nil {
		return fmt.Errorf("encoding the key set: %w", err)
	}
	// The time orders the writes of nodes that have not seen each other's records.
	version := uint64(max(0, keys.Fetched.UnixMilli()))
	for _, e := range s.table.Of(keyOf(url)) {
		version = max(version, e.Value.version+1)
	}
	_, err = s.table.Any.Commit(context.Background(), replica.Batch{
		Drafts: []cluster.Draft{{Key: keyOf(url), Version: cluster.Version{Major: version}, Body: body}},
		Bypass: []string{catalogue.CheckStored}, // a full disk must not keep a withdrawn key in use
	})
	return err
}
