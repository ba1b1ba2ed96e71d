package replica

import (
	"testing"
	"time"

	"meridian/cluster"
)

// Two nodes with one identity slow down replacing each other's records, and notice. The one that
// remains gets its records back.
func TestClones(t *testing.T) {
	one, two := open(t, t.TempDir(), false, Policy{}), open(t, t.TempDir(), false, Policy{})
	two.self = one.self
	spec := Spec[cluster.Version]{Records: cluster.RecordType[cluster.Version]{
		Kind: "own", Parse: func(r cluster.Record) (cluster.Version, error) { return r.Version, nil },
		Displaces: func(a, b cluster.Version) bool { return b.Less(a) },
	}}
	original, clone := Declare(one.Set, spec), Declare(two.Set, spec)
	from, to, refused := original, clone, 0
	for range 200 {
		if from.Any.CommitOwn("key", nil) != nil {
			refused++
		}
		must(0, to.Any.Receive(from.Any.Messages("key")))
		from, to = to, from
	}
	if refused < 100-2*fastRaises || !one.Cloned() || !two.Cloned() {
		t.Errorf("%d writes refused, clone noticed by %v and %v; want one node to pause, and both to notice", refused, one.Cloned(), two.Cloned())
	}

	one.bootRaises.last = time.Now().Add(-slowRaise)
	if err := original.Any.CommitOwn("key", nil); err != nil {
		t.Errorf("after the clone has stopped: got %v, want the record to be replaced", err)
	}
	if one.bootRaises.last = time.Now().Add(-2 * raiseMemory); one.Cloned() {
		t.Error("the clone is still reported long after it has stopped")
	}
}
