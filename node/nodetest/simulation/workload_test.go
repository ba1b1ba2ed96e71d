package simulation

import (
	"cmp"
	"flag"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/internal/testing/clocktest"
	"meridian/internal/testing/longtest"
	"meridian/internal/testing/seedtest"
	"meridian/internal/testing/world"
	"meridian/internal/testing/world/workload"
)

var workloadHealthy = flag.Duration("healthy", 0, "run the worlds of TestWorkloads for this long, without an incident")

// workloadStatusInterval is the time between two readings of each node's status.
const workloadStatusInterval = 5 * time.Second

// TestWorkloads runs whole nodes under generated traffic on fake time, and judges automatic steering by the laws of
// package workload.
func TestWorkloads(t *testing.T) {
	longtest.Mark(t)
	seeds := workload.SampleSeeds()
	if *simSeed > 0 || *simSeeds > 0 {
		seeds = worldSeeds()
	}
	buildMeridian(t)
	seedtest.Run(t, seeds, func(t *testing.T, seed uint64) { testWorkload(t, workload.New(seed)) })
}

func testWorkload(t *testing.T, w workload.World) {
	repeat := fmt.Sprintf(goTest+" -run TestWorkloads -seed %d -count 3 -logs", w.Seed)
	if *workloadHealthy > 0 {
		w.Incident, w.Healthy, w.Duration = workload.None, *workloadHealthy, 0
		repeat += fmt.Sprint(" -healthy ", w.Healthy)
	}
	applied, details := runWorkload(t, w, "apply", w.Finished)
	violations := w.Judge(applied, nil)
	if len(violations) > 0 {
		baseline, more := runWorkload(t, w, "observe", func(r *workload.Record) bool { return r.End >= w.BaselineEnd() })
		violations, details = w.Judge(applied, baseline), details+more
	}
	if len(violations) == 0 {
		t.Logf("%v\n%s", w, details)
		return
	}
	var text strings.Builder
	for _, v := range violations {
		fmt.Fprintln(&text, v)
	}
	t.Errorf("%v\n%s%sTo reproduce it, run: %s", w, &text, details, repeat)
}

// workloadRun is one run of a world, with one setting of steering.
type workloadRun struct {
	world   workload.World
	cluster *worldCluster
	start   time.Time // of the traffic

	received sync.Map // has each workload.Request that reached a backend during the incident

	mu     sync.Mutex // guards record
	record *workload.Record
}

// runWorkload runs a world until finished returns true. With -logs, it also describes the run.
func runWorkload(
	t *testing.T, w workload.World, steering string, finished func(*workload.Record) bool,
) (_ *workload.Record, details string) {
	dir, run := memoryDir(t), &workloadRun{world: w}
	seedtest.SetGlobal(t, w.Seed)
	clocktest.Bubble(t, func(t *testing.T) {
		run.cluster = newWorkloadCluster(t, w, steering, dir)
		defer run.cluster.stop()
		run.start = time.Now().Add(worldSettling)
		for region := range w.Regions {
			run.startBackends(region)
			run.cluster.start(region)
		}
		time.Sleep(worldSettling)
		run.record = w.NewRecord(run.cluster.statuses())
		stopClients := run.startClients()
		defer stopClients()
		for done := false; !done; {
			done = run.step(finished)
		}
		if *simLogs {
			details = fmt.Sprintf("with steering: %s\n%s", steering, run.describe())
		}
	})
	return run.record, details
}

func (r *workloadRun) now() time.Duration { return time.Since(r.start) }

// step lets one interval pass, records the statuses, and reports whether the run is finished.
func (r *workloadRun) step(finished func(*workload.Record) bool) bool {
	// The backends cause all other incidents.
	var faults []world.Fault
	if w := r.world; w.Incident == workload.Overload && r.now() >= w.Healthy && r.now() < w.Repair() {
		faults = append(faults, world.Fault{Kind: world.Dark, Region: w.Origin})
	}
	r.cluster.net.setFaults(r.cluster.world.With(faults...))

	next := r.now().Truncate(workloadStatusInterval) + workloadStatusInterval
	time.Sleep(next - r.now())
	statuses := r.cluster.statuses()
	r.mu.Lock()
	defer r.mu.Unlock()
	r.record.AddStatuses(next, statuses)
	r.record.End = next - workload.Lag
	return finished(r.record)
}

// describe returns the timeline of the requests, followed by the events since the start of the traffic.
func (r *workloadRun) describe() string {
	events, err := r.cluster.serving(0).Report.Timeline.Query(r.cluster.t.Context(), api.EventQuery{Since: r.start, Limit: 200})
	r.cluster.check(err)
	var text strings.Builder
	for _, e := range events.Events {
		at := e.At.Sub(r.start).Round(time.Second)
		fmt.Fprintf(&text, "%6v %s %s: %s\n", at, e.Kind, cmp.Or(e.Subject, "cluster"), e.Text)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.record.Timeline() + text.String()
}
