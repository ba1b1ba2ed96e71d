package cluster

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// note is the value of the test record types, which are ordered either by time (latest) or causally
// (descends).
type note struct {
	Author NodeID
	At     uint64            // unique per author
	Seen   map[NodeID]uint64 // version vector for the key
}

func (n note) later(o note) bool {
	return cmp.Or(cmp.Compare(n.At, o.At), cmp.Compare(n.Author, o.Author)) > 0
}

func (n note) descends(o note) bool { return o.At <= n.Seen[o.Author] }

func parseNote(r Record) (n note, err error) {
	err = json.Unmarshal(r.Body, &n)
	return n, err
}

func latest() RecordType[note] {
	return RecordType[note]{Kind: "note", Parse: parseNote, Displaces: note.later}
}

func versionVector() RecordType[note] {
	return RecordType[note]{Kind: "note", Parse: parseNote, Displaces: note.descends}
}

func testIdentity(t testing.TB, n byte) *Identity {
	t.Helper()
	seed := make([]byte, 32)
	seed[0] = n
	id, err := NewIdentity(seed)
	if err != nil {
		t.Fatal(err)
	}
	return id
}

// fatal is what testing.TB and rapid.T have in common.
type fatal = rapid.TB

// write adds a note to its author's ledger.
func write(t fatal, l *typedLedger[note], id *Identity, key string, at uint64) []byte {
	t.Helper()
	n := note{Author: id.ID(), At: at, Seen: map[NodeID]uint64{}}
	for _, e := range l.Of(key) {
		maps.Copy(n.Seen, newer(n.Seen, e.Value.Seen))
		n.Seen[e.Value.Author] = max(n.Seen[e.Value.Author], e.Value.At)
	}
	body, err := json.Marshal(n)
	if err != nil {
		t.Fatalf("marshalling: %v", err)
	}
	message, _, err := l.Write(id, key, Version{Minor: at}, body)
	if err != nil {
		t.Fatalf("writing: %v", err)
	}
	return message
}

func newer(have, other map[NodeID]uint64) map[NodeID]uint64 {
	out := map[NodeID]uint64{}
	for id, at := range other {
		out[id] = max(at, have[id])
	}
	return out
}

func merge(t fatal, l *typedLedger[note], messages ...[]byte) (changed bool) {
	t.Helper()
	for _, m := range messages {
		c, err := l.Merge(m)
		if err != nil {
			t.Fatalf("merging: %v", err)
		}
		changed = changed || c
	}
	return changed
}

// heldIn lists what a ledger holds, without ages.
func heldIn(l *typedLedger[note]) []string {
	var out []string
	for _, e := range l.Entries() {
		out = append(out, e.Record.Key+" "+string(e.Value.Author[:4])+" "+string(e.Record.Body))
	}
	return out
}

// referenceLedger is the reference implementation of a ledger. It returns every record that no other
// displaces.
func referenceLedger(t fatal, recordType RecordType[note], messages [][]byte) []string {
	t.Helper()
	type seen struct {
		r Record
		n note
	}
	var all []seen
	for _, m := range messages {
		_, raw, err := cutMessage(m)
		if err != nil {
			t.Fatalf("cutting: %v", err)
		}
		r, err := parseRecord(raw)
		if err != nil {
			t.Fatalf("parsing: %v", err)
		}
		n, err := parseNote(r)
		if err != nil {
			t.Fatalf("parsing note: %v", err)
		}
		all = append(all, seen{r, n})
	}
	kept := map[string]bool{}
	for _, a := range all {
		if !slices.ContainsFunc(all, func(b seen) bool { return a.r.Key == b.r.Key && recordType.Displaces(b.n, a.n) }) {
			kept[a.r.Key+" "+string(a.n.Author[:4])+" "+string(a.r.Body)] = true
		}
	}
	return slices.Sorted(maps.Keys(kept))
}
