package outlier

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"net/url"
	"testing"
	"time"
)

func TestWhichFailuresAreEvidence(t *testing.T) {
	const abuser, broken = 99, 99
	type request struct{ client, route int }
	users := func(rng *rand.Rand) request { return request{rng.IntN(20), rng.IntN(5)} }
	// Three in four requests are odd, once the fault has begun.
	withOdd := func(odd func(*rand.Rand) request) func(*rand.Rand, bool) request {
		return func(rng *rand.Rand, faulty bool) request {
			if faulty && rng.IntN(4) > 0 {
				return odd(rng)
			}
			return users(rng)
		}
	}
	byAbuser := func(rng *rand.Rand) request { return request{abuser, rng.IntN(50)} }
	forBroken := func(rng *rand.Rand) request { return request{rng.IntN(20), broken} }
	isOdd := func(r request) bool { return r.client == abuser || r.route == broken }
	always := func(request) bool { return true }
	for name, c := range map[string]struct {
		next     func(rng *rand.Rand, faulty bool) request
		fails    func(request) bool
		evidence bool
	}{
		"one client": {withOdd(byAbuser), isOdd, false},
		"four clients": {
			withOdd(func(rng *rand.Rand) request { return request{abuser + rng.IntN(4), rng.IntN(5)} }),
			func(r request) bool { return r.client >= abuser }, false,
		},
		"most clients": {withOdd(users), func(r request) bool { return r.client > 5 }, true},
		"one URL":      {withOdd(forBroken), isOdd, false},
		"one of each": {withOdd(func(rng *rand.Rand) request {
			return []request{byAbuser(rng), forBroken(rng)}[rng.IntN(2)]
		}), isOdd, false},
		"three URLs of many": {
			func(rng *rand.Rand, faulty bool) request {
				if faulty && rng.IntN(2) == 0 {
					return request{rng.IntN(20), rng.IntN(3)}
				}
				return request{rng.IntN(20), rng.IntN(12)}
			},
			func(r request) bool { return r.route < 3 }, false,
		},
		"new URLs": {
			withOdd(func(rng *rand.Rand) request { return request{rng.IntN(20), 100 + rng.IntN(50)} }),
			func(r request) bool { return r.route >= 100 }, false,
		},
		"everything":    {withOdd(users), always, true},
		"most URLs":     {withOdd(users), func(r request) bool { return r.route > 0 }, true},
		"single client": {func(rng *rand.Rand, _ bool) request { return request{1, rng.IntN(5)} }, always, true},
		"single URL":    {func(rng *rand.Rand, _ bool) request { return request{rng.IntN(20), 1} }, always, true},
		"main URL": {
			func(rng *rand.Rand, _ bool) request { return request{rng.IntN(20), min(1, rng.IntN(50))} },
			func(r request) bool { return r.route == 1 }, true,
		},
	} {
		for seed := range uint64(20) {
			var m Meter
			rng, now, failed := rand.New(rand.NewPCG(seed, 1)), time.Unix(1e9, 0), 0.0
			for i := range 1200 {
				now = now.Add(50 * time.Millisecond)
				q, result := c.next(rng, i >= 200), Succeeded
				if i >= 200 && c.fails(q) {
					result, failed = Failed, failed+1
				}
				var r Request
				m.Begin(&r, netip.AddrFrom4([4]byte{192, 0, 2, byte(q.client)}), now, true)
				r.Describe(uint64(q.route), nil)
				r.End(result, now)
			}
			s := m.Take(now, 0)
			counted := s.without(noGroup).Failed
			if c.evidence && counted < failed/2 || !c.evidence && counted > failed/40 || s.Errors != failed {
				t.Errorf("%s, seed %d: %v of %v failures are evidence, and %v are reported", name, seed, counted, failed, s.Errors)
			}
		}
	}
}

func TestRoutesLeaveOutIDs(t *testing.T) {
	route := func(target string) uint64 {
		u, err := url.Parse(target)
		if err != nil {
			t.Fatal(err)
		}
		return uint64(uint32(RouteOf(u)))
	}
	if route("/orders/3f2a-77c1?page=1") != route("/orders/9?page=last") || route("/orders/9") == route("/users/9") {
		t.Error("a route must depend on the names in a URL, and not on its IDs and values")
	}
}

// visitors sends requests to a Meter, twenty a second.
type visitors struct {
	Meter
	now time.Time
}

// newVisitors begins with 500 successful requests of 20 clients.
func newVisitors(target func(i int) string) *visitors {
	v := &visitors{now: time.Unix(1e9, 0)}
	for i := range 500 {
		v.send(i%20, target(i), Succeeded)
	}
	return v
}

func (v *visitors) send(client int, target string, result Result) Confinement {
	var r Request
	v.now = v.now.Add(50 * time.Millisecond)
	v.Begin(&r, netip.AddrFrom4([4]byte{192, 0, 2, byte(client)}), v.now, true)
	r.Describe(RouteOf(&url.URL{Path: target}), nil)
	return r.End(result, v.now)
}

func pageOrScript(i int) string { return []string{"/", "/app.js"}[i%2] }
func product(i int) string      { return fmt.Sprint("/products/", 100+i) }
func article(i int) string      { return fmt.Sprintf("/wiki/%c%c%c", 'a'+i%26, 'a'+i/26%26, 'a'+i/676) }

func TestOutagesThatLookConfinedAreNoticed(t *testing.T) {
	for name, c := range map[string]struct{ before, after func(int) string }{
		"clients stop at the first page": {pageOrScript, func(int) string { return "/" }},
		"every URL is new":               {article, article},
	} {
		v := newVisitors(c.before)
		for i := range maxRun + minStreak {
			v.send(i%20, c.after(500+i), Failed)
		}
		if !v.Outage.Failing(false, v.now) {
			t.Errorf("%s: the peer is not failing", name)
		}
		if v.Outage.Failing(false, v.now.Add(time.Minute)) {
			t.Errorf("%s: the peer is still failing after a minute without a failure", name)
		}
	}
}

func TestFailuresStayConfinedWhileOthersPause(t *testing.T) {
	for name, c := range map[string]struct {
		clients int
		broken  func(int) string
	}{
		"one client polls one product":  {1, func(int) string { return "/products/42" }},
		"many clients poll one product": {20, func(int) string { return "/products/42" }},
		"a scanner":                     {1, article},
	} {
		v, evidence := newVisitors(product), 0
		for i := range 2000 {
			if v.send(50+i%c.clients, c.broken(i), Failed) == NotConfined {
				evidence++
			}
			if i < 100 {
				v.send(i%20, product(i), Succeeded)
			}
			if v.Outage.Failing(false, v.now) {
				t.Fatalf("%s: the peer is failing after %d requests", name, i)
			}
		}
		if evidence > confinedScore {
			t.Errorf("%s: %d failures are evidence", name, evidence)
		}
	}
}

func TestBlockedScraperIsOneClient(t *testing.T) {
	v := newVisitors(pageOrScript)
	for i := range 20 {
		if got := v.send(99, article(i), Denied); i >= confinedScore && got != OneClient {
			t.Errorf("request %d: got the confinement %d", i, got)
		}
		v.send(i, "/", Succeeded)
	}
}

func TestMovedRequestsAreJudgedLikeThoseThatStay(t *testing.T) {
	v := newVisitors(pageOrScript)
	for i := range 20 {
		v.send(i, "/broken", Failed)
		v.send(i, "/", Succeeded)
	}
	for target, want := range map[string]float64{"/broken": 0, "/app.js": 10} {
		var moved Meter
		for range 10 {
			var r Request
			moved.Begin(&r, netip.Addr{}, v.now, true)
			r.MovedFrom(&v.Meter)
			r.Describe(RouteOf(&url.URL{Path: target}), nil)
			r.End(Failed, v.now)
		}
		if s := moved.Take(v.now, 0); s.without(noGroup).Failed != want {
			t.Errorf("%s: got %v failures, want %v", target, s.without(noGroup).Failed, want)
		}
	}
}
