package simulation

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"time"

	"meridian/internal/testing/world"
)

// This file holds the model that judges TestPlaybookWorlds. It knows what the test has broken, what the operator
// has done, and what the applications, the webhook and the clients have received.

// clientGap is longer than the time between two requests of a client.
const clientGap = 1500 * time.Millisecond

// firstDataStep is the first pause or call of both playbooks. Until it begins, an abort returns the services.
const firstDataStep = 3

// modelDatabase is the database of mainService in one region. A replica follows whichever primary gets writes.
type modelDatabase struct {
	primary   bool
	stale     bool // another primary has had a write
	busyUntil time.Time
}

// webhookCall is a request to the webhook.
type webhookCall struct {
	Step int
	Back bool

	key, body string
}

func readCall(request *http.Request) (call webhookCall) {
	body, _ := io.ReadAll(request.Body)
	_ = json.Unmarshal(body, &call) // the model rejects step 0
	call.key, call.body = request.Header.Get("Idempotency-Key"), string(body)
	return call
}

// destination returns the region whose database the call promotes.
func (c webhookCall) destination() int {
	if c.Back {
		return fromRegion
	}
	return toRegion
}

type servicePlace struct {
	service string
	region  int
}

type playbookModel struct {
	waysBack  int  // how often the operator has started the way back
	inWebhook bool // the latest call has not ended

	setup playbookWorld

	// Only the test's goroutine changes these fields, and may read them without the lock.
	dark       bool              // fromRegion is lost
	lost       int               // the region with a stopped or isolated node, or world.Nowhere
	repairedAt map[int]time.Time // by region
	approved   map[int]bool      // by step
	flapping   bool              // fromRegion has failed twice

	disturbed   bool            // requests may fail
	mayGiveWay  bool            // a drill may have left a service without another location
	away        map[string]bool // the ordinary services that must stay out of fromRegion
	databases   []modelDatabase
	writer      int  // the region with the latest write
	tookOver    bool // a standby has replaced a lost location without the playbook
	calls       map[int]webhookCall
	lastRequest map[servicePlace]time.Time
	lastFailure time.Time // when the latest failed request was sent

	violations []string
}

func newPlaybookModel(w playbookWorld) *playbookModel {
	m := &playbookModel{
		setup: w, lost: world.Nowhere, databases: make([]modelDatabase, w.candidates()),
		repairedAt: map[int]time.Time{}, approved: map[int]bool{}, away: map[string]bool{},
		calls: map[int]webhookCall{}, lastRequest: map[servicePlace]time.Time{},
	}
	m.databases[fromRegion].primary = true
	return m
}

func (m *playbookModel) violate(format string, args ...any) {
	m.violations = append(m.violations, time.Now().Format("15:04:05.000 ")+fmt.Sprintf(format, args...))
}

func (m *playbookModel) hasDatabase(service string) bool {
	return m.setup.database && service == mainService
}

// lose records that a node of a region has stopped or is isolated.
func (m *playbookModel) lose(region int) {
	m.lost, m.disturbed = region, true
	m.flapping = m.setup.realLoss && region == fromRegion
	lastOther := region == toRegion && m.setup.candidates() == 2
	m.mayGiveWay = !m.setup.realLoss && (lastOther || region == fromRegion && m.setup.isolates())
}

func (i interruption) isolates() bool { return i.fault == nodeIsolated || i.fault == otherIsolated }

// givesWay reports whether ordinary services may be back in fromRegion. That ends with the fault, unless it
// came early enough to abort the drill.
func (m *playbookModel) givesWay() bool {
	return m.mayGiveWay && (!m.calm() || m.setup.step <= firstDataStep)
}

// impaired reports whether a region has a fault, or had one within some time.
func (m *playbookModel) impaired(region int, within time.Duration) bool {
	return m.lost == region || m.dark && region == fromRegion || time.Since(m.repairedAt[region]) < within
}

// recoveryTime returns how long after a repair a location may still be avoided.
func (m *playbookModel) recoveryTime() time.Duration {
	if m.flapping {
		return standbyDetection + 30*time.Second // the first hold-down
	}
	return standbyDetection
}

// calm reports whether all nodes have had the time to notice the last repair.
func (m *playbookModel) calm() bool {
	return indexesWhere(m.setup.Regions, func(region int) bool { return m.impaired(region, m.recoveryTime()) }) == nil
}

// gets reports whether an application has had a request recently.
func (m *playbookModel) gets(service string, region int) bool {
	return time.Since(m.lastRequest[servicePlace{service, region}]) < clientGap
}

// received judges a request to an application, and returns how long it works on it.
func (m *playbookModel) received(service string, region int, logf func(string, ...any)) time.Duration {
	if !m.gets(service, region) && (region == fromRegion || m.hasDatabase(service)) {
		logf("  %s gets requests in region %d", service, region)
	}
	m.lastRequest[servicePlace{service, region}] = time.Now()
	if m.hasDatabase(service) {
		m.write(region)
		return standbyWork
	}
	// A node that was cut off or stopped needs a moment to learn of the move.
	if region == fromRegion && m.away[service] && !m.givesWay() && !m.impaired(region, standbyDetection) {
		m.violate("no return: %s got a request in region %d", service, region)
	}
	return 0
}

func (m *playbookModel) write(region int) {
	db := &m.databases[region]
	// Without primaryCheck, a standby replaces a lost location, and promoting its database is up to the application.
	replaces := !m.setup.primaryCheck && slices.ContainsFunc(m.primaries(), func(other int) bool {
		return m.impaired(other, standbyDetection)
	})
	switch {
	case db.stale:
		m.violate("no stale writes: region %d has missed writes, but got one", region)
	case !db.primary && replaces:
		db.primary, m.tookOver = true, true
	case !db.primary:
		m.violate("no stale writes: region %d is a replica, but got a write", region)
	}
	m.checkIdle(region, "no overlap: region %d got a write while region %d had one")
	for _, other := range m.primaries() {
		m.databases[other].stale = m.databases[other].stale || other != region
	}
	db.busyUntil, m.writer = time.Now().Add(standbyWork), region
}

func (m *playbookModel) primaries() []int {
	return indexesWhere(len(m.databases), func(region int) bool { return m.databases[region].primary })
}

// checkIdle checks that no region has a write, except the given one and one that is dark.
func (m *playbookModel) checkIdle(region int, format string) {
	for other, db := range m.databases {
		if other != region && time.Now().Before(db.busyUntil) && !(m.dark && other == fromRegion) {
			m.violate(format, region, other)
		}
	}
}

func (m *playbookModel) responded(service string, sent time.Time, err error) {
	if err == nil {
		return
	}
	if m.lastFailure = sent; !m.disturbed {
		m.violate("no harm: a request for %s failed before any fault: %v", service, err)
	}
}

// called judges a request to the webhook, and reports whether it is the first for its step.
func (m *playbookModel) called(call webhookCall) (first bool) {
	if earlier, found := m.calls[call.Step]; found {
		if call.Back && m.waysBack > 1 { // each way back has its own keys
			earlier.key = call.key
		}
		if call != earlier {
			m.violate("idempotency: got the call %+v after %+v", call, earlier)
		}
		return false
	}
	for _, other := range m.calls {
		if other.key == call.key {
			m.violate("idempotency: steps %d and %d have the same key", other.Step, call.Step)
		}
	}
	m.calls[call.Step] = call
	steps := m.setup.steps()
	if call.key == "" || call.Step < 1 || call.Step > len(steps) || steps[call.Step-1] != "call" {
		m.violate("idempotency: got the call %+v", call)
		return true
	}
	approval := call.Step
	for steps[approval-1] != "approve" {
		approval--
	}
	if !m.approved[approval] {
		m.violate("order: step %d was called before step %d was approved", call.Step, approval)
	}
	m.checkMoves(call)
	return true
}

// checkMoves checks that the moves before a call are in effect, and that those after it are not.
func (m *playbookModel) checkMoves(call webhookCall) {
	if m.setup.database {
		m.checkIdle(call.destination(), "order: the webhook was called for region %d while region %d had a write")
	}
	if m.givesWay() || m.impaired(fromRegion, standbyDetection) {
		return
	}
	if m.gets(secondService, fromRegion) && (!call.Back || m.away[secondService]) {
		m.violate("order: %s was in region %d when step %d was called", secondService, fromRegion, call.Step)
	}
	if !m.setup.database && !m.gets(mainService, fromRegion) {
		m.violate("order: %s had left region %d when step %d was called", mainService, fromRegion, call.Step)
	}
}

// work promotes a database unless it is the only primary, and reports whether that has succeeded. Like a careful
// script, it refuses a database that has missed writes or is dark.
func (m *playbookModel) work(call webhookCall) bool {
	to := call.destination()
	if m.setup.database && !slices.Equal(m.primaries(), []int{to}) {
		if m.databases[to].stale || m.dark && to == fromRegion {
			return false
		}
		m.checkIdle(to, "order: region %d was promoted while region %d had a write")
		m.promote(to)
	}
	if call.Back {
		clear(m.away)
	}
	return true
}

// promote makes a database the primary, and the others replicas unless they are dark or have missed writes.
func (m *playbookModel) promote(region int) {
	for other := range m.databases {
		db := &m.databases[other]
		db.primary = other == region || db.primary && (db.stale || m.dark && other == fromRegion)
	}
}

// rebuildReplicas is what an operator does with the reachable databases that have missed writes.
func (m *playbookModel) rebuildReplicas() {
	for region := range m.databases {
		if db := &m.databases[region]; db.stale && !(m.dark && region == fromRegion) {
			db.primary, db.stale = false, false
		}
	}
}

// checkPlaces compares what a node says about the services with the latest requests.
func (m *playbookModel) checkPlaces(moved, paused []string, ended bool) {
	for _, service := range []string{mainService, secondService} {
		regions := indexesWhere(len(m.databases), func(region int) bool { return m.gets(service, region) })
		atHome := slices.Contains(regions, fromRegion)
		var agrees bool
		switch {
		case slices.Contains(paused, service):
			agrees = regions == nil
		case slices.Contains(moved, service):
			lastResort := m.mayGiveWay && !m.calm() && !m.hasDatabase(service)
			agrees = (!atHome || lastResort) && (regions != nil || !m.calm())
		default:
			outsideRun := m.hasDatabase(service) && m.tookOver && (ended || m.writer > toRegion)
			agrees = atHome || !m.calm() || outsideRun
		}
		if !agrees {
			m.violate("truth: %s gets requests in the regions %v, but moved is %v and paused is %v",
				service, regions, moved, paused)
		}
	}
}
