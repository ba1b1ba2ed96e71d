//go:build linux

package worlds

import (
	"maps"
	"slices"
	"testing"
	"time"

	"meridian/internal/testing/waittest"
	"meridian/internal/testing/world"
)

const (
	// detectionTime covers the settings of init: 10 s until the next probe, its timeout of 5 s, two
	// more probes 500 ms apart, and the exchange of votes.
	detectionTime = 20 * time.Second

	// recoveryTime covers a hold-down of 60 s after a third outage, and the time until the next probe.
	recoveryTime = 75 * time.Second

	// healthyTime is long enough for a new node's first probes to fail, if they are going to.
	healthyTime = 12 * time.Second

	startTime = 2 * time.Minute
	denseTime = 2 * time.Second
)

func poll(limit time.Duration, ok func() bool) bool {
	return waittest.Poller{Timeout: limit, Interval: 500 * time.Millisecond}.Poll(ok)
}

// runWorld records a world in the steps that package world describes, and judges the record.
func runWorld(t *testing.T, w world.World) {
	t.Log(w)
	record := world.Record{Failover: detectionTime}
	defer func() {
		if t.Failed() {
			t.Logf("status before the fault:\n%s", describeStatuses(record.Before.Statuses))
			t.Logf("status during the fault:\n%s", describeStatuses(record.During.Statuses))
			t.Logf("status after the repair:\n%s", describeStatuses(record.After.Statuses))
			t.Errorf("%v\nto reproduce it, run: go test ./e2e/worlds -v -seed %d", w, w.Seed)
		}
	}()

	c := startCluster(t, w)
	for _, r := range c.regions {
		record.Locations = append(record.Locations, r.id())
	}
	c.queryContinuously(t)
	c.awaitStart(t)
	record.Before = c.observe(t, healthyTime)

	for _, fault := range w.Faults {
		if fault.Kind == world.Flapping {
			c.flap(t, fault.Region)
		}
	}
	var repairs []func()
	for _, fault := range w.Faults {
		repairs = append(repairs, c.inject(t, fault))
	}
	record.During = c.observe(t, detectionTime)
	for _, command := range world.Suggested(record.During.Statuses) {
		record.Trials = append(record.Trials, c.try(t, command))
	}
	for _, repair := range repairs {
		repair()
	}
	c.observeRecovery(t, &record)

	for _, violation := range w.Judge(record) {
		t.Error(violation)
	}
}

// awaitStart waits until the nodes are connected, every location has served a request, and the
// answers have settled.
func (c *cluster) awaitStart(t *testing.T) {
	serves := func(r *region) bool {
		host, client := r.target, world.Client{Family: c.NodeFamily()}
		if c.Gateways {
			host = r.public
		}
		return c.request(t.Context(), client, host.in(client.Family))
	}
	isStarting := func(r *region) bool { return !serves(r) }
	if !poll(startTime, func() bool { return c.isConnected(t) && !slices.ContainsFunc(c.regions, isStarting) }) {
		t.Fatalf("the cluster did not start within %v:\n%s", startTime, describeStatuses(c.statuses(t)))
	}
	// Answers change while gateways register and the first probes run. If that does not end, the
	// laws report it.
	isChecking := func(s world.Status) bool {
		return len(s.Services) == 0 || slices.Contains(slices.Collect(maps.Values(s.Services[0].Locations)), "checking")
	}
	poll(detectionTime, func() bool {
		if slices.ContainsFunc(c.statuses(t), isChecking) {
			return false
		}
		traffic := c.newTraffic()
		traffic.sendDensely(t.Context())
		return !slices.ContainsFunc(traffic.results(), func(s world.Sample) bool {
			return !s.OK || !slices.Contains(c.Homes(s.Client), s.Location)
		})
	})
}

// observe records light traffic for a duration, and then the answers of every name server.
func (c *cluster) observe(t *testing.T, duration time.Duration) world.Phase {
	traffic := c.newTraffic()
	traffic.send(t.Context(), duration, time.Second)
	traffic.sendDensely(t.Context())
	return world.Phase{Statuses: c.statuses(t), Samples: traffic.results()}
}

// observeRecovery records the last phase. It ends as soon as the clients and the statuses are
// normal, or else after recoveryTime.
func (c *cluster) observeRecovery(t *testing.T, record *world.Record) {
	traffic := c.newTraffic()
	for {
		record.Recovery = traffic.elapsed()
		traffic.sendDensely(t.Context())
		record.After = world.Phase{Statuses: c.statuses(t), Samples: traffic.results()}
		pending := slices.ContainsFunc(c.Judge(*record), func(v world.Violation) bool { return v.Law == world.Recovery })
		if !pending || record.Recovery >= recoveryTime {
			t.Logf("recovery was judged %v after the repair", record.Recovery.Round(time.Second))
			return
		}
		traffic.send(t.Context(), 2*time.Second, time.Second)
	}
}
