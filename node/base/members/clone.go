package members

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"meridian/cluster"
	"meridian/cluster/intent"
)

// A data directory that was copied looks like one that was moved, until the original turns out
// to be running too. Of two running nodes with one identity, the one that has just moved is
// the clone. It gives up the identity, and restarts as a new node.

// ErrCloned means that this node has given up its identity, because the node that its data
// directory was copied from is running. It must be shut down and created again.
var ErrCloned = errors.New("the data directory is a copy of that of a running node")

const (
	// twinTimeout limits each step of the search for another node with this node's identity.
	twinTimeout = time.Second
	// Gossip for an identity goes to the original, so a node that has moved asks for its own
	// registration, at this interval and this often.
	pollInterval = 5 * time.Second
	polls        = 6
)

// samePlace reports whether two registrations have the same name, location and addresses.
func samePlace(a, b *intent.Node) bool {
	unbound := a.Streams == "" || b.Streams == ""
	sameAddresses := a.Gossip == b.Gossip && a.Streams == b.Streams && a.LoadBalancer == b.LoadBalancer
	return a.Name == b.Name && a.Location == b.Location && (unbound || sameAddresses)
}

// moved returns intent.Node.Moved for a registration of this run.
func (r *Registrar) moved(me *intent.Node) intent.Time {
	now := intent.TimeOf(r.o.Group.Started())
	switch {
	case r.o.Records.IdentityIsNew():
		return 0
	case r.saved == nil:
		return now
	case samePlace(&r.saved.Node, me):
		return r.saved.Moved
	}
	return max(now, r.saved.Moved+1)
}

// CheckIdentity returns ErrCloned if this node has moved and its identity is still in use. It
// must be called before Join, so that the other nodes never hear from a clone.
func (r *Registrar) CheckIdentity(ctx context.Context) error {
	me := r.placed()
	if !r.transport.Connected() || r.o.Records.IdentityIsNew() || r.saved != nil && samePlace(&r.saved.Node, &me) {
		return nil
	}
	// The original may have moved or restarted since the copy was made.
	upToDate := r.o.Registrations.Any.Prefetch(ctx, twinTimeout)
	last := r.registration()
	if upToDate {
		r.checked = last
	}
	if last == nil || upToDate && last.State != intent.Active || !r.isRunning(ctx, &last.Node) {
		return nil
	}
	return r.yield(&last.Node)
}

// WatchIdentity runs until ctx ends or this node turns out to be a clone, which Cloned then
// reports. It covers an original that was down or unreachable during CheckIdentity.
//
// The other node may be the old machine of one that was moved. With pinned trust, a wrong guess would
// lock the node out, so the operator has to decide.
func (r *Registrar) WatchIdentity(ctx context.Context) {
	if r.o.Cluster != nil && r.o.Cluster.Pinned {
		return
	}
	if original := r.awaitOriginal(ctx); original != nil {
		r.cloned <- r.yield(original)
	}
}

// Cloned delivers ErrCloned, or the error that prevents this node from getting a new identity.
func (r *Registrar) Cloned() <-chan error { return r.cloned }

func (r *Registrar) awaitOriginal(ctx context.Context) *intent.Node {
	me := r.placed()
	// A clone with an unchanged node file advertises the address of the original.
	if !r.o.Records.IdentityIsNew() && r.isRunning(ctx, &me) {
		return &me
	}
	poll := time.NewTicker(pollInterval)
	defer poll.Stop()
	for polled := 0; ; {
		if r.checked == nil || polled == polls {
			poll.Stop()
		}
		select {
		case <-ctx.Done():
			return nil
		case <-poll.C:
			polled++
			r.o.Registrations.Any.Prefetch(ctx, twinTimeout)
		case other := <-r.rivals:
			if r.isOriginal(ctx, &other, &me) {
				return &other.Node
			}
		}
	}
}

// settleTime is how long after a move a node takes precedence over the machine that it came from.
const settleTime = 24 * time.Hour

// precedes reports whether a has the better claim to an identity that it shares with b.
func precedes(a, b *intent.Node, now time.Time) bool {
	if settled := now.Sub(max(a.Moved, b.Moved).Wall()) > settleTime; settled {
		return a.Moved > b.Moved
	}
	return a.Moved < b.Moved
}

// isOriginal reports whether a registration is that of a running node that precedes this one.
// A firewall may keep the two apart, so it is enough that the other one has registered again.
func (r *Registrar) isOriginal(ctx context.Context, other *registration, me *intent.Node) bool {
	if other.State != intent.Active || !precedes(&other.Node, me, time.Now()) {
		return false
	}
	registeredAgain := r.checked != nil && r.checked.version.Major < other.version.Major
	return registeredAgain || r.o.Records.Cloned() || r.isRunning(ctx, &other.Node)
}

// noteRival passes this node's registration to WatchIdentity if it describes another place.
func (r *Registrar) noteRival() {
	me, other := r.placed(), r.registration()
	if other == nil || samePlace(&other.Node, &me) {
		return
	}
	select {
	case r.rivals <- *other:
	default: // a running rival registers again
	}
}

// isRunning reports whether another process with this node's identity runs at the addresses of n.
func (r *Registrar) isRunning(ctx context.Context, n *intent.Node) bool {
	ctx, cancel := context.WithTimeout(ctx, twinTimeout)
	defer cancel()
	return n.Streams != "" && r.transport.Cluster().HasTwinAt(ctx, cluster.Peer{Streams: n.Streams, LoadBalancer: n.LoadBalancer})
}

// yield leaves the identity to the original.
func (r *Registrar) yield(original *intent.Node) error {
	where := fmt.Sprintf("node %s at %s", original.Name, cmp.Or(original.LoadBalancer, original.Streams))
	if err := r.o.Records.DiscardIdentity(); err != nil {
		return fmt.Errorf("the data directory is a copy of that of %s, and its identity cannot be removed: %w", where, err)
	}
	return fmt.Errorf("%w: %s", ErrCloned, where)
}
