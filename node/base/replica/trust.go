package replica

import (
	"crypto/ed25519"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	"meridian/cluster"
	"meridian/internal/catalogue"
	"meridian/internal/storage/store"
)

// pinsFile is the state file that holds the nodes listed under nodeKeys in the last plan.
const pinsFile = "pins"

// trust is an immutable snapshot of whose records are accepted.
type trust struct {
	listed map[cluster.NodeID]bool
	former map[cluster.NodeID]formerNode
}

// formerNode is the record about a node that was retired or discarded, under that node's ID.
// It tells nodes that join later what to do with that node's records.
type formerNode struct {
	Discarded bool     `json:"discarded,omitempty"`
	Lost      []string `json:"lost,omitempty"` // the types of the discarded records; see Description

	version uint64
	author  cluster.NodeID
}

// displaces lets a discarded node stay discarded, whichever record is newer.
func (a formerNode) displaces(b formerNode) bool {
	if a.Discarded != b.Discarded {
		return a.Discarded
	}
	return a.version > b.version || a.version == b.version && a.author > b.author
}

func parseFormerNode(r cluster.Record) (n formerNode, err error) {
	n.version, n.author = r.Version.Major, cluster.IDOf(r.Author)
	if id, err := cluster.ParseNodeID(r.Key); err != nil || string(id) != r.Key || id == n.author || n.version > MaxVersion {
		return n, fmt.Errorf("the key must be the ID of another node, and the version at most %d", uint64(MaxVersion))
	}
	err = json.Unmarshal(r.Body, &n)
	return n, err
}

// draft returns the next version of the record.
func (a formerNode) draft(id cluster.NodeID) cluster.Draft {
	body, _ := json.Marshal(a) // strings and booleans always encode
	return cluster.Draft{Key: string(id), Version: cluster.Version{Major: a.version + 1}, Body: body}
}

// loadTrust reads what is needed to check the stored records of the other tables.
func (s *Set) loadTrust() {
	previous := false
	if s.o.State.Restore(pinsFile, lossAdvice, func(g store.Generation) error {
		previous = g.Previous
		return json.Unmarshal(g.Data, &s.listed)
	}) && previous {
		s.o.State.LogSaveError(pinsFile, s.o.State.SaveJSON(pinsFile, s.listed))
	}
	s.trust.Store(&trust{listed: setOf(s.listed)})
	s.former = Declare(s, Spec[formerNode]{
		Records: cluster.RecordType[formerNode]{Kind: "former", Parse: parseFormerNode, Displaces: formerNode.displaces, MaxPerKey: 1},
		// The remaining nodes sign these records again before their author is removed.
		Policy: Policy{File: "former-nodes", DropWithAuthor: true},
	})
	s.former.Any.Watch(Watcher{Changed: func() { s.updateTrust(nil) }})
	s.trust.Store(&trust{listed: setOf(s.listed), former: s.formerNodes()})
}

func setOf(ids []cluster.NodeID) map[cluster.NodeID]bool {
	out := map[cluster.NodeID]bool{}
	for _, id := range ids {
		out[id] = true
	}
	return out
}

func (s *Set) formerNodes() map[cluster.NodeID]formerNode {
	out := map[cluster.NodeID]formerNode{}
	for e := range s.former.All() {
		out[cluster.NodeID(e.Record.Key)] = e.Value
	}
	return out
}

// Trusted returns an error if the new records and the streams of the node with this key must
// be rejected. A node always trusts itself.
func (s *Set) Trusted(key ed25519.PublicKey) error {
	switch t, id := s.trust.Load(), cluster.IDOf(key); {
	case id == s.ID():
	case t.former[id].Discarded:
		return errors.New("an operator has discarded this node")
	case s.o.Pinned && !t.listed[id]:
		return errors.New("its key is not listed under nodeKeys in the plan")
	}
	return nil
}

// retired reports whether the existing records of a node are kept although it is not trusted.
// Without a list, that includes the authors of stored records. With one it does not, because
// earlier releases left records on disk that they had dropped with a removed node.
func (s *Set) retired(key ed25519.PublicKey) bool {
	t := s.trust.Load()
	n, known := t.former[cluster.IDOf(key)]
	return (known || s.loading.Load() && len(t.listed) == 0) && !n.Discarded
}

// retireUnlisted retires the authors of stored records that are not listed. There are some if
// trust has just been pinned, or if the list was lost.
func (s *Set) retireUnlisted() {
	if t := s.trust.Load(); s.o.Pinned && len(s.retirements(*t, t.listed)) > 0 {
		s.updateTrust(t.listed)
	}
}

// SetNodeKeys sets the nodes that the plan lists under nodeKeys, and retires all others that
// were listed before or have written records. The list only has an effect if trust is
// pinned. It is followed regardless, because trust can be pinned at the next start. Calls
// must not overlap.
func (s *Set) SetNodeKeys(ids []cluster.NodeID) {
	if s.o.Label == "" || s.listed != nil && slices.Equal(s.listed, ids) && maps.Equal(s.trust.Load().listed, setOf(ids)) {
		return
	}
	ids = append([]cluster.NodeID{}, ids...)
	s.updateTrust(setOf(ids))
	err := s.former.Any.Save() // first, because the new list alone would reject the stored records
	if err == nil {
		err = s.o.State.SaveJSON(pinsFile, ids)
	}
	if err == nil {
		s.listed = ids
	}
	s.o.State.LogSaveError(pinsFile, err)
}

// updateTrust applies the records about former nodes, and a new list of nodes unless that is
// nil. It drops the records that are no longer accepted.
func (s *Set) updateTrust(listed map[cluster.NodeID]bool) {
	s.trustMu.Lock()
	var drafts []cluster.Draft
	next := trust{listed: s.trust.Load().listed, former: s.formerNodes()}
	for id, n := range next.former {
		if id != s.ID() && n.author != s.ID() && (next.former[n.author].Discarded || listed != nil && !listed[n.author]) {
			drafts = append(drafts, n.draft(id))
		}
	}
	if listed != nil {
		drafts, next.listed = append(drafts, s.retirements(next, listed)...), listed
	}
	for _, d := range drafts { // one at a time, because other nodes are writing the same ones
		_, _ = s.former.Any.Commit(s.o.Group.Context(), Batch{
			Drafts: []cluster.Draft{d}, Bypass: []string{catalogue.CheckStored}, Apply: func() error { return nil },
		})
	}
	next.former = s.formerNodes()
	s.trust.Store(&next)
	changed := slices.DeleteFunc(s.Tables(), func(t *AnyTable) bool { return t.ledger.Recheck() == 0 })
	s.trustMu.Unlock()
	for _, t := range changed {
		t.changed()
	}
}

// retirements returns the records for the nodes that a new list leaves out.
func (s *Set) retirements(before trust, listed map[cluster.NodeID]bool) (drafts []cluster.Draft) {
	known := setOf(s.Authors())
	maps.Copy(known, before.listed)
	for id := range known {
		if _, former := before.former[id]; !former && !listed[id] && id != s.ID() {
			drafts = append(drafts, formerNode{}.draft(id))
		}
	}
	return drafts
}
