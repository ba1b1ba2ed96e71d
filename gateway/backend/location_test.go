package backend_test

import (
	"errors"
	"net"
	"testing"
	"time"

	"meridian/gateway/backend"
	"meridian/gateway/backend/breaker"
)

// regionalFarm has the backends us, eu and jp in the regions of the same names,
// and a pool p that prefers them in this order.
func regionalFarm(t *testing.T, rule *breaker.Rule) *farm {
	f := newFarm(t, rule, "us", "eu", "jp")
	p := backend.Pool{Name: "p", SessionCookie: "s"}
	for i := range f.config.Backends {
		b := &f.config.Backends[i]
		b.Region = b.Name
		p.Members = append(p.Members, backend.Member{Backend: b.Name, Priority: i})
	}
	f.config.Pools = []backend.Pool{p}
	return f
}

func regions(ids ...string) map[string]bool {
	out := map[string]bool{}
	for _, id := range ids {
		out[id] = true
	}
	return out
}

func TestAvoidedLocations(t *testing.T) {
	f := regionalFarm(t, nil)
	all := start(t, f.options())
	for _, test := range []struct {
		name       string
		avoided    map[string]bool
		probes     map[string]bool
		want, why  string
		healthy, n int
	}{
		{"none", nil, nil, "us", "chosen", 3, 3},
		{"the best priority", regions("us"), nil, "eu", "locationDisabled", 2, 2},
		{"all", regions("us", "eu", "jp"), nil, "us", "chosen", 3, 3},
		{"the others fail", regions("us"), map[string]bool{"eu": false, "jp": false}, "us", "chosen", 0, 2},
		{"all fail", regions("us"), map[string]bool{"us": false, "eu": false, "jp": false}, "eu", "probesFail", 0, 2},
		{"stopped after it was disabled", regions("us"), map[string]bool{"us": false}, "eu", "probesFail", 2, 2},
		{"only standby members fail", nil, map[string]bool{"eu": false, "jp": false}, "us", "chosen", 1, 1},
	} {
		all.SetLocations(backend.Locations{Avoided: test.avoided})
		p := find(t, build(t, all, f.config), "p")
		all.Probed(probed(test.probes))
		e := p.Explain(time.Now())
		if got := calls(t, p, 1)[0]; got != test.want+"200" || e.Chosen != test.want || e.Members[0].Why != test.why {
			t.Errorf("%s: got %s, explained as %s with us %s; want %s with us %s", test.name, got, e.Chosen, e.Members[0].Why, test.want, test.why)
		}
		if healthy, n := p.Share(time.Now()); healthy != test.healthy || n != test.n {
			t.Errorf("%s: got a share of %d of %d, want %d of %d", test.name, healthy, n, test.healthy, test.n)
		}
	}
}

func TestSessionsLeaveAvoidedLocations(t *testing.T) {
	f := regionalFarm(t, nil)
	all := start(t, f.options())
	p := find(t, build(t, all, f.config), "p")
	r := get(t, "/")
	for _, step := range []struct{ avoided, want string }{{"", "us"}, {"us", "eu"}, {"", "eu"}} {
		all.SetLocations(backend.Locations{Avoided: regions(step.avoided)})
		var c backend.Call
		res, err := p.Do(r, &c)
		if err != nil || c.Backend != step.want {
			t.Fatalf("avoiding %q: got %s, %v; want %s", step.avoided, c.Backend, err, step.want)
		}
		res.Body.Close()
		for _, cookie := range res.Cookies() {
			r.Header.Set("Cookie", cookie.Name+"="+cookie.Value)
		}
	}
}

// TestLostLocation checks that a pool detects a lost location through failed attempts,
// and uses it again as soon as the drill ends.
func TestLostLocation(t *testing.T) {
	trips := rule(2, time.Hour)
	trips.Reasons = breaker.Reasons(breaker.BackendConnectionFailure)
	f := regionalFarm(t, trips)
	all := start(t, f.options())
	s := build(t, all, f.config)
	p := find(t, s, "p")
	all.SetLocations(backend.Locations{Lost: regions("us")})
	if e := p.Explain(time.Now()); e.Chosen != "eu" || e.Members[0].Why != "locationLost" {
		t.Errorf("explained as %s with us %s, want eu with us locationLost", e.Chosen, e.Members[0].Why)
	}
	if _, err := ask(t, find(t, s, "us"), &backend.Call{}); !errors.Is(err, backend.ErrLost) {
		t.Errorf("the backend alone: got %v, want ErrLost", err)
	}
	for _, attempts := range []int{2, 1} { // then its breaker is open
		var c backend.Call
		if _, err := ask(t, p, &c); err != nil || c.Backend != "eu" || len(c.Attempts) != attempts {
			t.Errorf("got %+v, %v; want eu after %d attempts", c.Attempts, err, attempts)
		}
	}
	all.SetLocations(backend.Locations{})
	if got := calls(t, p, 1)[0]; got != "us200" {
		t.Errorf("after the drill: got %s, want us200", got)
	}
}

func TestLocationsOfConnections(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	for _, scheme := range []string{"tcp", "udp"} {
		f := regionalFarm(t, nil)
		for i := range f.config.Backends {
			f.config.Backends[i].URL = at(t, scheme+"://"+l.Addr().String())
		}
		all := start(t, backend.Options{})
		p := find(t, build(t, all, f.config), "p")
		all.SetLocations(backend.Locations{Avoided: regions("us"), Lost: regions("eu")})
		c, err := p.Dial(t.Context(), backend.Client{})
		if err != nil || c.Backend != "jp" {
			t.Fatalf("%s: got %+v, %v; want jp", scheme, c, err)
		}
		build(t, all, backend.Config{}) // the connection outlives its backend's entry in the plan
		if got := all.Activity("jp", time.Now()); len(got) != 1 || got[0].Backend != "jp" || got[0].Open != 1 {
			t.Errorf("%s: got activity %+v, want one open connection", scheme, got)
		}
		c.Close()
		if got := all.Activity("jp", time.Now()); len(got) != 1 || got[0].Open != 0 || got[0].Last.IsZero() {
			t.Errorf("%s: got activity %+v, want a recent use and nothing open", scheme, got)
		}
		if got := all.Activity("us", time.Now()); len(got) != 0 {
			t.Errorf("%s: got activity %+v for an unused, removed backend", scheme, got)
		}
	}
}
