package crashloop

import (
	"runtime"
	"sync"
	"testing"

	"meridian/node/nodetest"
	"meridian/node/state/snapshot"
)

func TestOnlyTheFatalPlanIsRefused(t *testing.T) {
	f := nodetest.Open(t, t.TempDir())
	o := Options{Disk: f.State.Disk(), Live: func() *snapshot.Live { return nil }, Group: f.Group, Logger: f.Logger}
	for range MaxCrashes {
		var process sync.WaitGroup
		process.Go(func() { Open(o).Apply("fatal", runtime.Goexit) })
		process.Wait()
	}
	for hash, refused := range map[string]bool{"fatal": true, "other": false} {
		compiled := false
		err := Open(o).Compile(hash, func() { compiled = true })
		if IsCrash(err) != refused || compiled == refused {
			t.Errorf("%s: got %v and compiled=%t, want refused=%t", hash, err, compiled, refused)
		}
	}
}
