package preflight

import (
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"meridian/configs/nodefile"
	"meridian/healthprobe"
	"meridian/node/nodetest"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

func TestSkippingUnchangedPartsFindsTheSameReplacements(t *testing.T) {
	edits := [][2]string{
		{"/ready", "/live"},
		{":80", ":82"},
		{"name: web", "name: app"},
		{":5432", ":5433"},
		{"backend: db", "backend: idle"},
		{"region: westeurope", "region: westus2"},
		{"/health", "/up"},
		{"one.", "two."},
		{"example.com}]", "example.com}, {name: b, target: b.example.com}]"},
		{"/primary", "/leader"},
		{"192.0.2.10", "192.0.2.11"},
		{"name: shop", "name: store"},
		{`down.test"`, `down.test", probe: {path: /}`},
	}
	random, plans := rand.New(rand.NewPCG(1, 0)), []*snapshot.Live{nodetest.Live(t, probed)}
	for i := range 2 * len(edits) {
		document := probed
		for j, e := range edits {
			if i == j || i >= len(edits) && random.IntN(4) == 0 {
				document = strings.Replace(document, e[0], e[1], 1)
			}
		}
		plans = append(plans, nodetest.Live(t, document))
	}
	for i, l := range plans {
		for id := range l.Index.Monitor {
			l.Statuses[id] = healthprobe.Decision{Health: routing.Up}
		}
		c := &Checker{opts: Options{Node: &nodefile.Node{}, Live: func() *snapshot.Live { return l }}}
		for j, next := range plans {
			same := findUnchanged(l.Generation, next.Generation)
			got := slices.Sorted(maps.Keys(c.replacements(l.Generation, next.Generation, same)))
			want := slices.Sorted(maps.Keys(c.replacements(l.Generation, next.Generation, unchanged{})))
			if !slices.Equal(got, want) {
				t.Errorf("from plan %d to %d: got %v, want %v", i, j, got, want)
			}
		}
	}
	same := findUnchanged(plans[0].Generation, nodetest.Compile(t, strings.Replace(probed, "one.", "two.", 1)))
	if same.changed == nil || len(same.changed) > 0 || !same.profiles["data"] {
		t.Errorf("got %+v, want all but the edited profile", same)
	}
}
