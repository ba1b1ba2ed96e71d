package gateway

import (
	"context"
	"net/http"
	"net/netip"
	"sync/atomic"
	"time"

	"meridian/internal/backoff"
)

// When BGP moves an address to another gateway, all connections to it are reset. This file keeps
// their number low where a move can be foreseen.

// Routed describes the addresses that BGP can move between gateways. The zero value has none.
type Routed struct {
	// Backups holds the addresses of other gateways on which this one listens.
	Backups map[netip.Addr]*Backup
	// IsDirect reports whether a host is the direct name of another location. It is required with Backups.
	IsDirect func(host string) bool
	// Covered reports whether another gateway can take over this one's address. It may be nil.
	Covered func() bool
	// Withdraw returns when that address has had time to move. It is required with Covered.
	Withdraw func(context.Context)
}

// Backup is the address of another gateway, whose clients arrive here while its route is withdrawn.
type Backup struct {
	// Returning is set while the route may move back at any moment.
	Returning atomic.Bool
	arrived   atomic.Pointer[time.Time]
}

const (
	// backupConnAge is the age from which a connection to a Backup is closed with its next response.
	// The client then looks up the name again, and has left by the time that the route moves back.
	backupConnAge = 5 * time.Second

	// A stopping gateway closes connections with their responses for handOverTime, and then waits for
	// a moment without requests.
	handOverTime = 2 * time.Second
)

// NoteArrival records that another machine has connected to the address.
func (b *Backup) NoteArrival(at time.Time) { b.arrived.Store(&at) }

// LastArrival returns the time of the last arrival, or the zero time.
func (b *Backup) LastArrival() time.Time {
	if at := b.arrived.Load(); at != nil {
		return *at
	}
	return time.Time{}
}

// findBackup notes whether a new connection is for the address of another gateway.
func (c *conn) findBackup(backups map[netip.Addr]*Backup) {
	if len(backups) == 0 {
		return
	}
	local := addrOf(c.LocalAddr()).Addr()
	if c.backup = backups[local]; c.backup != nil && c.client.Addr() != local {
		c.backup.NoteArrival(c.opened)
	}
}

// routeMayMove reports whether c should be closed before its address moves. It returns true at most
// once per connection.
func (g *Gateway) routeMayMove(c *conn) bool {
	due := c.backup != nil && (c.backup.Returning.Load() || time.Since(c.opened) >= backupConnAge)
	return (due || g.handingOver.Load()) && !c.askedToClose.Swap(true)
}

// refuseImpersonation handles the requests to a Backup that are meant for its own gateway in
// particular. A success would suggest that that gateway works.
func (x *exchange) refuseImpersonation() bool {
	switch {
	case x.conn.backup == nil:
		return false
	case x.probe || x.isStatusPath():
		x.outcome = OutcomeStatus
		x.w.Header().Set("Cache-Control", "no-store")
		x.w.Header().Set(headerBackup, x.g.opts.Location)
		x.w.sendText(http.StatusServiceUnavailable, "backup\n")
		return true
	}
	return x.g.opts.Routed.IsDirect(x.arrival.Host) && x.refuse(ReasonMisdirected)
}

// handOver moves the address of a stopping gateway to its backup before the listeners close, so that
// late clients are not refused. While long requests are running, the address stays, and so do the
// listeners for as long as clients arrive.
func (g *Gateway) handOver(ctx context.Context) {
	if covered := g.opts.Routed.Covered; covered == nil || !covered() {
		return
	}
	g.handingOver.Store(true)
	for wait := handOverTime; backoff.Sleep(ctx.Done(), wait); wait = 10 * time.Millisecond {
		if g.inFlight.Load() <= g.stats.tunnels.Load() {
			g.opts.Routed.Withdraw(ctx)
			return
		}
		if time.Since(*g.availability.lastClient.Load()) >= lateQuietTime {
			return
		}
	}
}
