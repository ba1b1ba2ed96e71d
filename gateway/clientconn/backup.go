package clientconn

import (
	"net/netip"
	"sync/atomic"
	"time"
)

// backupConnAge is the age from which a connection to a Backup is closed with its next response.
// The client then looks up the name again, and has left by the time that the route moves back.
// Leaving takes about two TTLs, so a route that returns sooner still resets HTTP connections.
const backupConnAge = 5 * time.Second

// Backup is the address of another gateway, whose clients arrive here while its route is withdrawn.
type Backup struct {
	// Returning is set while the route may move back at any moment.
	Returning atomic.Bool
	arrived   atomic.Pointer[time.Time]
}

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
func (c *Conn) findBackup(backups map[netip.Addr]*Backup) {
	if len(backups) == 0 {
		return
	}
	local := addrOf(c.LocalAddr()).Addr()
	if c.Backup = backups[local]; c.Backup != nil && c.Client.Addr() != local {
		c.Backup.NoteArrival(c.opened)
	}
}

// routeMayMove reports whether c should be closed before its address moves. It returns true at most
// once per connection.
func (g *Group) routeMayMove(c *Conn) bool {
	due := c.Backup != nil && (c.Backup.Returning.Load() || time.Since(c.opened) >= backupConnAge)
	return (due || g.handingOver.Load()) && !c.askedToClose.Swap(true)
}
