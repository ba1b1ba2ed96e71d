package inspection

import (
	"encoding/json"
	"math"
	"strings"
	"testing"
	"time"

	"meridian/gateway/backend/breaker"
	"meridian/node/base/members"
	"meridian/node/base/members/nodereport"
)

// TestBreakerNews checks how a report is described, depending on its age and content.
func TestBreakerNews(t *testing.T) {
	now := time.Unix(1_700_000_000, 0)
	row := breaker.EncodeRow([]breaker.Entry{{Backend: "b", State: breaker.HalfOpen, Since: now.Add(-time.Minute)}}, breaker.MaxRow, now)
	for _, tt := range []struct {
		name    string
		report  []byte
		age     time.Duration
		shown   int
		problem string
	}{
		{"fresh", row, time.Second, 1, ""},
		{"old", row, members.ContactTime, 1, "unreachable"},
		{"nothing", nil, 0, 0, "not reported"},
		{"of another version", []byte{9}, 0, 0, "unknown format"},
	} {
		h := members.Report{Breakers: tt.report, LastSeen: now.Add(-tt.age)}
		news, open := breakersIn(&h, now, true)
		if news.Shown != tt.shown || len(open) != tt.shown || !strings.Contains(news.Problem, tt.problem) || (tt.problem == "") != (news.Problem == "") {
			t.Errorf("%s: got %+v and %d, want %d shown, problem %q", tt.name, news, len(open), tt.shown, tt.problem)
		}
		if tt.shown == 1 && (open[0].AgeSeconds != tt.age.Seconds() || !open[0].Breaker.Since.Equal(h.LastSeen.Add(-time.Minute))) {
			t.Errorf("%s: got %+v, want an age of %v, and times by our clock", tt.name, open[0], tt.age)
		}
	}
	if news, _ := breakersIn(&members.Report{}, now, false); news.At != nil || news.Problem == "" {
		t.Errorf("unknown: got %+v", news)
	}
}

// TestUnresponsiveAtOthers checks that durations reported by another node are clamped, and
// grow with the age of the report.
func TestUnresponsiveAtOthers(t *testing.T) {
	now := time.Unix(1_700_000_000, 0)
	var r nodereport.Report
	text := `{"silent":[{"backend":"B","sinceMs":60000,"lastMs":1000,"attempts":3,"why":"x"},{"backend":"past","sinceMs":-9,"lastMs":9000000000000000000},{"backend":"swapped","sinceMs":1,"lastMs":2}]}`
	if err := json.Unmarshal([]byte(text), &r); err != nil {
		t.Fatal(err)
	}
	for len(r.Unresponsive) < 5*maxUnresponsive {
		r.Unresponsive = append(r.Unresponsive, nodereport.Unreachable{Backend: strings.Repeat("x", len(r.Unresponsive)), SinceMs: math.MaxInt64})
	}
	h := members.Report{Report: r, LastSeen: now.Add(-3 * time.Second)}
	got := UnresponsiveIn(&h, now)
	if b := got["b"]; b.SinceMs != 63_000 || b.LastMs != 4000 || !b.Since(now).Equal(now.Add(-63*time.Second)) {
		t.Errorf("got %+v, want it 3 s older", b)
	}
	if s := got["past"]; s.LastMs != maxUnresponsiveTime.Milliseconds() || s.SinceMs != s.LastMs || s.Since(now).Year() != 2022 {
		t.Errorf("got %+v, want a year at most, and nothing later than its begin", s)
	}
	if len(got) > maxUnresponsive {
		t.Errorf("got %d, want at most %d", len(got), maxUnresponsive)
	}
}
