//go:build linux

package cluster

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
)

// TestRegionsLost kills two regions simultaneously. The others must withdraw them from DNS as
// quickly as a single one.
func TestRegionsLost(t *testing.T) {
	harness.Parallel(t)
	var all sync.WaitGroup // the clusters mostly wait, so they share this test's parallel slot
	for _, regions := range []int{5, 3} {
		all.Go(func() { t.Run(fmt.Sprintf("2 of %d", regions), func(t *testing.T) { loseTwo(t, regions) }) })
	}
	all.Wait()
}

// loseTwo measures the loss of two regions, each time in a new cluster.
func loseTwo(t *testing.T, regions int) {
	took := harness.Timely(t, "answers without the dead regions", harness.DetectionTime+3*time.Second, func() time.Duration {
		c := harness.StartCluster(t, harness.ClusterOptions{Regions: regions})
		defer func() {
			for _, r := range c.Regions {
				r.Kill()
			}
		}()
		took := loseRegions(t, c, 2)
		oneLineEach(t, c, 2)
		return took
	})
	t.Logf("2 of %d killed: no answer names them after %v", regions, took.Round(time.Millisecond))
}

// loseRegions kills the first n regions, and returns the time until the last answer that contained one of
// them.
func loseRegions(t *testing.T, c *harness.Cluster, n int) time.Duration {
	t.Helper()
	var dead []string
	for _, r := range c.Regions[:n] {
		dead = append(dead, r.Address.String())
	}
	begin := time.Now()
	for _, r := range c.Regions[:n] {
		_ = r.Cmd.Process.Kill()
	}
	var named time.Duration
	tick := time.NewTicker(100 * time.Millisecond)
	defer tick.Stop()
	for quiet := 3 * time.Second; time.Since(begin) < named+quiet; <-tick.C {
		for _, r := range c.Regions[n:] {
			for _, near := range []string{"8.8.8.0/24", "141.20.1.0/24"} { // clients of one and of the other
				got, err := r.Ask("A contoso.gtm.test +subnet=" + near)
				if err != nil || !some(got) {
					t.Fatalf("%s: got %v %s, want an answer", r.Name, err, got.Text)
				}
				if slices.ContainsFunc(got.Answers(), func(a string) bool { return slices.Contains(dead, a) }) {
					named = time.Since(begin)
				}
			}
		}
		if named > harness.StartTime {
			break
		}
	}
	return named
}

// oneLineEach waits until status has one problem for each dead region, from which the
// consequences follow.
func oneLineEach(t *testing.T, c *harness.Cluster, dead int) {
	t.Helper()
	left := c.Regions[dead]
	hosttest.Eventually(t, harness.StartTime, "one line for each dead region", func() (bool, string) {
		s, err := left.API.Status(t.Context())
		told, others := 0, 0
		for _, p := range s.Problems {
			switch p.Code {
			case "location_lost":
				explains := func(text string) bool {
					return strings.Contains(p.Text, text) || slices.ContainsFunc(s.Problems, func(q api.Problem) bool {
						return q.FollowsFrom == p.Subject && strings.Contains(q.Text, text)
					})
				}
				if explains(" is down") && explains(" cannot be reached") {
					told++
				}
			case "node_unreachable", "target_down", "capacity", "breaker_open":
				isCause := func(q api.Problem) bool { return q.Subject == p.FollowsFrom && q.FollowsFrom == "" }
				if p.FollowsFrom == "" || !slices.ContainsFunc(s.Problems, isCause) {
					others++
				}
			}
		}
		return err == nil && told == dead && others == 0, fmt.Sprintf("%v %+v", err, s.Problems)
	})
}
