package rtt

import (
	"net/netip"
	"testing"
)

func TestSparseNetworksInherit(t *testing.T) {
	s := newTestService(t)
	faster := pathTimes{"near": 60, "second": 30}
	s.measure(testNetwork(1, 1), 2, faster)
	s.measure(testNetwork(1, 2), 2, faster)
	s.step(interval)
	s.wantFirst(testNetwork(1, 9), "near")

	s.measure(testNetwork(1, 3), 2, faster)
	s.measure(testNetwork(2, 1), 2, faster)
	s.step(interval)
	s.wantFirst(testNetwork(1, 1), "second")
	s.wantFirst(testNetwork(1, 9), "second")
	s.wantFirst(testNetwork(9, 9), "near") // four networks, but only two blocks
	if got := s.table.Route(testNetwork(1, 9), Area{Code: "FR"}); got != (Route{}) {
		t.Errorf("got %v for the part of the block in another area, want no route", got)
	}

	s.measure(testNetwork(3, 1), 2, faster)
	s.step(interval)
	s.wantFirst(testNetwork(9, 9), "second")
}

func TestNetworkKeepsItsChoiceAgainstItsGroup(t *testing.T) {
	s := newTestService(t)
	s.measure(testNetwork(1, 0), 10, pathTimes{"near": 20, "second": 70})
	s.measure(testNetwork(1, 1), 10, pathTimes{"near": 20, "second": 19})
	for i := range 6 {
		s.measure(testNetwork(1, 2+i), 1, pathTimes{"near": 60, "second": 30})
	}
	for range 3 {
		s.step(interval)
		s.wantFirst(testNetwork(1, 0), "near")
		s.wantFirst(testNetwork(1, 1), "near")
		s.wantFirst(testNetwork(1, 2), "second")
	}
}

func TestGroupsCompareWithinMembers(t *testing.T) {
	s := newTestService(t)
	for i := range 10 {
		s.measure(testNetwork(1, i), 10, pathTimes{"near": 80}) // mobile
	}
	for i := range 4 {
		s.measure(testNetwork(1, 10+i), 10, pathTimes{"near": 10, "second": 25}) // fibre
	}
	s.step(interval)
	s.wantFirst(testNetwork(1, 0), "near")
	if block := s.table.Lookup(testNetwork(1, 99), testArea())[0]; block.Kind != KindBlock || block.Times[1].Ms != 95 || block.Times[1].Networks != 4 {
		t.Errorf("got %+v, want a block with 95 ms from 4 networks", block)
	}
}

func TestFloodChangesOnlyItsOwnNetwork(t *testing.T) {
	s := newTestService(t)
	s.MaxShift = 0.1
	flooder, resolver := testNetwork(0, 200), testNetwork(200, 1)
	for i := range 100 {
		s.measure(testNetwork(i%5, i), 10, pathTimes{"near": 20, "second": 30, "third": 40})
		s.useResolver(testNetwork(i%5, i), resolver)
	}
	s.step(interval)
	s.measure(flooder, 500_000, pathTimes{"near": 900, "third": 1})
	s.useResolver(flooder, resolver)
	s.step(interval)
	s.wantFirst(flooder, "third")
	for _, n := range []netip.Prefix{testNetwork(0, 0), testNetwork(0, 201), testNetwork(9, 9), resolver} {
		s.wantFirst(n, "near")
	}

	// The flood has neither used up the limit on moves nor raised it.
	for i := range 20 {
		s.measure(testNetwork(i%5, i), 16, pathTimes{"second": 5})
	}
	s.step(interval)
	moved := 0
	for i := range 20 {
		if s.first(testNetwork(i%5, i)) == "second" {
			moved++
		}
	}
	if moved < 3 || moved > 10 {
		t.Errorf("got %d moves beside the flood, want between 3 and 10", moved)
	}
}

func TestResolverFollowsItsClients(t *testing.T) {
	s, resolver := newTestService(t), testNetwork(200, 1)
	for i := range minMembers {
		s.wantFirst(resolver, "near")
		s.useResolver(testNetwork(i/2, i), resolver)
		s.measure(testNetwork(i/2, i), 10, pathTimes{"near": 160, "far": 20})
		s.step(interval)
	}
	s.wantFirst(resolver, "far")

	// A new estimator still knows the clients.
	s.restart()
	for i := range minMembers {
		s.measure(testNetwork(i/2, i), 16, pathTimes{"second": 5})
	}
	s.step(interval)
	s.wantFirst(resolver, "second")
}

func TestOneIPv6BlockCannotOutvoteAResolversClients(t *testing.T) {
	s, resolver := newTestService(t), testNetwork(200, 1)
	for i := range 200 {
		n, times := Network(netip.AddrFrom16([16]byte{0x2a, 0, 0, 1, 0, byte(i)})), pathTimes{"near": 200, "far": 1}
		if i < 5 {
			n, times = testNetwork(i, 1), pathTimes{"near": 20, "far": 200}
		}
		s.useResolver(n, resolver)
		s.measure(n, 10, times)
	}
	s.step(interval)
	s.wantFirst(resolver, "near")
}
