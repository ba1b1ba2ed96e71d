package disposition

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
)

// TestLaws checks every combination of facts.
func TestLaws(t *testing.T) {
	seen := map[Reason]bool{}
	for f := range stayed {
		if f&Active != 0 && f&Inactive != 0 || f&(ActiveElsewhere|Switching) != 0 && f&Inactive == 0 {
			continue
		}
		if f&Outside != 0 && f&(Relayed|NoPlan|Direct|DirectDenied) != 0 {
			continue
		}
		if f&DirectElsewhere != 0 && f&(Direct|later) != Direct {
			continue
		}
		asked := 0
		d := Decide(f&^answers, func() Facts { asked++; return f & answers })
		seen[d.Reason] = true
		switch {
		case f&Inactive != 0 && d.Action.MayServe():
			t.Fatalf("facts %b: a gateway that is not active serves", f)
		case f&Outside != 0 && d.Action.MayServe():
			t.Fatalf("facts %b: a gateway outside the boundary serves", f)
		case asked > 1, asked > 0 && (f&(withdrawn|Outside) == 0 || f&Direct != 0 || f&(Relayed|Inactive) == Relayed):
			t.Fatalf("facts %b: DNS was asked %d times", f, asked)
		case f&(Relayed|Inactive) == Relayed && (d.Action == Relay || d.Action == PreferRelay):
			t.Fatalf("facts %b: a relayed request is relayed again", f)
		case (d.Action == Serve) != (d.Reason == ReasonNone || d.Reason == ReasonRelayed):
			t.Fatalf("facts %b: got %+v", f, d)
		case f&later != 0 || !d.Action.MayServe():
			continue
		}
		want := PreferRelay
		if f&Relayed != 0 {
			want = Serve
		}
		next := d.Then(Avoided).Then(NoBackend)
		if next.Action != want || want == PreferRelay && next.Reason != ReasonNoBackend || d.Then(0).Action != Serve {
			t.Fatalf("facts %b: got %+v without a backend, and %+v with one", f, next, d.Then(0))
		}
	}
	if len(seen) != int(numReasons) {
		t.Errorf("got %d reasons, want %d: a rule is unreachable, or two share a reason", len(seen), numReasons)
	}
}

// TestOrderFollowsTime checks that no rule is listed before one whose facts are known earlier,
// because the request would already have been relayed when it is evaluated.
func TestOrderFollowsTime(t *testing.T) {
	var stages []int
	for _, r := range rules() {
		stage := slices.IndexFunc([]Facts{^later, Avoided | Full, later}, func(f Facts) bool { return r.when&f != 0 })
		if stage >= 0 {
			stages = append(stages, stage)
		}
	}
	if !slices.IsSorted(stages) {
		t.Errorf("got the stages %v, want them in order", stages)
	}
}

func TestManualIsCurrent(t *testing.T) {
	const path, header = "../../docs/dns/decisions.md", "| rule | condition | action | reason |\n|---|---|---|---|\n"
	var table strings.Builder
	for i, r := range rules() {
		code := ""
		if r.code != "" {
			code = "`" + r.code + "` "
		}
		fmt.Fprintf(&table, "| %d | %s | %s | %s|\n", i+1, r.reason.Sentence("G", "L", ""), r.action, code)
	}
	page, err := os.ReadFile(path)
	before, rest, found := strings.Cut(string(page), header)
	if err != nil || !found {
		t.Fatalf("cannot find the table in %s: %v", path, err)
	}
	_, after, _ := strings.Cut(rest, "\n\n")
	want := before + header + table.String() + "\n" + after
	if os.Getenv("UPDATE_GOLDEN") != "" {
		if err := os.WriteFile(path, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if string(page) != want {
		t.Errorf("%s is out of date; run: UPDATE_GOLDEN=1 go test ./gateway/disposition", path)
	}
}
