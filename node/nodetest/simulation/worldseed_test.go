package simulation

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"meridian/internal/testing/clocktest"
	"meridian/internal/testing/dnstest"
	"meridian/internal/testing/seedtest"
	"meridian/internal/testing/world"
)

// TestSeedRepeatsIdentitiesAndAnswers starts the same world twice. Weighted answers show the nodes' random draws.
func TestSeedRepeatsIdentitiesAndAnswers(t *testing.T) {
	seeds := world.PairwiseSeeds()
	w := world.New(seeds[slices.IndexFunc(seeds, func(seed uint64) bool {
		w := world.New(seed)
		return w.Method == world.Weighted && w.NodesHave(world.IPv4)
	})])
	first, second := sampleWorld(t, w), sampleWorld(t, w)
	if diff := cmp.Diff(first, second); diff != "" {
		t.Errorf("%v\nthe runs differ (-first +second):\n%s", w, diff)
	}
	if answers := slices.Compact(slices.Clone(first[w.Regions:])); len(answers) < 2 {
		t.Errorf("%v\nevery answer is %v, want random ones", w, answers)
	}
}

// sampleWorld returns the ID of each node, followed by some DNS answers.
func sampleWorld(t *testing.T, w world.World) (sample []string) {
	dir := memoryDir(t)
	seedtest.SetGlobal(t, w.Seed)
	clocktest.Bubble(t, func(t *testing.T) {
		cluster := newWorldCluster(t, w, dir, worldService{})
		defer cluster.stop()
		cluster.setFaults()
		time.Sleep(worldSettling)
		for region := range w.Regions {
			sample = append(sample, string(cluster.serving(region).Base.Records.ID()))
		}
		query, _ := dnstest.Query("A " + worldName + ".")
		client := cluster.net.sites[0].client[world.IPv4]
		for range 30 {
			addresses, _, _ := dnstest.Addresses(cluster.serving(0).Serve.DNS.Server().Respond(query, client))
			sample = append(sample, fmt.Sprint(addresses))
		}
	})
	return sample
}
