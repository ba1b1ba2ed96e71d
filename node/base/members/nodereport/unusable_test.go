package nodereport

import (
	"fmt"
	"maps"
	"testing"
)

func TestManyUnusableBackends(t *testing.T) {
	var all, remote []string
	for i := range 2501 {
		if all = append(all, fmt.Sprint("backend-", i)); i%5 != 1 {
			remote = append(remote, all[i])
		}
	}
	r := Report{Hash: "plan"}
	r.SetUnusable(remote, all)
	if got := r.UnusableSet("plan", all); !maps.Equal(got, setOf(remote)) || len(r.Unusable) == len(remote) {
		t.Errorf("got %d backends, %d of them by name, want %d with fewer names", len(got), len(r.Unusable), len(remote))
	}
	if got := r.UnusableSet("other", all[1:]); !maps.Equal(got, setOf(r.Unusable)) {
		t.Errorf("with another plan: got %d backends, want only the %d named ones", len(got), len(r.Unusable))
	}
}
