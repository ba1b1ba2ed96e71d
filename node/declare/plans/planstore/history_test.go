package planstore

import (
	"testing"
	"time"

	"meridian/node/nodetest"
)

// TestHistoryIsReadableDuringUpdate: an update waits for the disk, and the loop that
// sends this node's report and health votes must not wait with it.
func TestHistoryIsReadableDuringUpdate(t *testing.T) {
	f := nodetest.Open(t, t.TempDir())
	hs := NewHistory(Options{State: f.State, Heads: f.Heads})
	read := make(chan struct{})
	hs.update(func(all []Entry) []Entry {
		go func() {
			defer close(read)
			hs.Unresolved()
			hs.Entries()
		}()
		select {
		case <-read:
		case <-time.After(time.Minute):
			t.Error("readers wait for the update")
		}
		return all
	})
	<-read
}
