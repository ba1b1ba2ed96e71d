package outlier

import (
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
		"one URL":    {withOdd(forBroken), isOdd, false},
		"one of each": {withOdd(func(rng *rand.Rand) request {
			return []request{byAbuser(rng), forBroken(rng)}[rng.IntN(2)]
		}), isOdd, false},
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
		return RouteOf(u)
	}
	if route("/orders/3f2a-77c1?page=1") != route("/orders/9?page=last") || route("/orders/9") == route("/users/9") {
		t.Error("a route must depend on the names in a URL, and not on its IDs and values")
	}
}
