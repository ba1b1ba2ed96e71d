package replica

import (
	"io"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
)

// TestUnreachableSince checks that the time is that of the node's loss, not that of the change that
// it missed.
func TestUnreachableSince(t *testing.T) {
	lost := time.Now().Add(-time.Hour)
	c := &Change{nodes: map[cluster.NodeID]*progress{"b": {lost: lost}}, updated: make(chan struct{})}
	after := func(err error) *time.Time {
		c.record("b", Reply{}, err)
		return c.View(api.WaitAll).Missing[0].UnreachableSince
	}
	if got := after(io.EOF); got == nil || !got.Equal(lost) {
		t.Errorf("no reply: got %v, want %v", got, lost)
	}
	if got := after(nil); got != nil {
		t.Errorf("a reply: got %v, want none", got)
	}
	if got := after(io.EOF); got == nil || !got.After(lost) {
		t.Errorf("lost again: got %v, want a time after %v", got, lost)
	}
}

// TestStopped checks how a change reports a node that refuses connections because it was shut down.
func TestStopped(t *testing.T) {
	c := &Change{nodes: map[cluster.NodeID]*progress{"b": {name: "n2", stopped: true}}, updated: make(chan struct{})}
	after := func(err error) string {
		c.record("b", Reply{}, err)
		return c.View(api.WaitAll).Missing[0].Reason
	}
	if got, want := after(io.EOF), "the node was shut down; it will get the change when it starts again"; got != want {
		t.Errorf("no reply: got %q, want %q", got, want)
	}
	for _, reply := range []error{nil, &cluster.RemoteError{}} {
		c.nodes["b"].stopped = true
		after(reply)
		if got := after(io.EOF); got != "EOF" {
			t.Errorf("lost after the reply %v: got %q, want the error", reply, got)
		}
	}
}
