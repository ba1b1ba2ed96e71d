package problems

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"meridian/admin/api"
)

func TestListHoldsOneProblemPerSubject(t *testing.T) {
	var l List
	l.Put(api.Problem{Subject: "a", Text: "old"})
	l.Put(api.Problem{Subject: "b"})
	l.Put(api.Problem{Subject: "c"})
	l.Put(api.Problem{Subject: "a", Text: "new"})
	l.Drop("b")
	l.Drop("unknown")
	l.All()[0].Text = "changed by the caller"
	if diff := cmp.Diff([]api.Problem{{Subject: "c"}, {Subject: "a", Text: "new"}}, l.All()); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestCollect(t *testing.T) {
	var got []api.Problem
	Collect(&got)("capacity", "location/eu", "%d of %d", 1, 2)
	want := []api.Problem{{Severity: "warning", Code: "capacity", Subject: "location/eu", Text: "1 of 2"}}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}
