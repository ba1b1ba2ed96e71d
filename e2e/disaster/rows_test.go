//go:build linux

package disaster

import (
	"testing"
	"time"
)

// row is one disaster, followed by recovery. Every row also requires that:
//
//   - status on every reachable node names the fault's cause, and is healthy afterwards;
//   - unaffected name servers never move the clients of unaffected regions;
//   - no request fails during recovery, and clients are back within two minutes;
//   - no node exits or recovers from a panic.
type row struct {
	setup   setup
	name    string
	fault   fault
	regions []int // the affected regions; region 0 has the primary
	then    []int // regions that follow once the clients have moved
	drill   bool  // first run an outage drill, which must predict the detection time
	want    expectation
}

func (r row) title() string { return r.setup.name + "/" + r.name }

// rows returns the suite. The longest rows come first, because rows start in this order.
func rows() []row {
	const limit = 10 * time.Second
	var (
		readme = setup{name: "readme"}
		dns2   = setup{name: "dns-2", nodes: []int{1, 1}, dnsOnly: true}
		dns3   = setup{name: "dns-3", nodes: []int{1, 1, 1}, dnsOnly: true}
		three  = setup{name: "gateways-3", nodes: []int{1, 1, 1}, noRoute: true, roundTrip: 80 * time.Millisecond}
		five   = setup{name: "gateways-5", nodes: []int{1, 1, 1, 1, 1}}
		pairs  = setup{name: "pairs-2", nodes: []int{2, 2}, noRoute: true}

		services    = setup{name: "services-2", services: true}
		dnsServices = setup{name: "dns-services-3", nodes: []int{1, 1, 1}, dnsOnly: true, services: true}
	)
	lossTime, gatewayLimit := 10*time.Minute, 6*time.Second
	if testing.Short() { // the machine may be busy
		lossTime, gatewayLimit = time.Minute, 8*time.Second
	}
	return []row{
		{setup: readme, name: "packet-loss", fault: packetLoss(20, lossTime), regions: []int{1}, want: staysInDNS},
		{setup: three, name: "packet-loss", fault: packetLoss(20, lossTime), regions: []int{1}, want: staysInDNS},

		{setup: readme, name: "primary-dark", fault: dark(), regions: []int{0}, drill: true, want: failsOver(gatewayLimit)},
		{setup: readme, name: "secondary-dark", fault: dark(), regions: []int{1}, want: failsOver(gatewayLimit)},
		{setup: dns2, name: "primary-dark", fault: dark(), regions: []int{0}, drill: true, want: failsOver(limit)},
		{setup: dns3, name: "secondary-dark", fault: dark(), regions: []int{2}, drill: true, want: failsOver(limit)},
		{setup: three, name: "primary-dark", fault: dark(), regions: []int{0}, drill: true, want: failsOver(gatewayLimit)},
		{setup: five, name: "secondary-dark", fault: dark(), regions: []int{3}, drill: true, want: failsOver(gatewayLimit)},
		{setup: pairs, name: "primary-power-cut", fault: powerCut(), regions: []int{0}, drill: true, want: failsOver(gatewayLimit)},

		{setup: three, name: "two-dark-in-turn", fault: dark(), regions: []int{1}, then: []int{0}, want: failsOver(gatewayLimit)},
		{setup: three, name: "two-dark-together", fault: dark(), regions: []int{0, 1}, want: failsOver(gatewayLimit)},
		{setup: dns3, name: "two-dark-together", fault: dark(), regions: []int{1, 2}, want: failsOver(limit)},
		{setup: five, name: "three-dark-together", fault: dark(), regions: []int{0, 1, 2}, want: failsOver(gatewayLimit)},

		{setup: readme, name: "partition", fault: partition(), regions: []int{1}, want: noFailures},
		{setup: three, name: "partition", fault: partition(), regions: []int{0}, want: noFailures},
		{setup: five, name: "partition", fault: partition(), regions: []int{0, 1}, want: noFailures},

		{setup: readme, name: "node-paused-3s", fault: pause(3 * time.Second), regions: []int{0}, want: both(staysInDNS, noFailures)},
		{setup: readme, name: "node-frozen", fault: freeze(), regions: []int{1}, want: failsOver(gatewayLimit)},
		{setup: pairs, name: "node-frozen", fault: freeze(), regions: []int{0}, want: failsOver(gatewayLimit)},

		{setup: readme, name: "application-killed", fault: applicationKilled(), regions: []int{0}, want: failuresEnd(limit)},
		{setup: readme, name: "application-hung", fault: applicationHung(), regions: []int{1}, want: failuresEnd(limit)},
		{setup: three, name: "application-dark", fault: applicationDark(), regions: []int{1}, want: failuresEnd(limit)},
		{setup: pairs, name: "application-killed", fault: applicationKilled(), regions: []int{1}, want: failuresEnd(limit)},
		// Without gateways, only the next scheduled probe notices, up to 10 s later.
		{setup: dns2, name: "application-killed", fault: applicationKilled(), regions: []int{1}, want: failsOver(15 * time.Second)},

		// Gateways relay immediately, but withdraw a service only when its pool has been unhealthy for 10 s.
		{setup: services, name: "two-services-killed", fault: twoServicesKilled(), regions: []int{0}, want: both(failuresEnd(limit), failsOver(40*time.Second))},
		{setup: dnsServices, name: "two-services-killed", fault: twoServicesKilled(), regions: []int{0}, want: failsOver(15 * time.Second)},
		{setup: services, name: "secondary-dark", fault: dark(), regions: []int{1}, want: failsOver(gatewayLimit)},
		{setup: dnsServices, name: "primary-dark", fault: dark(), regions: []int{0}, want: failsOver(limit)},

		{setup: readme, name: "region-disabled", fault: disabled(), regions: []int{1}, want: both(failsOver(limit), noFailures)},

		{setup: three, name: "primary-wiped", fault: wiped(), regions: []int{0}, want: failuresEnd(limit)},
		{setup: readme, name: "all-restored", fault: restored(), regions: []int{0, 1}, want: failuresEnd(limit)},
		{setup: readme, name: "secondary-promoted", fault: promoted(), regions: []int{0}, want: failsOver(limit)},
	}
}

// expectation checks the effect of a fault.
type expectation func(*testing.T, effect)

// failsOver expects the affected servers to leave DNS within the limit, and their
// clients to be served within one TTL after that.
func failsOver(limit time.Duration) expectation {
	return func(t *testing.T, e effect) {
		if e.outOfDNS > limit {
			t.Errorf("time until out of DNS: got %s, want at most %v", seconds(e.outOfDNS), limit)
		}
		// Unbound counts whole seconds, so it keeps an answer up to a second longer.
		failuresEnd(min(e.outOfDNS, limit)+e.ttl+time.Second)(t, e)
	}
}

func failuresEnd(limit time.Duration) expectation {
	return func(t *testing.T, e effect) {
		if late := e.failed.since(e.start.Add(limit)); len(late) > 0 {
			t.Errorf("requests failed more than %s after the fault: %s", seconds(limit), late.describe(e.start))
		}
	}
}

func noFailures(t *testing.T, e effect) {
	if len(e.failed) > 0 {
		t.Errorf("requests failed: %s", e.failed.describe(e.start))
	}
}

func staysInDNS(t *testing.T, e effect) {
	if len(e.moved) > 0 {
		t.Errorf("DNS answers moved clients to another region: %s", e.moved.describe(e.start))
	}
}

func both(a, b expectation) expectation {
	return func(t *testing.T, e effect) { a(t, e); b(t, e) }
}
