package dnssec

import (
	"encoding/json"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"meridian/internal/testing/longtest"
)

// caches holds every version of a record set that some resolver may have, with its expiry.
// A version is a bit mask of the keys that it contains or is signed with.
type caches map[uint]int

func (c caches) add(keys uint, until int) { c[keys] = max(c[keys], until) }

func (c caches) at(now int) (out []uint) {
	for keys, until := range c {
		if now < until {
			out = append(out, keys)
		}
	}
	return out
}

// modelServer is a name server of the zone or of its parent. While it is cut off, it still
// answers resolvers, but gets no updates and cannot be observed.
type modelServer struct {
	keys     uint
	cutUntil int
}

func (s *modelServer) step(r *rand.Rand, now int, want uint) (observable bool) {
	if r.IntN(150) == 0 {
		s.cutUntil = now + r.IntN(90)
	}
	if now >= s.cutUntil && r.IntN(6) == 0 {
		s.keys = want
	}
	return now >= s.cutUntil
}

// simulate signs a zone and rolls its key twice. It reports whether every combination of
// cached DS, DNSKEY and other records validated. distort can falsify the observations.
func simulate(t *testing.T, seed uint64, keys []Key, distort func(*Timing, *Servers, *Parent)) bool {
	r := rand.New(rand.NewPCG(seed, 0))
	z := Zone{Origin: "gtm.test."}.Add(time.Unix(0, 0), keys[0])
	var records []string
	for _, k := range keys {
		records = append(records, k.DS(z.Origin))
	}
	dsOf := func(mask uint) (out []string) {
		for i, ds := range records {
			if mask&(1<<i) != 0 {
				out = append(out, ds)
			}
		}
		return Union(out)
	}
	var nodes, parents [3]modelServer
	var registered uint
	var ttl, keyTTL, dsTTL int
	cachedDS, cachedKeys, cachedData := caches{}, caches{}, caches{}
	for now := range 20000 {
		var served, offered uint
		for _, s := range z.Sets {
			if served |= 1 << (s.Sequence - 1); s.ID == z.Progress.Offered {
				offered = 1 << (s.Sequence - 1)
			}
		}
		if now == 0 || r.IntN(50) == 0 {
			ttl, keyTTL = 1+r.IntN(80), 1+r.IntN(40)
		}
		if now == 0 || r.IntN(50) == 0 && !slices.ContainsFunc(parents[:], func(s modelServer) bool { return s.keys == 0 || now < s.cutUntil }) {
			dsTTL = 1 + r.IntN(120)
		}
		switch r.IntN(20) {
		case 0:
			registered = offered
		case 1:
			registered |= offered
		}
		var servers Servers
		for i := range nodes {
			n := &nodes[i]
			if observable := n.step(r, now, served); !observable || n.keys != served {
				servers.Behind, servers.Different = []string{"a node"}, servers.Different || observable
			}
			cachedKeys.add(n.keys, now+keyTTL)
			cachedData.add(n.keys, now+ttl)
		}
		parent, anywhere, everywhere := Parent{}, uint(0), ^uint(0)
		for i := range parents {
			p := &parents[i]
			if p.step(r, now, registered) {
				anywhere, everywhere, parent.TTL = anywhere|p.keys, everywhere&p.keys, time.Duration(dsTTL)*time.Second
			} else {
				parent.Error = "timeout"
			}
			cachedDS.add(p.keys, now+dsTTL)
		}
		parent.DS, parent.Everywhere = dsOf(anywhere), dsOf(everywhere)
		for _, ds := range cachedDS.at(now) {
			for _, dnskeys := range cachedKeys.at(now) {
				// The data needs a signature by the key of the DS record, in case the algorithms differ.
				if ds != 0 && slices.ContainsFunc(cachedData.at(now), func(signers uint) bool { return ds&dnskeys&signers == 0 }) {
					return false
				}
			}
		}
		timing, at := Timing{TTL: time.Duration(max(ttl, keyTTL)) * time.Second}, time.Unix(int64(now), 0)
		distort(&timing, &servers, &parent)
		z = z.Advance(at, timing, servers, parent)
		if r.IntN(50) == 0 { // a restart
			saved, _ := json.Marshal(z)
			z = Zone{}
			json.Unmarshal(saved, &z)
		}
		switch used := z.Current().Sequence; {
		case r.IntN(150) != 0:
		case used < len(keys): // possibly before the last rollover is complete
			z = z.Add(at, keys[used])
		case len(z.Sets) == 1:
			return true
		}
	}
	t.Fatalf("seed %d: the rollovers did not finish: %+v", seed, z.Progress)
	return false
}

func TestCachedRecordsAlwaysValidate(t *testing.T) {
	longtest.Mark(t)
	keys := []Key{generate(t, "ECDSAP256SHA256"), generate(t, "ED25519"), generate(t, "ED25519")}
	const seeds = 100
	for seed := range uint64(seeds) {
		if !simulate(t, seed, keys, func(*Timing, *Servers, *Parent) {}) {
			t.Errorf("seed %d: a resolver could not validate", seed)
		}
	}
	for name, distort := range map[string]func(*Timing, *Servers, *Parent){
		"the TTL of the zone":   func(t *Timing, _ *Servers, _ *Parent) { t.TTL = 0 },
		"outdated name servers": func(_ *Timing, s *Servers, _ *Parent) { *s = Servers{} },
		"the TTL of the DS":     func(_ *Timing, _ *Servers, p *Parent) { p.TTL = 0 },
		"silent parent servers": func(_ *Timing, _ *Servers, p *Parent) { p.Error = "" },
	} {
		seed := uint64(0)
		for seed < seeds && simulate(t, seed, keys, distort) {
			seed++
		}
		if seed == seeds {
			t.Errorf("the model does not detect a rollover that ignores %s", name)
		}
	}
}

func TestMerge(t *testing.T) {
	now := time.Unix(0, 0)
	base := Zone{}.Add(now, Key{})
	a, b := base.Add(now, Key{}), base.Add(now.Add(time.Hour), Key{})
	a.Sets, a.History = a.Sets[1:], Union(a.History, []string{"-" + base.Current().ID})
	want := b.Current().ID + "," + a.Current().ID
	for i, got := range []Zone{Merge(a, b), Merge(b, a), Merge(Merge(a, b), b), Merge(base, Merge(b, a))} {
		if got.Fingerprint() != want {
			t.Errorf("merge %d: got the keys %s, want %s", i, got.Fingerprint(), want)
		}
	}
}

func TestMergeOfCancelledAndCompletedRollover(t *testing.T) {
	now := time.Unix(0, 0)
	z := Zone{}.Add(now, Key{}).Add(now, Key{})
	a, b := z.retire(now, z.Sets[0]), z.retire(now, z.Sets[1])
	if got := Merge(Merge(a, b), a); len(got.Sets) != 2 || got.Fingerprint() != Merge(b, a).Fingerprint() {
		t.Errorf("got %+v, want both keys", got)
	}
}

func TestGracePeriod(t *testing.T) {
	now := time.Unix(0, 0)
	z := Zone{Origin: "gtm.test."}.Add(now, generate(t, "ED25519")).Add(now, generate(t, "ED25519"))
	old := []string{z.Sets[0].Keys[0].DS(z.Origin)}
	z = z.retire(now, z.Sets[0])
	for age, want := range map[time.Duration]bool{GracePeriod: true, GracePeriod + time.Second: false} {
		got := Merge(z, Merge(z, z.Advance(now.Add(age), Timing{}, Servers{}, Parent{})).Revive(Parent{DS: old}))
		if got.Mismatch(old) == want || len(got.Deleted) > 0 || got.Current().ID != z.Current().ID {
			t.Errorf("after %v: got %+v, want the old key to sign: %t", age, got, want)
		}
	}
}

func TestWrongClockLeavesNoTrace(t *testing.T) {
	const year = 365 * 24 * time.Hour
	now, p := time.Unix(1e9, 0), Parent{DS: []string{"1 13 2 00"}, TTL: time.Hour}
	z := Zone{Origin: "gtm.test."}.Add(now, generate(t, "ED25519"))
	for offset, skewed := range map[time.Duration][]string{year: nil, 2 * year: {"b"}, -year: {"b"}} {
		got := z.Advance(now.Add(offset), Timing{TTL: time.Hour}, Servers{Skewed: skewed}, p).Advance(now, Timing{TTL: time.Hour}, Servers{}, p)
		if !got.Parent.Settled.Equal(now.Add(time.Hour)) || !got.Progress.ServedSince.Equal(now) {
			t.Errorf("offset %v: got %+v and %+v, want waits that start at %v", offset, got.Parent, got.Progress, now)
		}
	}
}

func TestOldDelegationExpiresBeforeOffer(t *testing.T) {
	now, timing := time.Unix(0, 0), Timing{TTL: time.Hour}
	z := Zone{Origin: "gtm.test."}.Add(now, generate(t, "ED25519"))
	z = z.Advance(now, timing, Servers{Behind: []string{"old"}, ForeignTTL: 48 * time.Hour}, Parent{}).Advance(now, timing, Servers{}, Parent{})
	if _, until := z.Phase(timing); until.Sub(now) != 49*time.Hour {
		t.Errorf("got a wait of %v, want 49h", until.Sub(now))
	}
}

func TestSecondCancelKeepsKeyWithCachedDS(t *testing.T) {
	now := time.Unix(1e9, 0)
	z := Zone{Origin: "gtm.test."}.Add(now.Add(-time.Hour), generate(t, "ED25519")).Add(now, generate(t, "ED25519"))
	parentOf := func(s KeySet) Parent {
		ds := []string{s.Keys[0].DS(z.Origin)}
		return Parent{DS: ds, Everywhere: ds, TTL: time.Hour}
	}
	before, after := parentOf(z.Sets[0]), parentOf(z.Sets[1])
	z = z.Advance(now, Timing{}, Servers{}, before).Advance(now, Timing{}, Servers{}, after)
	z = z.Cancel(now, after).Cancel(now, after)
	for age, want := range map[time.Duration]bool{time.Minute: true, time.Hour: false} {
		got := z.Advance(now.Add(age), Timing{}, Servers{}, after)
		if got.Mismatch(before.DS) == want || got.Mismatch(after.DS) {
			t.Errorf("after %v: got %d keys, want the old key to sign: %t", age, len(got.Sets), want)
		}
	}
}
