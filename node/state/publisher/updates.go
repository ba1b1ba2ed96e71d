package publisher

import (
	"net/netip"
	"time"

	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/dnsserver"
	"meridian/healthprobe"
	"meridian/internal/network/dnswire"
	"meridian/internal/network/resolver"
	"meridian/node/state/snapshot"
	"meridian/routing"
	"meridian/routing/steering"
)

// The methods in this file are safe for concurrent use. They queue an update for the
// publisher's goroutine and return, unless their comment says that they wait. Updates
// are applied in order, and are dropped after Stop.

// Hooks connect a Publisher to the rest of the node. They run on the publisher's
// goroutine, so they must not wait for the Publisher. Any of them may be nil.
type Hooks struct {
	Overrides func() []intent.Held            // returns all overrides
	Texts     func() []dnsserver.Text         // returns the temporary TXT records
	Prepare   func(*intent.Outcome)           // called just before the answers change
	Swap      func(*dnsserver.View)           // makes the DNS server answer from a new view
	Published func(prev, next *snapshot.Live) // called after each publish; prev is nil the first time
	SendRow   func(healthprobe.Row)           // sends this node's probe results to the other nodes

	ZoneKeys func(*configs.Service) map[dnswire.Name]*dnsserver.ZoneKeys // returns the DNSSEC keys for a plan
}

// withDefaults replaces nil hooks with functions that do nothing.
func (h Hooks) withDefaults() Hooks {
	if h.Overrides == nil {
		h.Overrides = func() []intent.Held { return nil }
	}
	if h.Texts == nil {
		h.Texts = func() []dnsserver.Text { return nil }
	}
	if h.ZoneKeys == nil {
		h.ZoneKeys = func(*configs.Service) map[dnswire.Name]*dnsserver.ZoneKeys { return nil }
	}
	if h.Prepare == nil {
		h.Prepare = func(*intent.Outcome) {}
	}
	if h.Swap == nil {
		h.Swap = func(*dnsserver.View) {}
	}
	if h.Published == nil {
		h.Published = func(_, _ *snapshot.Live) {}
	}
	if h.SendRow == nil {
		h.SendRow = func(healthprobe.Row) {}
	}
	return h
}

// Start starts the publisher's goroutine.
func (p *Publisher) Start(h Hooks) {
	p.hooks = h.withDefaults()
	go p.run()
}

// Stop stops the goroutine that Start started, and waits for it.
func (p *Publisher) Stop() {
	close(p.quit)
	<-p.done
}

// Apply makes g the active plan and waits until it is published. It returns false if
// a newer plan is already active. durable and rejected become the fields of Live. If
// localRow is not nil, its probe results are counted before the first answers are built.
func (p *Publisher) Apply(g *snapshot.Generation, durable bool, rejected string, localRow func() healthprobe.Row) (applied bool) {
	p.wait(func(p *Publisher) {
		if localRow != nil {
			p.receiveLocal(time.Now(), localRow()) // adopt counts it
		}
		applied = p.adopt(g, durable, rejected)
	})
	return applied
}

// Republish publishes again after the overrides, the temporary TXT records or the DNSSEC
// keys have changed. Call Flush to wait for the result.
func (p *Publisher) Republish() { p.enqueue(func(p *Publisher) { p.dirty = true }) }

// SetRejected sets Live.Rejected and waits until readers see it.
func (p *Publisher) SetRejected(reason string) {
	p.wait(func(p *Publisher) { p.annotate(p.source(), reason, p.durable) })
}

// MarkDurable sets Live.Durable and waits until readers see it.
func (p *Publisher) MarkDurable() {
	p.wait(func(p *Publisher) { p.annotate(p.source(), p.rejected, true) })
}

// Confirm records that the active plan was loaded again, unchanged, from source. It
// clears Live.Rejected and waits until readers see the result.
func (p *Publisher) Confirm(source string, durable bool) {
	p.wait(func(p *Publisher) { p.annotate(source, "", durable) })
}

// source returns the source of the latest plan, or "" if there is none.
func (p *Publisher) source() string {
	if p.plan == nil {
		return ""
	}
	return p.plan.Source
}

// ObserveLocal counts this node's probe results and sends them to the other nodes.
// Once they are counted, it calls then on the publisher's goroutine. then must not
// retain the quorum.
//
// Of the rows that are waiting, only the newest is counted. Counting takes time for each target, so
// a busy node with a large plan would otherwise fall behind, and delay overrides and failovers.
func (p *Publisher) ObserveLocal(row healthprobe.Row, then func(*healthprobe.Quorum)) {
	for next := (&localRow{row, then}); next != nil; {
		replaced := p.waitingRow.Swap(next)
		if replaced != nil && replaced.N <= next.N {
			replaced = nil
		}
		next = replaced // a newer row from another goroutine is put back
	}
	p.enqueue(func(p *Publisher) {
		if newest := p.waitingRow.Swap(nil); newest != nil {
			p.observeLocal(time.Now(), newest.Row)
			newest.then(&p.quorum)
		}
	})
}

// localRow holds the arguments of ObserveLocal.
type localRow struct {
	healthprobe.Row
	then func(*healthprobe.Quorum)
}

// ObservePeers counts the probe results of other nodes, and discards those of the
// observers in gone.
func (p *Publisher) ObservePeers(rows []ObserverRow, gone []string) {
	p.enqueue(func(p *Publisher) { p.observePeers(rows, gone) })
}

// RestoreFrozen restores the health statuses that were frozen when the node last
// stopped. If the freeze has ended since, the first publish releases them.
func (p *Publisher) RestoreFrozen(statuses map[healthprobe.TargetID]healthprobe.Decision) {
	p.enqueue(func(p *Publisher) { p.statuses, p.frozen = statuses, true })
}

// UpdateVoters sets the locations that vote on health, and the names of the nodes that
// are leaving.
func (p *Publisher) UpdateVoters(voters []routing.LocationName, leaving map[string]bool) {
	p.enqueue(func(p *Publisher) { p.setVoters(voters, leaving) })
}

// SetIsolated sets whether this node has lost contact with most locations. The answers
// of an isolated node are marked as stale.
func (p *Publisher) SetIsolated(isolated bool) {
	p.enqueue(func(p *Publisher) {
		if p.isolated.Swap(isolated) != isolated {
			p.dirty = true
		}
	})
}

// Isolated returns the value that was last applied by SetIsolated.
func (p *Publisher) Isolated() bool { return p.isolated.Load() }

// UpdateAddresses sets the addresses of a flattened name. An empty result never
// replaces known addresses, because only probes decide whether those still work.
func (p *Publisher) UpdateAddresses(name dnswire.Name, a resolver.Answer) {
	p.enqueue(func(p *Publisher) { p.setAddresses(name, a) })
}

// RestoreAddresses restores the addresses that the previous run saved, marked as
// stale. It must be called before the first Apply.
func (p *Publisher) RestoreAddresses(saved map[dnswire.Name][]netip.Addr) {
	p.enqueue(func(p *Publisher) {
		for name, addrs := range saved {
			p.addresses[name] = resolver.Answer{Addrs: addrs, Stale: true}
		}
	})
}

// UpdateCrashed sets the names of the nodes behind load balancers that have crashed.
func (p *Publisher) UpdateCrashed(crashed map[string]bool) {
	p.enqueue(func(p *Publisher) { p.crashed, p.changes.Nodes, p.dirty = crashed, true, true })
}

// UpdateShares sets the DNS shares of automatic steering.
func (p *Publisher) UpdateShares(shares steering.Shares) {
	p.enqueue(func(p *Publisher) { p.shares, p.dirty = shares, true })
}

// UpdateApplications sets the state of the applications behind the gateways.
func (p *Publisher) UpdateApplications(apps snapshot.Applications) {
	p.enqueue(func(p *Publisher) { p.apps, p.dirty = apps, true })
}

// UpdateActive sets the active locations, and waits until they are published.
func (p *Publisher) UpdateActive(active snapshot.ActiveLocations) {
	p.wait(func(p *Publisher) { p.active, p.dirty = active, true })
}

// Decisions returns the latest decisions of the quorum, which must not be modified. Unlike in
// Live.Statuses, the numbers of votes are current.
func (p *Publisher) Decisions() map[healthprobe.TargetID]healthprobe.Decision {
	if latest := p.decisions.Load(); latest != nil {
		return *latest
	}
	return nil
}

// Evidence waits for a copy of the quorum and the voting locations. The quorum is nil after Stop.
func (p *Publisher) Evidence() (*healthprobe.Quorum, []routing.LocationName) {
	type evidence struct {
		quorum *healthprobe.Quorum
		voters []routing.LocationName
	}
	result := make(chan evidence, 1)
	p.enqueue(func(p *Publisher) { result <- evidence{p.quorum.Clone(), p.voters} })
	select {
	case e := <-result:
		return e.quorum, e.voters
	case <-p.quit:
		return nil, nil
	}
}
