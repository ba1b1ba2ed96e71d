package clientconn

import (
	"math/rand/v2"
	"slices"
	"sync/atomic"
)

// connPins records which nodes have pinned backend connections to a client connection,
// so that those can be closed with it. The zero value is ready to use.
type connPins struct {
	number atomic.Uint64            // 0 until ID is first called
	nodes  atomic.Pointer[[]string] // nil if nothing is pinned
}

// ID returns the number that identifies the connection. It is random, so that it is not
// reused after a restart.
func (c *Conn) ID() uint64 {
	if c.pins.number.Load() == 0 {
		c.pins.number.CompareAndSwap(0, rand.Uint64()|1)
	}
	return c.pins.number.Load()
}

// Pinned reports whether any node has pinned a backend connection to this one.
func (c *Conn) Pinned() bool { return c.pins.nodes.Load() != nil }

// PinnedNodes returns the nodes that were passed to Pin, most recent first. The list must not be modified.
func (c *Conn) PinnedNodes() []string {
	if nodes := c.pins.nodes.Load(); nodes != nil {
		return *nodes
	}
	return nil
}

// Pin records that a node has pinned a backend connection to this one.
func (c *Conn) Pin(node string) {
	for stored := false; !stored; {
		old, next := c.pins.nodes.Load(), []string{node}
		if old != nil {
			next = append(next, slices.DeleteFunc(slices.Clone(*old), func(n string) bool { return n == node })...)
		}
		stored = c.pins.nodes.CompareAndSwap(old, &next)
	}
	if c.closed.Load() { // it was closed during the request
		c.unpin()
	}
}

// unpin closes the pinned connections on all nodes.
func (c *Conn) unpin() {
	if nodes := c.pins.nodes.Swap(nil); nodes != nil {
		for _, node := range *nodes {
			c.listener.group.opts.Unpin(node, c.ID())
		}
	}
}
