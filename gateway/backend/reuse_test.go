package backend

import (
	"fmt"
	"log/slog"
	"maps"
	"net/url"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"meridian/gateway/mtls"
	"meridian/internal/testing/fieldtest"
)

func TestBackendsDifferInEveryField(t *testing.T) {
	fieldtest.CheckEqual(t, (*Backend).Equal, ".TLS.ClientCertificate")
	if (&TLS{ClientCertificate: &mtls.Certificate{}}).equal(&TLS{ClientCertificate: &mtls.Certificate{}}) {
		t.Error("got equal settings for two certificates")
	}
}

// outline lists the members of the live pools, and the keys of the shared state.
func outline(b *Backends) (out []string) {
	s := b.Live()
	for name, target := range s.targets {
		if target.pool == nil {
			out = append(out, fmt.Sprint(name, target.single.url, target.single.region))
			continue
		}
		for i, g := range target.pool.groups {
			for _, m := range g.members {
				out = append(out, fmt.Sprintln(name, i, m.name, m.weight, m.endpoint == s.targets[m.name].single,
					slices.Contains(s.compared, g)))
			}
		}
	}
	x := b.shared
	for _, keys := range []func(func(string) bool){
		maps.Keys(x.circuits), maps.Keys(x.origins), maps.Keys(x.cursors), maps.Keys(x.budgets), maps.Keys(x.counts),
		maps.Keys(x.probes), maps.Keys(x.locations), maps.Keys(x.comparisons), maps.Keys(x.stats),
	} {
		out = slices.AppendSeq(out, keys)
	}
	slices.Sort(out)
	return out
}

func TestRebuildingEqualsBuildingFromNothing(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		var settings [4][4]int // port, region, weight and nearness
		open := func() *Backends {
			b, _ := New(Options{Logger: slog.New(slog.DiscardHandler), Near: func(region string) int { return settings[region[0]-'0'][3] }})
			r.Cleanup(func() { _ = b.Shutdown(t.Context()) })
			return b
		}
		rebuilt := open()
		for range 8 {
			backend, setting := rapid.IntRange(0, 3).Draw(r, "backend"), rapid.IntRange(0, 3).Draw(r, "setting")
			settings[backend][setting] = rapid.IntRange(0, 1).Draw(r, "value")
			c := Config{Pools: []Pool{{Name: "p", PreferRegion: true}, {Name: "q"}}}
			for i, s := range settings {
				name, u := fmt.Sprint("b", i), &url.URL{Scheme: "http", Host: fmt.Sprint("192.0.2.1:8", s[0])}
				c.Backends = append(c.Backends, Backend{Name: name, URL: u, Region: fmt.Sprint(s[1])})
				c.Pools[i/2].Members = append(c.Pools[i/2].Members, Member{Backend: name, Weight: s[2]})
			}
			fresh := open()
			for _, b := range []*Backends{rebuilt, fresh} {
				if _, err := b.Build(c); err != nil {
					r.Fatal(err)
				}
			}
			if diff := cmp.Diff(outline(fresh), outline(rebuilt)); diff != "" {
				r.Fatalf("(-from nothing +rebuilt):\n%s", diff)
			}
		}
	})
}
