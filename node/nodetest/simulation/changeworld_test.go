package simulation

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/internal/catalogue"
	"meridian/internal/testing/clocktest"
	"meridian/internal/testing/longtest"
	"meridian/internal/testing/seedtest"
	"meridian/internal/testing/world"
)

const (
	changeSteps = 4

	changeLimit   = 10 * time.Second // until a right change is in force everywhere
	undoLimit     = 5 * time.Second  // until an undo has restored service
	trialFailures = 40               // requests that a wrong change may fail if no probe can see it
)

var goodChanges = flag.Int("changes", 0, "number of changes in TestGoodChangesOnNoisyTraffic, which 0 skips")

// TestChangeWorlds takes a cluster with traffic through a generated sequence of right and wrong changes.
func TestChangeWorlds(t *testing.T) {
	longtest.Mark(t)
	seeds := []uint64{
		2, 3, 14, 30,
		11,  // an outage that was just undone must not be the baseline of a trial
		13,  // a trial must not pass because its region has gone dark
		89,  // a file repairs a policy that answers 401 to everyone
		101, // a file repairs a rate limit that rejects everything, without a trial
		152, // a primary that dies during a trial must not commit the file when it starts again
		164, // a location that was just enabled has more traffic than its history shows
		200, // a rollback that renames a disabled backend is held too
		229, // a file undoes a change that is wrong in one region
		241, // a gateway relays to two others, of which only one has switched
	}
	runChangeWorlds(t, seeds, newChangeWorld, func(r *changeRun) {
		steps := []func(){r.rightChange, r.wrongChange, r.forcedChange, r.renameExcluded}
		if r.world.Gateways {
			steps = append(steps, r.wrongChange, r.losePrimary)
		}
		for _, i := range r.random.Perm(len(steps))[:changeSteps] {
			steps[i]()
		}
	})
}

// TestGoodChangesOnNoisyTraffic checks that random errors and scanners neither hold nor delay a right change.
func TestGoodChangesOnNoisyTraffic(t *testing.T) {
	if *goodChanges == 0 {
		t.Skip("needs -changes")
	}
	noisy := func(seed uint64, _ *rand.Rand) changeWorld {
		w := world.World{Seed: seed, Gateways: true, Method: world.Performance, Regions: 3, Network: world.Hairpin}
		return changeWorld{World: w, service: worldService{useAPI: seed%2 == 1}, noisy: true}
	}
	runChangeWorlds(t, []uint64{1}, noisy, func(r *changeRun) {
		for range *goodChanges {
			r.rightChange()
		}
	})
}

// TestSlowFailuresAreHeld applies a plan whose requests stay open for a second, and then fail.
// Busy gateways have plenty of successes before the first failure.
func TestSlowFailuresAreHeld(t *testing.T) {
	longtest.Mark(t)
	setup := func(seed uint64, _ *rand.Rand) changeWorld {
		w := world.World{Seed: seed, Gateways: true, Method: world.Performance, Regions: 3, Network: world.Flat}
		return changeWorld{World: w, service: worldService{useAPI: true}, busy: seed%3 == 0}
	}
	runChangeWorlds(t, []uint64{1, 2, 3}, setup, func(r *changeRun) {
		wrong := r.plan
		wrong.policy = `<choose><when condition="@(new Random().Next(2) == 0)">
			<retry condition="@(true)" count="1" interval="1"><set-variable name="wait" value="1"/></retry>
			<return-response><set-status code="500" reason="Error"/></return-response>
		</when></choose>`
		const unseen = 2 * 10 // the trial ends with a second's worth of requests that have yet to fail
		r.expectHeld(wrong, (trialFailures+unseen)*r.setup.load())
	})
}

// changeWorld is the setup of a world with changes.
type changeWorld struct {
	world.World
	service worldService
	noisy   bool // applications return some errors, and scanners send bursts of requests
	busy    bool // see load
}

// load returns the factor by which the traffic exceeds changeRate.
func (w changeWorld) load() int {
	if w.busy {
		return 4
	}
	return 1
}

func newChangeWorld(seed uint64, r *rand.Rand) changeWorld {
	w := changeWorld{World: world.New(seed).With()}
	w.service = worldService{useAPI: seed%2 == 1, members: oneOf(r, 1, 1, 2)}
	w.Regions, w.Gateways, w.NoCertificates = oneOf(r, 2, 3, 3), seed%3 > 0, false
	w.Network = oneOf(r, world.Flat, world.Hairpin, world.NoHairpin, world.Peering)
	w.SharedBackends = oneOf(r, false, true)
	return w
}

// changeRun runs the cluster, the applications, the clients and the operator of a changeWorld.
type changeRun struct {
	*worldCluster
	setup   changeWorld
	random  *rand.Rand // for the operator's choices
	clients changeClients
	servers []*http.Server
	plan    changePlan // the latest right plan
	saved   changePlan // the plan in the primary's files

	mu         sync.Mutex
	period     *changePeriod
	excluded   changeExclusion
	violations []string
}

func runChangeWorlds(t *testing.T, seeds []uint64, setup func(uint64, *rand.Rand) changeWorld, steps func(*changeRun)) {
	if *simSeed > 0 || *simSeeds > 0 {
		seeds = worldSeeds()
	}
	buildMeridian(t)
	seedtest.Run(t, seeds, func(t *testing.T, seed uint64) {
		dir := memoryDir(t)
		seedtest.SetGlobal(t, seed)
		clocktest.Bubble(t, func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0x6368616e6765))
			w := setup(seed, random)
			r := &changeRun{worldCluster: newWorldCluster(t, w.World, dir, w.service), setup: w, random: random}
			defer r.stop()
			defer func() { t.Log(r.log.String()) }()
			r.logf("%v, shared backends %t, %+v", w.World, w.SharedBackends, w.service)
			r.plan.document = string(must[[]byte](t)(os.ReadFile(filepath.Join(dir, "service.yaml"))))
			r.saved = r.plan
			r.startApps()
			defer r.stopApps()
			r.addClients()
			for region := range w.Regions {
				r.start(region)
			}
			time.Sleep(worldSettling)
			r.expectPlan("the first plan works", 10*time.Second)
			steps(r)
			r.pass(worldRequestTimeout)
		})
	})
}

// rightChange applies a plan that works.
func (r *changeRun) rightChange() {
	r.allowFailures("a right change fails no request, and never switches back", 0)
	if r.plan = r.rightPlan(); r.world.Gateways {
		r.locked(func() {
			r.period.next, r.period.switched = fmt.Sprint(r.plan.revision, "/", r.plan.deployment), map[string]time.Time{}
		})
	}
	r.complete(r.submit(r.plan), changeLimit)
	r.expectPlan("a right change is in force everywhere", 2*time.Second)
}

// wrongChange submits a plan that must be held, and then discards it.
func (r *changeRun) wrongChange() {
	r.expectHeld(r.wrongPlan())
	r.pass(oneOf(r.random, time.Second, 20*time.Second)) // a held file may be tried again
	r.restoreFile()
	r.expectPlan("a held change leaves no trace", 3*time.Second)
}

func (r *changeRun) expectHeld(wrong changePlan, failures int) {
	r.allowFailures("a wrong change is contained", failures)
	before := r.planState().Version.Text
	err := r.await(r.submit(wrong))
	if state := r.planState(); state.Held == nil || state.Version.Text != before {
		r.fail("a wrong change is not held: the plan is %s, and the result is %v", state.Version.Text, err)
	}
}

// forcedChange bypasses the checks that hold a wrong plan, and later undoes or repairs it.
func (r *changeRun) forcedChange() {
	before := r.planState().Version.Text
	wrong, failures := r.wrongPlan()
	r.expectHeld(wrong, failures)
	bypass := slices.Concat(r.planState().Held.Rules, []string{catalogue.CheckTrial})
	r.allowFailures("the checks are bypassed", anyFailures)
	r.complete(r.apply(wrong, bypass...), changeLimit)
	r.pass(oneOf(r.random, 0, 5*time.Second, 30*time.Second))
	confirmed, confirmation := r.plan, []string(nil)
	if strings.Contains(wrong.policy, "ip-filter") || strings.Contains(wrong.policy, "401") { // removing it lets clients in
		confirmed.opens, confirmation = r.planState().Version.Text, []string{catalogue.CheckProtection}
	}
	limit := undoLimit
	if wrong.partial { // a file gets all checks and a trial, to protect the traffic that works
		confirmed.removes, limit = wrong.policy != "" && r.plan.policy == "" && r.plan.revision == 0, changeLimit
	}
	switch r.random.IntN(5) {
	case 0:
		confirmed.removes = false
		r.plan = confirmed
		r.plan = r.rightPlan()
		r.complete(r.submit(r.plan), changeLimit)
	case 1, 2:
		r.logf("undo with the previous file")
		r.plan = confirmed
		r.complete(r.submit(r.plan), limit)
	default:
		r.complete(r.rollBack(before, confirmation...), undoLimit)
		if r.setup.service.useAPI && r.plan.policy == "" && r.plan.revision == 0 {
			// The rollback has removed the policy file, so editing that would be a conflict.
			r.complete(r.submit(r.plan), time.Second)
		}
	}
	r.expectPlan("an undo or a repair restores service", 10*time.Second)
	r.restoreFile()
}

// renameExcluded disables an object, and changes its name with a new plan or a rollback. The plan may be held.
func (r *changeRun) renameExcluded() {
	r.allowFailures("disabling and renaming fail no request", 0)
	before := r.planState().Version.Text
	rename := r.newRename(r.busyRegion())
	disable, changeName := rename.disable, func() changeCommand { return r.submit(rename.plan) }
	if rename.newObject != "" && r.random.IntN(3) == 0 {
		r.complete(r.submit(rename.plan), changeLimit)
		disable.Object, changeName = rename.newObject, func() changeCommand { return r.rollBack(before) }
	}
	r.complete(r.override(disable), time.Second)
	r.locked(func() { r.excluded = rename.exclusion })
	r.pass(3 * time.Second)
	if err := r.await(changeName()); err != nil && !strings.Contains(err.Error(), "plan held") {
		r.fail("the rename is invalid: %v", err)
	}
	r.pass(changeLimit)
	if disable.Object == rename.disable.Object {
		r.logf("undo with the previous file")
		r.complete(r.submit(r.plan), undoLimit)
		r.rightChange() // a new address must not end the exclusion either
	}
	r.allowFailures("enabling fails no request", 0)
	r.locked(func() { r.excluded = changeExclusion{} })
	r.complete(r.override(api.Switch{Object: disable.Object, Property: disable.Property, Reset: true}), time.Second)
	r.complete(r.submit(r.plan), changeLimit)
	r.expectPlan("the plan from before the rename works", 5*time.Second)
}

// losePrimary kills or disconnects the primary while gateways try a plan, and later brings it back.
func (r *changeRun) losePrimary() {
	next, failures, right := r.plan, 0, r.random.IntN(3) == 0
	next.revision++
	if !right {
		next.policy, failures = r.wrongPolicy(), trialFailures
	}
	r.allowFailures("a trial without its primary is contained", failures)
	r.locked(func() { r.period.primaryLost = true })
	before := r.planState().Version.Text
	r.submit(next)
	r.passUntil("the trial begins", func() bool { return r.planState().Trial != "" })
	r.pass(time.Duration(r.random.IntN(3000)) * time.Millisecond)
	fault := world.Fault{Kind: oneOf(r.random, world.NodeKilled, world.Dark)}
	r.logf("the primary is lost: %s", fault.Kind)
	if r.net.setFaults(r.world.With(fault)); fault.Kind == world.NodeKilled {
		r.kill(0)
	}
	r.pass(changeLimit)
	r.expectPlan("the end of the lease restores the plan", 5*time.Second)

	r.allowFailures("the return of the primary is harmless", failures) // it may try its file again
	if r.net.setFaults(r.world); fault.Kind == world.NodeKilled {
		r.start(0)
	}
	r.pass(worldSettling)
	if right {
		r.plan = next
		if r.planState().Version.Text == before {
			r.complete(r.apply(next), changeLimit)
		}
	}
	r.expectPlan("only a right change outlasts the loss of the primary", 5*time.Second)
	r.restoreFile()
}

func (r *changeRun) locked(f func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	f()
}

func (r *changeRun) fail(format string, args ...any) {
	r.logf("failed")
	if *simLogs {
		for _, s := range r.statuses() {
			r.logf("status in region %d: %+v", s.Region, s.Problems)
		}
	}
	r.t.Fatalf("%s\nTo reproduce it, run: "+goTest+" -run %s -seed %d -changes %d -count 3 -logs",
		fmt.Sprintf(format, args...), r.t.Name(), r.world.Seed, *goodChanges)
}
