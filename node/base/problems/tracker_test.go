package problems

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"meridian/admin/api"
	"meridian/node/base/members/nodereport"
)

func second(n int) time.Time { return time.Unix(1_800_000_000+int64(n), 0) }

func critical(code, subject, text string) api.Problem {
	return api.Problem{Severity: "critical", Code: code, Subject: subject, Text: text}
}

// reportWith returns the report of a node that has had some problems for two polls.
func reportWith(all ...api.Problem) nodereport.Report {
	var tr Tracker
	tr.update(second(0), all, nil)
	tr.update(second(1), all, nil)
	return nodereport.Report{Own: tr.Findings().Own, Critical: tr.Findings().Critical}
}

// TestFindings checks that each problem reaches the notifier once, in Own or in Common.
func TestFindings(t *testing.T) {
	all := []api.Problem{
		critical("listener_missing", "listener/[::]:53", strings.Repeat("é", 200)),
		{Severity: "warning", Code: "certificate_expires", Subject: "certificate/cert.pem"},
		{Severity: "info", Code: "plan_file_ignored"},
		{Severity: "warning", Code: "certificate_not_renewed", Subject: "certificate/www.shop.test"},
		critical("serving_nothing", "profile/a", ""),
		{Severity: "critical", Code: "serving_nothing", Subject: "profile/b", FollowsFrom: "profile/a"},
	}
	want := Findings{All: all, Common: all[3:], Own: []nodereport.OwnProblem{
		{Severity: "critical", Code: "listener_missing", Subject: "listener/[::]:53", Text: strings.Repeat("é", 158) + " …"},
		{Severity: "warning", Code: "certificate_expires", Subject: "certificate/cert.pem"},
	}}
	var tr Tracker
	for poll := range 2 {
		tr.update(second(poll), all, []string{"www.shop.test"})
		if diff := cmp.Diff(want, tr.Findings()); diff != "" {
			t.Errorf("poll %d (-want +got):\n%s", poll, diff)
		}
		want.Critical = []nodereport.OwnProblem{{Severity: "critical", Code: "serving_nothing", Subject: "profile/a"}}
	}
}

func TestReportIsStableAndBounded(t *testing.T) {
	var tr Tracker
	var last nodereport.Report
	var changes []int
	for poll := range 100 {
		all := []api.Problem{{Severity: "warning", Code: "backend_down"}, critical("state_not_saved", "state", "disk full")}
		for i := range 20 {
			all = append(all, critical("jwt_keys_unavailable", fmt.Sprint("provider/", (i+poll)%20), fmt.Sprint("attempt ", poll)))
		}
		tr.update(second(poll), all, nil)
		if r := (nodereport.Report{Own: tr.Findings().Own}); !r.Repeats(last, false) {
			last, changes = r, append(changes, poll)
		}
	}
	if !slices.Equal(changes, []int{0, 60}) {
		t.Errorf("got new reports at %v s, want one a minute", changes)
	}
	if own := last.Own; len(own) != nodereport.MaxOwn || own[1].Code != "state_not_saved" || !strings.Contains(own[len(own)-1].Text, "14 more problems") {
		t.Errorf("got %+v, want both critical codes and the number of omitted problems", own)
	}
}

func TestMerge(t *testing.T) {
	keys, nothing := critical("jwt_keys_unavailable", "provider/p", "no keys"), critical("serving_nothing", "profile/a", "no answer")
	oldKeys := api.Problem{Severity: "warning", Code: keys.Code, Subject: keys.Subject, Text: "old keys"}
	dead := api.Problem{Severity: "warning", Code: "backend_down", Subject: "backend/app", Text: "app is down"}
	type list = []api.Problem
	for _, c := range []struct {
		name       string
		us, eu, jp list
		want       []string
	}{
		{"one other node", nil, list{keys}, nil, []string{"on eu: no keys [eu]"}},
		{"two other nodes", nil, list{keys}, list{keys}, []string{"on eu, jp: no keys [eu jp]"}},
		{"this node too", list{keys}, list{keys}, nil, []string{"no keys (also on eu) [us eu]"}},
		{"worse elsewhere", list{oldKeys}, list{keys}, list{oldKeys}, []string{"old keys []", "on eu: no keys [eu]"}},
		{"derived by all", list{nothing}, list{nothing}, list{nothing}, []string{"no answer [us eu jp]"}},
		{"derived by one", nil, nil, list{nothing}, []string{"on jp: no answer [jp]"}},
		{"dead application", nil, list{dead}, nil, []string{"on eu: app is down [eu]"}},
	} {
		var got []string
		for _, p := range new(Tracker).Merge(second(2), "us", c.us, map[string]nodereport.Report{"eu": reportWith(c.eu...), "jp": reportWith(c.jp...)}) {
			got = append(got, fmt.Sprint(p.Text, " ", p.Nodes))
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

// TestMergeAfterFix checks that status is clean immediately after a cluster-wide fix, but
// shows a node on which the fix had no effect.
func TestMergeAfterFix(t *testing.T) {
	missing := critical("secret_missing", "secret/s", "no value")
	var tr Tracker
	tr.update(second(0), []api.Problem{missing}, nil)
	tr.update(second(1), nil, nil)
	for at, want := range map[int]int{1: 0, 6: 1} {
		if got := tr.Merge(second(at), "us", nil, map[string]nodereport.Report{"eu": reportWith(missing)}); len(got) != want {
			t.Errorf("after %d s: got %v, want %d problems", at, got, want)
		}
	}
}

func TestPauseAfter(t *testing.T) {
	for took, want := range map[time.Duration]time.Duration{
		time.Millisecond:       20 * time.Millisecond,
		200 * time.Millisecond: 4 * time.Second,
		time.Hour:              10 * time.Second,
	} {
		if got := pauseAfter(took); got != want {
			t.Errorf("a poll of %v: got a pause of %v, want %v", took, got, want)
		}
	}
}
