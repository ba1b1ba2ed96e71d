package integration

import (
	"bytes"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/maxmind/mmdbwriter"
	"github.com/maxmind/mmdbwriter/mmdbtype"

	"meridian/admin/api"
	"meridian/node"
	"meridian/node/state/snapshot"
	"meridian/routing/geo"
)

// TestGeoCacheOfANode checks that only a running node writes the cache, and that a
// restart locates clients by the database whatever has happened to the cache.
func TestGeoCacheOfANode(t *testing.T) {
	w := newNodeDir(t, threePlaces)
	db := must[*mmdbwriter.Tree](t)(mmdbwriter.New(mmdbwriter.Options{DatabaseType: "test"}))
	_, network, _ := net.ParseCIDR("8.8.8.0/24")
	if err := db.Insert(network, mmdbtype.Map{"country_code": mmdbtype.String("JP")}); err != nil {
		t.Fatal(err)
	}
	var file bytes.Buffer
	must[int64](t)(db.WriteTo(&file))
	w.write(t, "geo.mmdb", file.String())
	useDatabase := func(o *node.Options) {
		o.Test.Atlas = snapshot.OpenAtlas
		o.Config.Geo.Databases = []string{w.path("geo.mmdb")}
	}

	o := w.options(t)
	useDatabase(&o)
	if err := os.Mkdir(o.Config.DataDir, 0o700); err != nil {
		t.Fatal(err)
	}
	checkWarnings(t, w, o.Config)
	if written, _ := os.ReadDir(o.Config.DataDir); len(written) > 0 {
		t.Errorf("check wrote %v", written)
	}

	for _, start := range []string{"first", "cached", "damaged cache"} {
		n := w.start(t, useDatabase)
		if got := n.State.Publisher.Load().Geo.Describe(netip.MustParseAddr("8.8.8.8")).Geo; got != "JP" {
			t.Errorf("%s start: got %s, want JP", start, got)
		}
		if all := status(t, n).Problems; slices.ContainsFunc(all, func(p api.Problem) bool { return p.Code == "state_damaged" || p.Code == "geo_unreadable" }) {
			t.Errorf("%s start: got problems %v", start, all)
		}
		if err := n.Shutdown(t.Context()); err != nil {
			t.Fatal(err)
		}
		cached, _ := filepath.Glob(filepath.Join(geo.CacheDir(o.Config.DataDir), "*"))
		if len(cached) != 1 {
			t.Fatalf("%s start: got cache files %v, want one", start, cached)
		}
		if start == "cached" {
			w.write(t, strings.TrimPrefix(cached[0], w.dir), "damaged")
		}
	}
}

// TestNeverChosenIsReported checks that a standby location fails neither check nor
// status.
func TestNeverChosenIsReported(t *testing.T) {
	w := newNodeDir(t, head+`locations:
  - {name: north, latitude: -43, longitude: -130}
  - {name: inner, latitude: -45, longitude: -130}
  - {name: west, latitude: -47, longitude: -133}
  - {name: east, latitude: -47, longitude: -127}
profiles:
  - name: shop
    endpoints:
      - {name: north, target: 192.0.2.1, location: north, alwaysServe: Enabled}
      - {name: inner, target: 192.0.2.2, location: inner, alwaysServe: Enabled}
      - {name: west, target: 192.0.2.3, location: west, alwaysServe: Enabled}
      - {name: east, target: 192.0.2.4, location: east, alwaysServe: Enabled}
`)
	const want = "location inner is never chosen by profile shop"
	c := w.config(t)
	if got := checkWarnings(t, w, c); len(got) != 1 || !strings.Contains(got[0].Message, want) {
		t.Errorf("check: got %v, want a warning that %s", got, want)
	}
	s := status(t, w.start(t, func(o *node.Options) { o.Config, o.Test.Atlas = c, snapshot.OpenAtlas }))
	reported := slices.ContainsFunc(s.Problems, func(p api.Problem) bool { return p.Code == "location_never_chosen" && strings.Contains(p.Text, want) })
	if !s.OK || !reported {
		t.Errorf("status: got ok %t and %v, want ok and a note that %s", s.OK, s.Problems, want)
	}
}
