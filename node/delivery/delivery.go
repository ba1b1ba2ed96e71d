package delivery

import (
	"context"

	"meridian/cluster"
	"meridian/node/members"
)

// Delivery delivers changes to all nodes.
type Delivery struct {
	*members.Members
	apply Apply
	changes
}

// Apply puts received records into service. news is false if this node already
// had all of them; they may not be in service yet.
type Apply func(ctx context.Context, kind cluster.Kind, news bool) Reply

// New makes the delivery of a node.
func New(m *members.Members, apply Apply) *Delivery {
	d := &Delivery{Members: m, apply: apply}
	m.Handle(callPush, d.pushed)
	return d
}
