package primary

import (
	"context"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"meridian/healthprobe"
	"meridian/internal/testing/clocktest"
	"meridian/node/base/lifecycle"
	"meridian/node/nodetest"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// stalledBody stands for status 200 with a body that never ends.
const stalledBody = -1

// servers maps hosts to HTTP statuses. Other hosts time out.
type servers struct{ sync.Map }

func (s *servers) Probe(_ context.Context, t healthprobe.Target) healthprobe.Result {
	r := healthprobe.Result{At: time.Now(), Reason: healthprobe.ReasonStatus}
	status, _ := s.Load(t.Host)
	switch r.Status, _ = status.(int); r.Status {
	case 0:
		time.Sleep(t.Check.Timeout)
		r.Reason = healthprobe.ReasonTimeoutConnect
	case 200:
		r.Reason = healthprobe.ReasonOK
	case stalledBody:
		r.Status, r.Reason = 200, healthprobe.ReasonTimeoutBody
	}
	return r
}

func TestChecker(t *testing.T) {
	plan := strings.NewReplacer(
		"target: 192.0.2.1,", `target: 192.0.2.1, primaryCheck: {urls: ["http://us1", "http://us2"]},`,
		"target: 192.0.2.2,", `target: 192.0.2.2, primaryCheck: {urls: ["http://eu", "http://localhost"]},`,
	).Replace(nodetest.SingleActive)
	const ms, us = time.Millisecond, "westus2"
	type statuses map[string]int
	steps := []struct {
		name, plan       string
		set              statuses
		wait             time.Duration
		passing, failure string
	}{
		{"start", plan, statuses{"us1": 200, "us2": 503, "eu": 503, "localhost": 200}, 100 * ms, us, ""},
		{"all pass", "", statuses{"us2": 200, "eu": 200}, interval, "westeurope westus2", ""},
		{"demotion", "", statuses{"us1": 503, "eu": 503}, interval, us, ""},
		{"silence", "", statuses{"us2": 0}, time.Second, us, ""},
		{"unrelated change", strings.ReplaceAll(plan, "blog", "news"), nil, 3800 * ms, us, ""},
		{"expiry", "", nil, 200 * ms, "", ""},
		{"only the replica responds", "", nil, time.Minute, "", "us2 port 80: timeout_connect"},
		{"demotion of the silent member", "", statuses{"us2": 503}, timeout + interval, "", ""},
		{"one member responds", "", statuses{"us2": 0}, time.Minute, "", ""},
		{"brief failure", "", statuses{"us1": 404}, failureDelay, "", ""},
		{"lasting failure", "", nil, interval, "", "us1 port 80: status; us2 port 80: timeout_connect"},
		{"recovery", "", statuses{"us1": 200}, interval, us, ""},
		{"stalled body", "", statuses{"us1": stalledBody}, time.Second, us, ""},
		{"complete body", "", statuses{"us1": 200}, interval, us, ""},
		{"changed check", strings.ReplaceAll(plan, "//us1", "//us3"), nil, timeout - ms, us, ""},
		{"its first probe ends", "", nil, 2 * ms, "", ""},
		{"no checks", nodetest.SingleActive, statuses{"us3": 200}, time.Minute, "", ""},
	}
	clocktest.Bubble(t, func(t *testing.T) {
		var network servers
		var notified atomic.Bool
		// The group is never stopped, so the bubble fails if a probe outlives its plan.
		c := New(Options{
			Location: us, Prober: &network, Group: lifecycle.New(slog.New(slog.DiscardHandler)),
			Changed: func() { notified.Store(true) },
		})
		c.Follow(nil)
		before := ""
		for _, s := range steps {
			notified.Store(false)
			for host, status := range s.set {
				network.Store(host, status)
			}
			if s.plan != "" {
				c.Follow(nodetest.Live(t, s.plan))
			}
			time.Sleep(s.wait)
			synctest.Wait()
			got := string(c.Checks("db").Primary)
			failure, lasting := c.Failure("db")
			if !lasting {
				failure = ""
			}
			if got != s.passing || failure != s.failure {
				t.Errorf("%s: got %q and failure %q, want %q and %q", s.name, got, failure, s.passing, s.failure)
			}
			if got != before && !notified.Load() {
				t.Errorf("%s: Changed was not called", s.name)
			}
			before = got
		}
	})
}

func TestSilentPrimaryIsForgottenAfterAFailover(t *testing.T) {
	plan := strings.NewReplacer(
		"target: 192.0.2.1,", `target: 192.0.2.1, primaryCheck: {urls: ["http://us1", "http://us2"]},`,
		"target: 192.0.2.2,", `target: 192.0.2.2, primaryCheck: "http://eu",`,
	).Replace(nodetest.SingleActive)
	clocktest.Bubble(t, func(t *testing.T) {
		var network servers
		network.Store("us1", 200)
		network.Store("us2", 503)
		c := New(Options{
			Location: "westus2", Prober: &network, Group: lifecycle.New(slog.New(slog.DiscardHandler)), Changed: func() {},
		})
		l := nodetest.Live(t, plan)
		c.Follow(l)
		time.Sleep(time.Second)
		network.Delete("us1")
		time.Sleep(time.Minute)
		for _, active := range []routing.LocationName{"westus2", "westeurope"} {
			l.Active = snapshot.ActiveLocations{"db": {Location: active}}
			c.Follow(l)
			if _, got := c.Failure("db"); got != (active == "westus2") {
				t.Errorf("with %s active: got a lasting failure = %t", active, got)
			}
		}
		c.Follow(nodetest.Live(t, nodetest.SingleActive))
		time.Sleep(time.Minute)
	})
}

func TestPassThatExpiresInASuspensionIsNoDemotion(t *testing.T) {
	k := &check{target: healthprobe.Target{Location: "us"}, isPrimary: true, passUntil: time.Now().Add(-time.Minute)}
	c := New(Options{Location: "us"})
	c.checks = map[routing.ProfileName][]*check{"db": {k}}
	if failure, lasting := c.Failure("db"); c.Checks("db").Primary != "" || failure == "" || lasting {
		t.Errorf("got passing %q, failure %q and lasting %t, want a brief failure", c.Checks("db").Primary, failure, lasting)
	}
}
