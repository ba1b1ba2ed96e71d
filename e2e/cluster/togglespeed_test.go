//go:build linux

package cluster

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
)

// TestToggleSpeed measures how long a toggle at a random region takes to reach all name servers,
// with and without the primary.
func TestToggleSpeed(t *testing.T) {
	c := harness.StartCluster(t, harness.ClusterOptions{})
	report(t, "three regions", measureToggles(t, c, 100, c.Regions, c.Regions))
	c.Regions[0].Kill()
	survivors := c.Regions[1:]
	// Wait until the dead region is withdrawn from DNS.
	for _, r := range survivors {
		hosttest.Eventually(t, 2*harness.StartTime, "the dead primary being out of the answers", func() (bool, string) {
			l, err := r.API.Location(t.Context(), c.Regions[0].ID)
			return err == nil && l.Status == "Degraded", fmt.Sprintf("%v %+v", err, l)
		})
	}
	report(t, "primary killed", measureToggles(t, c, 100, survivors, survivors))
}

// toggleTimes holds the durations of a series of toggles.
type toggleTimes struct {
	answers []time.Duration // until the answers of all regions had changed
	calls   []time.Duration // until the call returned: all regions said so
}

func report(t *testing.T, what string, s toggleTimes) {
	t.Helper()
	for name, d := range map[string][]time.Duration{"answers of all changed": s.answers, "call returned": s.calls} {
		slices.Sort(d)
		t.Logf("%s, %d toggles, %s: p50 %v, p90 %v, p99 %v, max %v", what, len(d), name,
			percentile(d, 50), percentile(d, 90), percentile(d, 99), d[len(d)-1])
	}
}

// percentile is the nearest rank in a sorted list.
func percentile(d []time.Duration, p int) time.Duration {
	return d[max(0, (len(d)*p+99)/100-1)].Round(100 * time.Microsecond)
}

// measureToggles switches a location off and on again, n times in all, at regions drawn
// at random.
func measureToggles(t *testing.T, c *harness.Cluster, n int, at, of []*harness.Region) (out toggleTimes) {
	t.Helper()
	for i := range n / 2 {
		location := of[rand.IntN(len(of))]
		if i%2 == 0 {
			location = of[i/2%len(of)]
		}
		for _, off := range []bool{true, false} {
			answers, call := toggled(t, at[rand.IntN(len(at))], location, off, at)
			out.answers, out.calls = append(out.answers, answers), append(out.calls, call)
		}
	}
	return out
}

// toggled switches a location at one region and polls the name servers of all
// every millisecond from then on.
func toggled(t *testing.T, at, location *harness.Region, off bool, all []*harness.Region) (answers, call time.Duration) {
	t.Helper()
	begin := time.Now()
	took := make([]time.Duration, len(all))
	errs := make([]error, len(all))
	var polls sync.WaitGroup
	for i, r := range all {
		polls.Go(func() { took[i], errs[i] = timeChange(r, location, off, begin) })
	}
	change := at.MustSetDisabled(t, location.ID, off)
	call = time.Since(begin)
	polls.Wait()
	for _, err := range errs {
		if err != nil {
			t.Fatalf("switching %s at %s to %t: %v; the change: %+v", location.ID, at.Name, off, err, change)
		}
	}
	at.AwaitApplied(t, change, len(all))
	return slices.Max(took), call
}

// timeChange polls until the region's name server answers a location's regional
// name with another's address, or with its own again.
func timeChange(r *harness.Region, location *harness.Region, off bool, begin time.Time) (time.Duration, error) {
	tick := time.NewTicker(time.Millisecond)
	defer tick.Stop()
	for {
		got, err := r.Regional(location.ID)
		took := time.Since(begin)
		if err == nil && (got == location.Address) != off {
			return took, nil
		}
		if took > harness.ConvergeTime {
			return 0, errors.Join(fmt.Errorf("%s answers %v for %s after %v", r.Name, got, location.ID, took), err)
		}
		<-tick.C
	}
}
