package simulation

import (
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/internal/testing/clocktest"
	"meridian/internal/testing/longtest"
	"meridian/internal/testing/seedtest"
	"meridian/internal/testing/world"
)

const (
	exercisePhase          = 50 * time.Second
	exerciseStatusInterval = 5 * time.Second
	// exerciseTakeover is the default failoverDelay of a profile with singleActive.
	exerciseTakeover = 10 * time.Second
	// exerciseTransit is the longest time that a request needs to reach its application.
	exerciseTransit = 500 * time.Millisecond
)

// TestExercises drills or disables a location during a fault, and compares what Meridian says with what clients get.
func TestExercises(t *testing.T) {
	longtest.Mark(t)
	seeds := []uint64{
		1,   // a healthy world
		2,   // two locations with singleActive would wait for an operator
		6,   // the drilled location keeps serving, because the standby's application has stopped
		21,  // a real loss would leave no majority for singleActive
		27,  // a drill must not end the alert of a service that was already failing
		46,  // steering hides most failures of the nearest standby
		62,  // the disabled location is the only one of the second service
		128, // the nodes of the last working location are behind NAT without hairpinning
	}
	if *simSeed > 0 || *simSeeds > 0 {
		seeds = worldSeeds()
	}
	buildMeridian(t)
	seedtest.Run(t, seeds, func(t *testing.T, seed uint64) {
		dir := memoryDir(t)
		seedtest.SetGlobal(t, seed)
		clocktest.Bubble(t, func(t *testing.T) { testExercise(t, world.NewExercise(seed), dir) })
	})
}

func testExercise(t *testing.T, e world.Exercise, dir string) {
	r := &exerciseRun{worldCluster: newWorldCluster(t, e.World, dir, worldService{}), exercise: e}
	defer r.stop()
	r.record.Failover = worldFailover(e.With())
	if e.SingleActive {
		r.record.Failover += exerciseTakeover
	}
	r.addServices()
	for machine := range r.nodes {
		r.start(machine)
	}
	time.Sleep(worldSettling)
	r.runPhases()

	var text strings.Builder
	for _, v := range e.Judge(r.record) {
		fmt.Fprintln(&text, v)
	}
	t.Logf("%v\nwarned %t, met %t", e, r.record.Warned, r.record.Met)
	if text.Len() > 0 {
		t.Errorf("\n%s%sTo reproduce it, run: "+goTest+" -run TestExercises -seed %d -count 3 -logs",
			&text, r.log.String(), e.Seed)
	}
	if *simLogs {
		t.Log(r.timeline())
	}
}

// exerciseRun takes a cluster through the phases of an exercise.
type exerciseRun struct {
	*worldCluster
	exercise world.Exercise
	began    time.Time      // the start of the traffic
	doomed   []func() error // stop the applications that the fault stops

	mu     sync.Mutex // guards faulty, record.Requests and the cluster's nodes
	faulty bool
	record world.ExerciseRecord
}

func (r *exerciseRun) now() time.Duration { return time.Since(r.began) }

// addServices starts the applications, and runs `meridian service add` for the second service.
func (r *exerciseRun) addServices() {
	for service, name := range r.exercise.Services() {
		args := []string{
			"service", "add", name, "--file", filepath.Join(r.dir, "service.yaml"),
			"--path", "/status", "--routing-method", initMethod(r.world),
		}
		for region, site := range r.net.sites {
			if r.exercise.Apps[service][region] != world.Absent {
				args = append(args, site.backendFlag(worldAppPort+service))
				l := must[net.Listener](r.t)(r.net.host(site.backend).Listen(fmt.Sprint(":", worldAppPort+service)))
				r.serveApp(l, service, region)
			}
		}
		if service > 0 {
			r.meridian(args...)
		}
	}
}

func (r *exerciseRun) runPhases() {
	e := r.exercise
	r.began = time.Now()
	stopClients := r.startClients()
	defer stopClients()
	r.pass(exercisePhase)
	r.injectFaults()
	r.record.Fault = r.pass(exercisePhase)
	if e.Operation == world.Disable {
		r.disable()
		return
	}
	if r.drill(); r.record.Met {
		r.pass(20 * time.Second) // clients return
		r.logf("%v: the location is lost", r.now())
		r.net.setFaults(e.With(append(e.Faults, world.Fault{Kind: world.Dark, Region: e.Target})...))
		r.record.Loss = r.pass(exercisePhase)
	}
}

// pass lets time pass while it reads the statuses. It returns the period in which those requests
// began that arrived during that time.
func (r *exerciseRun) pass(d time.Duration) world.Period {
	from := r.now()
	for r.now() < from+d {
		time.Sleep(exerciseStatusInterval - (r.now()-from)%exerciseStatusInterval)
		isDark := func(s world.Status) bool { return r.net.current.Load().Has(s.Region, world.Dark) }
		reading := world.Reading{At: r.now(), Statuses: slices.DeleteFunc(r.statuses(), isDark)}
		r.record.Readings = append(r.record.Readings, reading)
	}
	return world.Period{From: from - exerciseTransit, To: from + d - exerciseTransit}
}

func (r *exerciseRun) injectFaults() {
	r.logf("%v: the faults begin", r.now())
	r.net.setFaults(r.world)
	for _, stop := range r.doomed {
		r.check(stop())
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.faulty = true
	for region := range r.world.Regions {
		if r.world.Has(region, world.NodeKilled) {
			r.kill(region)
		}
	}
}

func exerciseOptions() api.ChangeOptions {
	return api.ChangeOptions{By: "operator", Reason: "exercise", Wait: api.WaitNone, Timeout: 10 * time.Second}
}

// refused reports whether a safety check refused a change, and fails the test on any other error.
func (r *exerciseRun) refused(change api.Change, err error) bool {
	r.logf("%v: %s: findings %v, error %v", r.now(), r.exercise.Operation, change.Findings, err)
	if e, ok := errors.AsType[*api.Error](err); ok && e.Kind == api.Conflict {
		r.record.Warned = true
		return true
	}
	r.check(err)
	return false
}

func (r *exerciseRun) disable() {
	e := r.exercise
	toggle := api.Switch{Object: "location/" + simLocations()[e.Target], Property: "disableGateway", Text: "true"}
	change, err := r.serving(e.Operator).Declare.Overrides.Switch(r.t.Context(), []api.Switch{toggle}, exerciseOptions())
	if !r.refused(change, err) {
		r.record.Warned = slices.ContainsFunc(change.Findings, func(f api.Finding) bool { return f.Severity != "info" })
		r.record.Operation = r.pass(exercisePhase)
	}
}

// drill runs a drill whose only limit is generous. It forces a drill that is refused, so that its result is tested too.
func (r *exerciseRun) drill() {
	e, ctx := r.exercise, r.t.Context()
	drills := r.serving(e.Operator).Decide.Drills
	order := api.DrillOrder{
		Location: simLocations()[e.Target], Mode: string(e.Operation), For: exercisePhase.String(),
		Hypothesis: &api.DrillHypothesis{MaxRecoverySeconds: new(exercisePhase.Seconds())},
	}
	for ; r.refused(drills.StartDrill(ctx, order, exerciseOptions())); order.Force = true {
		if order.Force {
			return
		}
	}
	d := must[api.Drills](r.t)(drills.Drills(ctx, 1)).Drills[0]
	for r.pass(exercisePhase); d.Ended == nil || d.Provisional; d = must[api.Drill](r.t)(drills.Drill(ctx, d.ID)) {
		if r.pass(exerciseStatusInterval); time.Since(d.Until) > 3*time.Minute {
			r.t.Fatalf("%v: the drill has no final result: %+v", e, d)
		}
	}
	r.record.Operation = world.Period{From: d.At.Sub(r.began), To: d.Ended.Sub(r.began) - exerciseTransit}
	r.record.Met = d.Verdict == "met"
	if d.RecoverySeconds != nil {
		r.record.Recovery = new(time.Duration(*d.RecoverySeconds * float64(time.Second)))
	}
	d.Curve, d.Arrivals, d.Nodes, d.Findings = nil, nil, nil, nil
	r.logf("%v: %s", r.now(), must[[]byte](r.t)(json.Marshal(d)))
}

// timeline lists the requests before each reading, and the problems that its first status has.
func (r *exerciseRun) timeline() string {
	text, from := "requests as SERVICE:CLIENT>GATEWAY>BACKEND, with ! if they failed\n", time.Duration(0)
	for _, reading := range r.record.Readings {
		counts := map[string]int{}
		for _, q := range r.record.Requests {
			if q.At >= from && q.At < reading.At {
				mark := map[bool]string{false: "!"}[q.OK]
				counts[fmt.Sprintf("%d:%d>%d>%d%s", q.Service, q.Client.Region, q.Location, q.Backend, mark)]++
			}
		}
		text += fmt.Sprintf("%6v %v", reading.At, counts)
		for _, s := range reading.Statuses[:min(1, len(reading.Statuses))] {
			for _, p := range s.Problems {
				text += " " + p.Code
			}
		}
		text, from = text+"\n", reading.At
	}
	return text
}
