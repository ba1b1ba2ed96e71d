package replica

import (
	"testing"

	"meridian/cluster"
)

// Two nodes with one identity stop replacing each other's records, and one of them notices.
func TestClones(t *testing.T) {
	one, two := open(t, t.TempDir(), false, Policy{}), open(t, t.TempDir(), false, Policy{})
	two.self = one.self
	spec := Spec[cluster.Version]{Records: cluster.RecordType[cluster.Version]{
		Kind: "own", Parse: func(r cluster.Record) (cluster.Version, error) { return r.Version, nil },
		Displaces: func(a, b cluster.Version) bool { return b.Less(a) },
	}}
	from, to, refused := Declare(one.Set, spec), Declare(two.Set, spec), 0
	for range 200 {
		if from.CommitOwn("key", nil) != nil {
			refused++
		}
		must(0, to.Receive(from.Messages("key")))
		from, to = to, from
	}
	if refused < 100-2*maxBootRaises || !one.Cloned() && !two.Cloned() {
		t.Errorf("%d writes refused, clone noticed by %v and %v; want one node to give up and notice", refused, one.Cloned(), two.Cloned())
	}
}
