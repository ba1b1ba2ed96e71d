package base

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"time"

	"meridian/admin/api"
	"meridian/internal/storage/store"
)

// PlanBlob is the state file of the plan in service. A node that has one has
// served before.
const PlanBlob = "plan"

// SaveEvery is how often state that changes all the time is saved.
const SaveEvery = 15 * time.Second

// Load reads a state file; known is false where there never was one. A damaged
// one that was replaced by its previous generation becomes a problem in status.
// It is for the start, before anything serves.
func (b *Base) Load(name string) (g store.Generation, known bool, err error) {
	g, err = b.Disk.Load(name)
	var lost *store.LostError // both are damaged, or one is and there is no other
	if errors.Is(err, fs.ErrNotExist) && !errors.As(err, &lost) {
		return g, false, nil
	}
	if err == nil && g.Previous {
		b.Log.Warn("state file damaged, using previous", "state", name, "note", g.Note)
		b.Damaged(name, g.Note)
	}
	return g, true, err
}

// Restore passes a state file to take, and reports whether the file was there
// and usable. If it was not usable, log and status report the consequence, and
// the node goes on without it.
func (b *Base) Restore(name, without string, take func(g store.Generation) error) bool {
	g, known, err := b.Load(name)
	if !known {
		return false
	}
	if err == nil {
		err = take(g)
	}
	if err != nil {
		b.Log.Error("state file not usable", "state", name, "consequence", without, "error", err)
		b.Damaged(name, fmt.Sprintf("%v; %s", err, without))
	}
	return err == nil
}

// Into returns a function that reads the JSON of a state file into a value.
func Into(value any) func(store.Generation) error {
	return func(g store.Generation) error { return json.Unmarshal(g.Data, value) }
}

// Exactly returns a function that copies a state file into a value of the same
// length.
func Exactly(value []byte) func(store.Generation) error {
	return func(g store.Generation) error {
		if len(g.Data) != len(value) {
			return fmt.Errorf("%d bytes: want %d", len(g.Data), len(value))
		}
		copy(value, g.Data)
		return nil
	}
}

// Save writes a value to a state file, for Into.
func (b *Base) Save(name string, value any) error {
	data, err := json.Marshal(value)
	if err != nil {
		return err
	}
	return b.Disk.Save(name, data)
}

// Saved logs state that could not be saved. It is in service all the same.
func (b *Base) Saved(what string, err error) {
	if err != nil {
		b.Log.Error("state not saved", "state", what, "error", err)
	}
}

// Damaged reports in status what was wrong with a state file at the start.
func (b *Base) Damaged(name, note string) {
	b.Journal.Event("state_damaged", "state/"+name, "%s", note)
	b.Problems.Put(api.Problem{
		Severity: "warning", Code: "state_damaged", Subject: "state/" + name, Text: note, Since: api.Instant(b.Started),
	})
}
