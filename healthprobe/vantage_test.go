package healthprobe

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"meridian/internal/network/arrivals"
	"meridian/internal/testing/clocktest"
	"meridian/routing"
)

// silentTargets is a network on which the targets and references with the listed names time out.
type silentTargets struct {
	names       atomic.Value
	interrupted atomic.Bool // the next probe that times out has connected first
}

func (p *silentTargets) isSilent(name string) bool {
	names, _ := p.names.Load().(string)
	return slices.Contains(strings.Fields(names), name)
}

func (p *silentTargets) Probe(ctx context.Context, t Target) Result {
	r := Result{At: time.Now(), Addr: t.Addr, Reason: ReasonOK, Answered: true}
	if p.isSilent(string(t.ID)) {
		connected := p.interrupted.Swap(false)
		select {
		case <-time.After(t.Check.Timeout):
		case <-ctx.Done():
		}
		r.Reason, r.Answered = ReasonTimeoutConnect, false
		if connected {
			r.Reason, r.Answered = ReasonTimeoutTLS, true
		}
	}
	return r
}

func (p *silentTargets) Reach(_ context.Context, reference string) error {
	if p.isSilent(reference) {
		return errors.New("no response")
	}
	return nil
}

// TestVantage runs the prober of "us" and lists its votes other than up.
func TestVantage(t *testing.T) {
	const reference6 = "[2001:db8::53]:53"
	for name, tt := range map[string]struct {
		targets, silentFirst, silent, reference string
		around                                  Surroundings
		traffic6, otherNode                     bool
		interrupted                             bool
		want                                    string
	}{
		"no hairpin":           {targets: "us4 eu4", silentFirst: "us4", silent: "us4 eu4", otherNode: true, want: "eu4=down us4=no_hairpin"},
		"own gateway serves":   {targets: "us4 eu4", silentFirst: "us4", silent: "us4", around: Surroundings{Serving: true}},
		"own address is lost":  {targets: "us4 eu4", silent: "us4", around: Surroundings{Serving: true}, want: "us4=down"},
		"whole region is lost": {targets: "us4 us6 eu4 eu6", silent: "eu4 eu6", want: "eu4=down eu6=down"},
		"either lost IPv6":     {targets: "us4 us6 eu4 eu6", silent: "eu6", want: "eu6=own_network"},
		"clients arrive":       {targets: "us4 us6 eu4 eu6", silent: "eu6", traffic6: true, want: "eu6=down"},
		"reference responds":   {targets: "us4 us6 eu4 eu6", silent: "eu6", reference: reference6, want: "eu6=down"},
		"third region is up":   {targets: "us4 us6 eu4 eu6 jp4 jp6", silent: "eu6", want: "eu6=down"},
		"either lost its public side": {
			targets: "us4 eu4", silent: "eu4", around: Surroundings{Peered: map[routing.LocationName]bool{"eu": true}}, want: "eu4=own_network",
		},
		"their name server responds": {
			targets: "us4 us6 eu4 eu6", silent: "eu6", around: Surroundings{NameServers: []string{reference6}}, want: "eu6=down",
		},
		"their name server is silent": {
			targets: "us4 us6 eu4 eu6", silent: "eu6 " + reference6, around: Surroundings{NameServers: []string{reference6}},
			want: "eu6=own_network",
		},
		"reference is silent": {
			targets: "us4 us6 eu4 eu6", silent: "eu6 " + reference6, reference: reference6, want: "eu6=own_network us6=down",
		},
		"the path fails during a handshake": {
			targets: "us4 us6 eu4 eu6 jp4 jp6", silent: "eu6 jp6", interrupted: true,
			want: "eu6=own_network jp6=own_network us6=down",
		},
		"two regions are silent": {
			targets: "us4 us6 eu4 eu6 jp4 jp6", silent: "eu6 jp6", want: "eu6=own_network jp6=own_network us6=down",
		},
	} {
		t.Run(name, func(t *testing.T) {
			clocktest.Bubble(t, func(t *testing.T) {
				network := &silentTargets{}
				network.names.Store(tt.silentFirst)
				o := Options{Node: "us", Location: "us", Prober: network, ReferenceProber: network, References: strings.Fields(tt.reference)}
				if tt.otherNode {
					o.Node = "us-2"
				}
				if tt.traffic6 {
					o.LastConnections = func() arrivals.Times { return arrivals.Times{Public: [2]time.Time{routing.IPv6: time.Now()}} }
				}
				m := startDualStack(t, o, tt.targets)
				tt.around.Peers = true
				pass := func() {
					for range 60 {
						m.SetSurroundings(tt.around)
						<-time.After(time.Second)
					}
				}
				pass()
				network.interrupted.Store(tt.interrupted)
				network.names.Store(tt.silent)
				pass()
				if got := votesOtherThanUp(m.Row()); got != tt.want {
					t.Errorf("got %q, want %q", got, tt.want)
				}
				network.names.Store(tt.silentFirst)
				pass()
				if got := votesOtherThanUp(m.Row()); strings.Contains(got, "down") || strings.Contains(got, "own_network") {
					t.Errorf("got %q after the repair", got)
				}
			})
		})
	}
}

func TestRestartedNodeKnowsThatItReachesItself(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		network := &silentTargets{}
		var saved []byte
		for _, silent := range []string{"", "us4"} {
			network.names.Store(silent)
			m := startDualStack(t, Options{Node: "us-2", Location: "us", Prober: network}, "us4 eu4")
			m.SetSurroundings(Surroundings{Peers: true})
			if saved != nil {
				if err := m.Import(saved, 2*WarmLimit); err != nil {
					t.Fatal(err)
				}
			}
			<-time.After(time.Minute)
			if got := votesOtherThanUp(m.Row()); saved != nil && got != "us4=down" {
				t.Errorf("got %q after the restart, want us4=down", got)
			}
			saved = m.Export()
		}
	})
}

func TestStatusOfAnEarlierReleaseShowsHairpin(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		network := &silentTargets{}
		before := startDualStack(t, Options{Node: "us-2", Location: "us", Prober: network}, "us4")
		<-time.After(time.Minute)
		saved := strings.Replace(string(before.Export()), "hairpins", "unknown", 1)
		network.names.Store("us4")
		m := startDualStack(t, Options{Node: "us-2", Location: "us", Prober: network}, "us4")
		m.SetSurroundings(Surroundings{Peers: true})
		if err := m.Import([]byte(saved), 0); err != nil {
			t.Fatal(err)
		}
		<-time.After(time.Minute)
		if got := votesOtherThanUp(m.Row()); got != "us4=down" {
			t.Errorf("got %q, want us4=down", got)
		}
	})
}

// A location is sure of its own loss only if its queries were steady. The reference may be in a dark region.
func TestOwnLossNeedsTrafficThatHasStopped(t *testing.T) {
	const reference = "192.0.2.53:53"
	for every, want := range map[int]Reason{1: ReasonNetworkLost, 10: ReasonUnreachable} {
		clocktest.Bubble(t, func(t *testing.T) {
			var queries atomic.Pointer[arrivals.Times]
			queries.Store(&arrivals.Times{})
			network := &silentTargets{}
			m := startDualStack(t, Options{
				Node: "us", Location: "us", Prober: network, ReferenceProber: network, References: []string{reference},
				LastQueries: func() arrivals.Times { return *queries.Load() },
			}, "us4 us6 eu4 eu6")
			for second := range 120 {
				times := *queries.Load()
				if times.Public[routing.IPv6] = time.Now(); second == 60 {
					network.names.Store("eu4 eu6 " + reference)
				} else if second < 60 && second%every == 0 {
					times.Public[routing.IPv4] = time.Now()
				}
				queries.Store(&times)
				m.SetSurroundings(Surroundings{Peers: true, Silent: second > 60})
				<-time.After(time.Second)
			}
			if own, _ := m.Row().Entry("us4"); own.Reason != want {
				t.Errorf("with a query every %d s: got %s, want %s", every, own.Reason, want)
			}
		})
	}
}

// startDualStack probes targets whose names consist of a location and an IP version.
func startDualStack(t *testing.T, o Options, names string) *Monitor {
	m, err := New(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = m.Shutdown(context.Background()) })
	check := with(tcpCheck(10*time.Second, 5*time.Second, 2), func(c *Check) { c.FastInterval = 500 * time.Millisecond })
	var all []Target
	for name := range strings.FieldsSeq(names) {
		addr := map[byte]string{'4': "192.0.2.1", '6': "2001:db8::1"}[name[2]]
		all = append(all, Target{ID: TargetID(name), Location: routing.LocationName(name[:2]), Node: name[:2], Addr: netip.MustParseAddr(addr), Check: check})
	}
	if err := errors.Join(m.SetTargets(all), m.Start()); err != nil {
		t.Fatal(err)
	}
	return m
}

func votesOtherThanUp(r Row) string {
	var out []string
	for _, e := range r.withoutDoubted().Entries {
		if e.Reason.blind() {
			out = append(out, string(e.Target)+"="+string(e.Reason))
		} else if e.Health != routing.Up {
			out = append(out, string(e.Target)+"="+e.Health.String())
		}
	}
	return strings.Join(out, " ")
}

// A location that loses its public side but stays in contact must not count that against the others.
func TestOwnLossIsNoOutageOfOthers(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		network := &silentTargets{}
		m := startDualStack(t, Options{Node: "us", Location: "us", Prober: network}, "us4 eu4")
		q := &Quorum{Here: "us", lost: map[routing.LocationName]bool{}}
		pass := func(silent string, lost bool) {
			network.names.Store(silent)
			q.lost["us"] = lost
			for range 30 {
				m.SetSurroundings(Surroundings{Peers: true, Peered: map[routing.LocationName]bool{"eu": true}})
				m.Follow(m.Row(), q)
				<-time.After(time.Second)
			}
		}
		pass("", false)
		for range 2 {
			pass("eu4", true)
			pass("", false)
		}
		if v := m.Verdicts()[0]; v.Target != "eu4" || v.Health != routing.Up || v.Level > 0 {
			t.Errorf("got %+v, want eu4 up without a hold-down level", v)
		}
	})
}

// A location is cut off, returns for a moment, and then loses IPv6. It must not blame the other one.
func TestTrafficBetweenTwoOutagesIsNoEvidence(t *testing.T) {
	for outage := 3; outage < 25; outage++ {
		clocktest.Bubble(t, func(t *testing.T) {
			var queries atomic.Pointer[arrivals.Times]
			queries.Store(&arrivals.Times{})
			network := &silentTargets{}
			m := startDualStack(t, Options{
				Node: "us", Location: "us", Prober: network, LastQueries: func() arrivals.Times { return *queries.Load() },
			}, "us4 us6 eu4 eu6")
			pass := func(seconds int, silent string, s Surroundings, queried ...routing.Family) {
				network.names.Store(silent)
				for range seconds {
					times := *queries.Load()
					for _, f := range queried {
						times.Public[f] = time.Now()
					}
					queries.Store(&times)
					m.SetSurroundings(s)
					<-time.After(time.Second)
				}
			}
			returned := Surroundings{Peers: true, Returned: map[routing.LocationName]bool{"eu": true}}
			pass(30, "", Surroundings{Peers: true}, routing.IPv4, routing.IPv6)
			pass(outage, "eu4 eu6", Surroundings{Peers: true, Silent: true})
			pass(1, "eu6", returned, routing.IPv4, routing.IPv6)
			pass(40, "eu6", Surroundings{Peers: true}, routing.IPv4)
			if got := votesOtherThanUp(m.Row()); got != "eu6=own_network" {
				t.Errorf("after an outage of %d s: got %q, want eu6=own_network", outage, got)
			}
			pass(40, "eu6", Surroundings{Peers: true}, routing.IPv4, routing.IPv6)
			if got := votesOtherThanUp(m.Row()); got != "eu6=down" {
				t.Errorf("after an outage of %d s, with IPv6 queries: got %q, want eu6=down", outage, got)
			}
		})
	}
}

// A NAT router replies to pings of its public address, even if it forwards no connections from inside.
func TestPingDoesNotProveHairpin(t *testing.T) {
	check := func(p Protocol, r Reason, additional ...*exchange) *exchange {
		return &exchange{target: Target{Check: Check{Protocol: p}}, reason: r, answered: r == ReasonOK, additional: additional}
	}
	for p := range protocolCount {
		passed, silent := check(p, ReasonOK), check(HTTP, ReasonTimeoutConnect)
		for name, probes := range map[string][]*exchange{
			"another target":   {passed, silent},
			"main check":       {check(p, ReasonOK, silent)},
			"additional check": {check(HTTP, ReasonTimeoutConnect, passed)},
		} {
			path, got := publicPath{}, false
			for _, x := range probes {
				got = path.needsHairpin(new(x.result()))
			}
			if want := p == ICMP; got != want {
				t.Errorf("%s as %s: got needsHairpin %t, want %t", p, name, got, want)
			}
		}
	}
}
