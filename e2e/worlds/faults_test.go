//go:build linux

package worlds

import (
	"slices"
	"testing"

	"meridian/admin/api"
	"meridian/admin/client"
	"meridian/internal/testing/hosttest"
	"meridian/internal/testing/world"
)

// inject starts a fault, and returns its repair.
func (c *cluster) inject(t *testing.T, fault world.Fault) (repair func()) {
	const anyPacket, transport = "", "meta l4proto { tcp, udp } "
	r := c.regions[fault.Region]
	switch fault.Kind {
	case world.Dark:
		return both(c.dropPublic(t, r, anyPacket), c.dropPrivate(t, r, anyPacket))
	case world.PublicLost:
		return c.dropPublic(t, r, anyPacket)
	case world.PrivateLost:
		return c.dropPrivate(t, r, anyPacket)
	case world.IPv4Lost:
		return c.dropPublic(t, r, "meta nfproto ipv4")
	case world.IPv6Lost:
		return c.dropPublic(t, r, "meta nfproto ipv6")
	case world.GossipPorts:
		ports := []string{transport + "th dport { 7946, 7947 }", transport + "th sport { 7946, 7947 }"}
		return both(c.dropPublic(t, r, ports...), c.dropPrivate(t, r, ports...))
	case world.ServicePort:
		return dropArrivals(t, r.edge, r.uplink, "tcp dport { 80, 443, "+applicationPort+" }")
	case world.DNSPort:
		return dropArrivals(t, r.edge, r.uplink, transport+"th dport 53")
	case world.NodeKilled:
		r.node.Kill()
		r.node = nil
		return func() { c.startNode(t, r) }
	case world.AppDown:
		r.application.Close()
		return func() { r.startApplication(t) }
	case world.Flapping:
		return func() {} // flap has run, and the hold-down ends with time
	}
	t.Fatalf("unknown kind of fault %q", fault.Kind)
	return nil
}

func both(first, second func()) func() { return func() { first(); second() } }

// dropArrivals discards the matching packets that arrive in a namespace over one link.
func dropArrivals(t *testing.T, n hosttest.Namespace, link string, matches ...string) (repair func()) {
	var rules []string
	for _, match := range matches {
		rules = append(rules, "iifname "+link+" "+match)
	}
	return n.Drop(t, rules...)
}

// dropPublic discards the matching packets between a region and the Internet.
func (c *cluster) dropPublic(t *testing.T, r *region, matches ...string) (repair func()) {
	return both(dropArrivals(t, r.edge, r.uplink, matches...), dropArrivals(t, c.internet, r.uplink, matches...))
}

// dropPrivate discards the matching packets on a region's private peering, if it has one.
func (c *cluster) dropPrivate(t *testing.T, r *region, matches ...string) (repair func()) {
	if c.Network != world.Peering {
		return func() {}
	}
	return both(dropArrivals(t, r.edge, r.peerLink, matches...), dropArrivals(t, c.peering, r.peerLink, matches...))
}

// flap makes a region go dark and return until the other nodes hold it down.
func (c *cluster) flap(t *testing.T, index int) {
	dark := world.Fault{Kind: world.Dark, Region: index}
	id, witness := c.regions[index].id(), c.regions[(index+1)%c.Regions]
	state := func() string { return stateOf(witness.status(t), id) }
	holds := func(r *region) bool {
		health, _ := r.admin(t).Health(t.Context(), client.HealthFilter{Location: id})
		return slices.ContainsFunc(health.Targets, func(h api.TargetHealth) bool { return h.HeldUntil != nil })
	}
	isHeld := func() bool {
		others := slices.Delete(slices.Clone(c.regions), index, index+1)
		return holds(witness) || state() == "down" && slices.ContainsFunc(others, holds)
	}
	anyVotes := func(verdict string) bool {
		health, _ := witness.admin(t).Health(t.Context(), client.HealthFilter{Location: id})
		matches := func(v api.Vote) bool { return v.Location != id && v.Verdict == verdict }
		hasVote := func(h api.TargetHealth) bool { return slices.ContainsFunc(h.Votes, matches) }
		return slices.ContainsFunc(health.Targets, hasVote)
	}
	normal := state()
	// Each node counts the outages that its own probes see, so all must see the region go and return.
	outage := func() {
		poll(detectionTime, func() bool { return normal == "down" || !anyVotes("down") })
		repair := c.inject(t, dark)
		poll(detectionTime, func() bool { return state() == "down" && normal != "down" && !anyVotes("up") })
		repair()
		poll(recoveryTime, func() bool { return (state() == normal || isHeld()) && c.isConnected(t) })
		t.Logf("region %d has returned from an outage, and is %s", index, state())
	}
	outage()
	outage()
	if isHeld() || !c.With(dark).Observable(index, c.NodeFamily()) {
		return
	}
	outage() // with two locations and no query during an outage, a node takes it for a loss of its own network
	if !isHeld() {
		t.Errorf("region %d is %s and not held down after three outages", index, state())
	}
}
