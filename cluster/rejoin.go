package cluster

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"meridian/internal/backoff"
	"meridian/internal/random"
)

// Rejoin settings. After a partition of any length ends, the cluster reconnects within 1.5 times
// maxRejoin, plus the duration of one join.
const (
	firstRejoin      = 500 * time.Millisecond
	maxRejoin        = 12 * time.Second // before adding up to 25% jitter
	maxParallelJoins = 4
	rejoinRound      = 8 // addresses tried per round
	lookupTime       = 5 * time.Second
	maxLookup        = 8 // maximum number of addresses of a host name in one attempt
)

// rejoin keeps trying to join all configured or registered nodes that are not live members.
// Memberlist does not retry them, so a partition longer than gossipToDead would otherwise never
// heal.
func (g *gossip) rejoin(stop <-chan struct{}) {
	wait := firstRejoin
	for {
		_, failures := g.members.counts()
		targets := g.absent(stop)
		random.Shuffle(g.o.Random, targets)
		joined := g.join(targets[:min(len(targets), rejoinRound)])
		g.joinTried.Store(true)
		switch {
		case joined && len(targets) <= 1:
			wait = maxRejoin
		case joined:
			wait = max(wait, time.Second)
		default:
			wait = min(2*wait, maxRejoin)
		}
		for left := wait + g.o.Random.Duration(wait/4+1); left > 0; left -= time.Second {
			if !backoff.Sleep(stop, min(left, time.Second)) {
				return
			}
			// Retry immediately after a member fails, because the cause may be a brief partition.
			// Large clusters skip this, because some node will retry soon anyway.
			if _, now := g.members.counts(); now > failures && len(g.o.Roster()) <= largeCluster {
				wait = firstRejoin
				break
			}
		}
	}
}

// absent returns the addresses that this node should try to join. They belong to configured or
// registered nodes that are not live members. Members that UDP does not reach are included too,
// because joining updates them over TCP.
func (g *gossip) absent(stop <-chan struct{}) (out []string) {
	here, seen := g.present(stop)
	for _, name := range g.expected(here) {
		for _, a := range g.lookUp(name, stop) {
			if !seen[a] {
				seen[a] = true
				out = append(out, a)
			}
		}
	}
	return out
}

// present returns the live members, and the addresses that need no join attempt. These include the
// addresses of any load balancer with a live member behind it, because that member reconnects to
// the other nodes behind the load balancer. Members with broken UDP connectivity are treated as
// absent.
func (g *gossip) present(stop <-chan struct{}) (here map[NodeID]bool, addresses map[string]bool) {
	here, addresses = map[NodeID]bool{g.self: true}, map[string]bool{g.address(): true}
	balancers := map[string]bool{}
	for _, m := range g.members.list() {
		if m.ID == g.self || !m.State.Live() || m.UDP != udpOK && m.UDP != udpUnknown {
			continue
		}
		here[m.ID], balancers[m.LoadBalancer] = true, true
		if direct(g.o.LoadBalancer, m.LoadBalancer) {
			addresses[m.Address] = true
		}
	}
	for name := range balancers {
		for _, a := range g.lookUp(name, stop) {
			addresses[a] = true
		}
	}
	return here, addresses
}

// expected returns the configured addresses, and those of registered nodes that
// are not members.
func (g *gossip) expected(here map[NodeID]bool) []string {
	out := slices.Clone(g.o.Join)
	for _, p := range g.o.Roster() {
		switch {
		case here[p.ID]:
		case !direct(g.o.LoadBalancer, p.LoadBalancer):
			out = append(out, p.LoadBalancer)
		case p.Gossip != "":
			out = append(out, p.Gossip)
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// lookUp resolves host:port without caching.
func (g *gossip) lookUp(hostport string, stop <-chan struct{}) (out []string) {
	if _, err := netip.ParseAddrPort(hostport); err == nil {
		return []string{hostport}
	}
	host, port, err := net.SplitHostPort(hostport)
	if err != nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), lookupTime)
	defer cancel()
	found := make(chan []string, 1)
	go func() {
		all, _ := net.DefaultResolver.LookupHost(ctx, host)
		found <- all
	}()
	select {
	case all := <-found:
		random.Shuffle(g.o.Random, all) // so that retries reach every address
		for _, ip := range all[:min(len(all), maxLookup)] {
			out = append(out, net.JoinHostPort(ip, port))
		}
	case <-stop:
		cancel()
		<-found
	}
	return out
}

// join runs memberlist's join against each address, several at a time, and reports whether any
// attempt succeeded.
func (g *gossip) join(addresses []string) bool {
	var wg sync.WaitGroup
	var joined atomic.Bool
	slots := make(chan struct{}, maxParallelJoins)
	for _, a := range addresses {
		slots <- struct{}{}
		wg.Go(func() {
			defer func() { <-slots }()
			n, err := g.list.Load().Join([]string{a})
			if err != nil {
				g.joinFailed(a, err)
			} else {
				g.metrics.joins.WithLabelValues("ok").Inc()
			}
			if n > 0 {
				joined.Store(true)
			}
		})
	}
	wg.Wait()
	return joined.Load()
}

func (g *gossip) joinFailed(address string, err error) {
	g.metrics.joins.WithLabelValues("failed").Inc()
	if cause := errors.Unwrap(err); cause != nil { // memberlist wraps the error in a multi-line list
		err = cause
	}
	if skipped, ok := g.joinFailures.Allow(1, time.Second); ok {
		g.o.Logger.Info("node join failed", "address", address, "error", err, "lines_skipped", skipped)
	}
}
