package demo

import (
	"io"
	"net/netip"
	"strings"
	"testing"
	"time"

	"meridian/admin/api"
)

// measured returns a failover of West Europe in which one server took the given times
// to change the health status and its answers. Zero means never.
func measured(verdict, changed time.Duration) *failover {
	f := &failover{action: "stop", place: places()[1], at: time.Now(), usualClients: sampleClients()[3:4], clients: sampleClients()[3:4], expected: true}
	s := observation{server: places()[0], before: []netip.Addr{places()[1].Addr}, after: []netip.Addr{places()[0].Addr}}
	if verdict > 0 {
		s.firstProbe, s.statusChanged = f.at.Add(verdict/2), f.at.Add(verdict)
	}
	if changed > 0 {
		s.changed = f.at.Add(changed)
	}
	f.seen = []observation{s}
	return f
}

// TestTimeLimit checks that the measurements are compared with the time limit.
func TestTimeLimit(t *testing.T) {
	for name, tt := range map[string]struct {
		f    *failover
		want string // substring of the error; empty if none is expected
	}{
		"kept":           {measured(3*time.Second, 3*time.Second), ""},
		"late verdict":   {measured(failoverLimit+1, failoverLimit+1), "West US 2 took 5.00 s to change the health status"},
		"late answer":    {measured(time.Second, failoverLimit+time.Second), "West US 2 took 6.00 s to change its answers"},
		"no verdict":     {measured(0, 0), "West US 2 never marked the gateway down"},
		"no answer":      {measured(time.Second, 0), "the answers of West US 2 did not change"},
		"none expected":  {&failover{action: "stop", why: "x", at: time.Now(), seen: []observation{{statusChanged: time.Now()}}}, ""},
		"start too late": {&failover{action: "start", at: time.Now().Add(-time.Minute), seen: []observation{{server: places()[2], statusChanged: time.Now()}}}, "Japan East took 60.00 s to change the health status"},
	} {
		err := tt.f.check()
		if (err != nil) != (tt.want != "") || err != nil && !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%s: got %v, want %q", name, err, tt.want)
		}
	}
}

func TestReport(t *testing.T) {
	var b strings.Builder
	measured(2500*time.Millisecond, 2600*time.Millisecond).write(&b)
	for _, want := range []string{
		"West US 2   1.25 s               2.50 s        2.60 s",
		"interval 1.00 s x (2 tolerated failures + 1) + timeout 1.00 s + quorum 1.00 s = at most 5.00 s",
		"measured  at most 2.60 s",
		"its usual clients (DE) now get West US 2 (DE); all servers agree",
	} {
		if !strings.Contains(b.String(), want) {
			t.Errorf("got\n%swant it to say %q", b.String(), want)
		}
	}
	b.Reset()
	measured(time.Second, 9*time.Second).write(&b)
	if !strings.Contains(b.String(), "CHECK FAILED: expected within 5.00 s") {
		t.Errorf("got\n%swant it to say that the promise was broken", b.String())
	}
}

// TestCounts checks that a query that gets no address fails the check.
func TestCounts(t *testing.T) {
	good := answer{Addrs: []netip.Addr{places()[0].Addr}}
	for name, tt := range map[string]struct {
		replies []answer
		err     error
		broken  bool
	}{
		"good":     {replies: []answer{good, good}},
		"none":     {broken: true},
		"nxdomain": {replies: []answer{good, {Rcode: 3}}, broken: true},
		"servfail": {replies: []answer{{Rcode: 2}}, broken: true},
		"refused":  {replies: []answer{{Rcode: 5}}, broken: true},
		"empty":    {replies: []answer{good, {}}, broken: true},
		"lost":     {replies: []answer{good}, err: io.ErrUnexpectedEOF, broken: true},
	} {
		var c queryCounts
		for _, r := range tt.replies {
			c.record(r, tt.err)
		}
		if err := c.check(); (err != nil) != tt.broken || c.total() != uint64(len(tt.replies)) {
			t.Errorf("%s: got %v from %s, want broken %v", name, err, c, tt.broken)
		}
	}
}

// TestLoadCounts checks that the check fails if a request failed, none was sent, or
// none was relayed.
func TestLoadCounts(t *testing.T) {
	s := &site{place: places()[0]}
	here, away, lost := requestResult{location: "West US 2"}, requestResult{location: "Japan East"}, requestResult{err: io.ErrUnexpectedEOF}
	for name, tt := range map[string]struct {
		arrivals []requestResult
		broken   bool
		want     string
	}{
		"good":         {[]requestResult{here, away, away}, false, "3 requests from clients that never repeat their DNS lookup: 0 failed, 1 served locally, 2 relayed"},
		"none":         {nil, true, "0 requests"},
		"none relayed": {[]requestResult{here, here}, true, "2 served locally, 0 relayed"},
		"one failed":   {[]requestResult{here, away, lost}, true, "1 failed, 1 served locally, 1 relayed to another location (last failure: unexpected EOF)"},
	} {
		var c loadCounts
		for _, a := range tt.arrivals {
			c.record(s, a)
		}
		if err := c.check(); (err != nil) != tt.broken || !strings.Contains(c.String(), tt.want) {
			t.Errorf("%s: got %v and %q, want broken %v and %q", name, err, c, tt.broken, tt.want)
		}
	}
}

// TestRecent checks that a change is recent if its status change or its first changed
// answer is.
func TestRecent(t *testing.T) {
	now := time.Now()
	before, later := now.Add(-time.Second), now.Add(time.Second)
	for name, tt := range map[string]struct {
		in   *api.Incident
		want time.Time // zero if none is expected
	}{
		"none":             {nil, time.Time{}},
		"other verdict":    {&api.Incident{To: "up", Verdict: later}, time.Time{}},
		"new":              {&api.Incident{To: "down", Verdict: later}, later},
		"old":              {&api.Incident{To: "down", Verdict: before}, time.Time{}},
		"old, answers too": {&api.Incident{To: "down", Verdict: before, FirstChangedAnswer: &before}, time.Time{}},
		"found before":     {&api.Incident{To: "down", Verdict: before, FirstChangedAnswer: &later}, later},
	} {
		got := time.Time{}
		if in := recent(tt.in, "down", now); in != nil {
			got = in.Verdict
		}
		if !got.Equal(tt.want) {
			t.Errorf("%s: got %v, want %v", name, got, tt.want)
		}
	}
}
