package plans

import (
	"testing"
	"time"
)

// TestHistoryIsReadableDuringUpdate: an update waits for the disk, and the loop that
// sends this node's report and health votes must not wait with it.
func TestHistoryIsReadableDuringUpdate(t *testing.T) {
	pl := nodeAtPlan2(t)
	read := make(chan struct{})
	pl.updateHistory(func(all []historyEntry) []historyEntry {
		go func() {
			defer close(read)
			pl.unresolved()
			pl.history()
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
