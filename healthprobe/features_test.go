package healthprobe

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"meridian/internal/testing/clocktest"
	"meridian/routing"
)

// peerNet is a Prober for peers whose responses all meet a lenient check.
type peerNet struct {
	mu     sync.Mutex
	result map[TargetID]Result
}

func (n *peerNet) set(r Result, ids ...TargetID) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, id := range ids {
		n.result[id] = r
	}
}

func (n *peerNet) Probe(_ context.Context, t Target) Result {
	n.mu.Lock()
	defer n.mu.Unlock()
	r := n.result[t.ID]
	r.At, r.Answered = time.Now(), true
	return r
}

func response(status int, name string) Result {
	return Result{Reason: ReasonOK, Status: status, certificates: []*x509.Certificate{{DNSNames: []string{name}}}}
}

func lenientPeers(ids ...TargetID) (out []Target) {
	check := overlappingCheck(10*time.Second, 5*time.Second)
	check.Protocol, check.Path, check.Ranges, check.Verify = HTTPS, "/", RootStatuses(), VerifyNone
	check.HoldDown.Off = true
	for _, id := range ids {
		out = append(out, Target{ID: id, Host: string(id) + ".test", Check: check, Peers: "p", Names: []string{"www.test"}})
	}
	return out
}

func (n *peerNet) start(t *testing.T, o Options, saved []byte, all []Target) *Monitor {
	t.Helper()
	o.Node, o.Location, o.Prober = "n1", "l1", n
	m, err := New(o)
	if err == nil && saved != nil {
		err = m.Import(saved, 0)
	}
	if err != nil || errors.Join(m.SetTargets(all), m.Start()) != nil {
		t.Fatal("the monitor did not start", err)
	}
	t.Cleanup(func() {
		if err := m.Shutdown(context.Background()); err != nil {
			t.Error(err)
		}
	})
	return m
}

// wantDown waits a minute, and compares the IDs of the targets that are down.
func wantDown(t *testing.T, m *Monitor, when string, want TargetID) {
	t.Helper()
	pass(time.Minute)
	var got TargetID
	for _, v := range m.Verdicts() {
		if v.Health != routing.Up {
			got += v.Target
		}
	}
	if got != want {
		t.Errorf("%s: got %q down, want %q", when, got, want)
	}
}

func TestLostFeature(t *testing.T) {
	good := response(200, "www.test")
	for name, worse := range map[string]Result{"404": response(404, "www.test"), "name": response(200, "other.test")} {
		t.Run(name, func(t *testing.T) {
			clocktest.Bubble(t, func(t *testing.T) {
				n := &peerNet{result: map[TargetID]Result{"a": good, "b": good, "c": worse}}
				all := lenientPeers("a", "b", "c")
				m := n.start(t, Options{}, nil, all)
				wantDown(t, m, "c has always been like that", "")
				n.set(worse, "a")
				pass(2 * forgetFeature)
				wantDown(t, m, "a has changed", "a")
				wantDown(t, n.start(t, Options{}, m.Export(), all), "after a restart", "a")
				wantDown(t, n.start(t, Options{StartUnchecked: true}, m.Export(), all), "after a gateway's restart", "a")
				n.set(worse, "b")
				wantDown(t, m, "all have changed", "")
				n.set(good, "a")
				wantDown(t, m, "a was rolled back", "b")
				if err := m.Release("b"); err != nil {
					t.Fatal(err)
				}
				wantDown(t, m, "b was released", "")
				n.set(worse, "a")
				pass(2 * forgetFeature)
				n.set(good, "b")
				wantDown(t, m, "the change has become normal", "")
				n.set(Result{Reason: ReasonRefused}, "c")
				wantDown(t, m, "c has failed", "c")
			})
		})
	}
}

func TestSimultaneousChangeTakesNothingDown(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		n := &peerNet{result: map[TargetID]Result{}}
		n.set(response(200, "www.test"), "a", "b", "c")
		n.start(t, Options{Changed: func(c Transition) {
			if c.New == routing.Down {
				t.Errorf("got %+v, want no outage", c)
			}
		}}, nil, lenientPeers("a", "b", "c"))
		pass(time.Minute)
		n.set(response(404, "other.test"), "a", "b", "c")
		pass(time.Minute)
	})
}

func TestMissingRootPageIsExcused(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		n, all := &peerNet{result: map[TargetID]Result{}}, lenientPeers("a", "serves", "explicit", "broken")
		all[2].Check.Ranges = []StatusRange{{200, 499}}
		n.set(response(200, "www.test"), "a", "serves", "explicit", "broken")
		responses := func(id TargetID, _ time.Time) (served, notFound bool) { return id == "serves", false }
		m := n.start(t, Options{ResponsesSince: responses}, nil, all)
		pass(time.Minute)
		n.set(response(404, "www.test"), "serves", "explicit", "broken")
		wantDown(t, m, "after the change", "broken")
		never := func(TargetID, time.Time) (served, notFound bool) { return false, false }
		m = n.start(t, Options{StartUnchecked: true, ResponsesSince: never}, m.Export(), all)
		if pass(firstSpread + 2*time.Second); m.Verdicts()[1].Health != routing.Down {
			t.Errorf("soon after a restart: got %+v, want down", m.Verdicts()[1])
		}
	})
}

func TestMissingRootPageWithPrivatePeers(t *testing.T) {
	for clientsGet404, want := range map[bool]TargetID{true: "localprivate", false: "private"} {
		clocktest.Bubble(t, func(t *testing.T) {
			n := &peerNet{result: map[TargetID]Result{"local": response(200, "www.test"), "private": {Reason: ReasonRefused}}}
			responses := func(TargetID, time.Time) (served, notFound bool) { return false, clientsGet404 }
			m := n.start(t, Options{ResponsesSince: responses}, nil, lenientPeers("local", "private"))
			pass(time.Minute)
			n.set(response(404, "www.test"), "local")
			wantDown(t, m, fmt.Sprint("clients get 404: ", clientsGet404), want)
		})
	}
}

func TestProbeKeepsTheCertificate(t *testing.T) {
	target := secureTarget(serveTLS(t, newAuthority(t).issue(t, "www.test", -time.Hour, time.Hour)))
	target.Check.Verify = VerifyNone
	r := NewNetProber(ProberOptions{}).Probe(t.Context(), target)
	for name, want := range map[string]bool{"www.test": true, "other.test": false} {
		if target.Names = []string{name}; target.shows(certificateName, r) != want {
			t.Errorf("%s: got %t, want %t", name, !want, want)
		}
	}
}
