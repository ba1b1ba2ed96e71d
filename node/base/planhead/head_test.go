package planhead

import (
	"strings"
	"testing"
)

// TestForks checks that the greater hash wins between two plans of one version, and that both sides
// detect the fork.
func TestForks(t *testing.T) {
	a := Head{Term: 1, Seq: 7, Hash: strings.Repeat("a", 64)}
	b := Head{Term: 1, Seq: 7, Hash: strings.Repeat("b", 64)}
	later := Head{Term: 1, Seq: 8, Hash: strings.Repeat("0", 64)}
	r := &Table{}
	if r.newer(a, b) || r.Fork.Load() != nil {
		t.Errorf("the lesser displaces: fork %v", r.Fork.Load())
	}
	if !r.newer(b, a) || r.Fork.Load() == nil || r.Fork.Load().Hash != a.Hash {
		t.Errorf("the greater: got fork %v, want %.8s", r.Fork.Load(), a.Hash)
	}
	r.Fork.Store(nil)
	if !r.newer(later, b) || r.newer(b, later) || r.Fork.Load() != nil {
		t.Errorf("a later plan is no fork: got %v", r.Fork.Load())
	}
}

func TestSamePlanCommittedTwice(t *testing.T) {
	original := Head{Term: 1, Seq: 1, Hash: "h", Writer: "a"}
	again := original
	again.Writer, again.At = "b", original.At.AddDate(0, 0, 1)
	if !original.displaces(again) || again.displaces(original) || original.displaces(original) {
		t.Error("only the original head must displace the other")
	}
}
