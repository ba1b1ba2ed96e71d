package safety

import (
	"testing"
	"time"

	"meridian/dnsserver"
	"meridian/node/state/snapshot"
)

func must[T any](t *testing.T) func(T, error) T {
	return func(v T, err error) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
}

// served returns the state of a node that has no overrides or probe results.
func served(t *testing.T, g *snapshot.Generation) *snapshot.Live {
	t.Helper()
	l := &snapshot.Live{Folding: g.Fold(nil, nil, nil, nil, time.Time{}), Number: 1, At: time.Now()}
	l.Snapshot = l.Folding.Snapshot()
	l.View = must[*dnsserver.View](t)(l.ViewAfter(nil, nil))
	return l
}
