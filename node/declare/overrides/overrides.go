package overrides

import (
	"context"
	"encoding/json"
	"sync"
	"time"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/healthprobe"
	"meridian/node/base/members"
	"meridian/node/base/overridetable"
	"meridian/node/base/replica"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// Options are the parameters of New. All are required.
type Options struct {
	Node      string // name of this node
	Table     *overridetable.Table
	Members   members.View
	Delivery  *replica.Set
	Publisher snapshot.Republisher

	// CheckRelay is the relay safety check. It returns an error if the clients that
	// still arrive at a location could not be relayed once it is disabled.
	CheckRelay func(ctx context.Context, l *snapshot.Live, off routing.LocationName) error
	// Forecast predicts where the clients of some profiles, or of all, would go after commands.
	Forecast func(ctx context.Context, commands []intent.Command, only []string) (api.Forecast, error)
	// Probe runs a health check once. The result is inconclusive if this node cannot probe.
	Probe func(context.Context, healthprobe.Target) healthprobe.Result
	// IsActive reports whether a location has taken over a profile with singleActive.
	IsActive func(routing.ProfileName, routing.LocationName) bool
	// ActivationDetail returns the detail of an override that activates a location for such a profile.
	ActivationDetail func(routing.ProfileName, routing.LocationName) json.RawMessage
	// Promoting returns the ID of a run of a playbook that is about to move such a profile, or "".
	Promoting func(routing.ProfileName) string
}

// Overrides accepts overrides and applies them on all nodes. It implements
// admin.Switches and admin.ChangeSource.
type Overrides struct {
	Describer
	opts Options

	mu sync.Mutex // serializes changes
}

// New returns the Overrides of a node.
func New(o Options) *Overrides {
	o.Table.Any.Watch(replica.Watcher{Changed: o.Publisher.Republish, Applied: func(context.Context) error {
		o.Publisher.Flush()
		_, err := o.Publisher.Serving()
		return err
	}})
	return &Overrides{Describer: NewDescriber(o.Members.NameOf), opts: o}
}

// Change returns the delivery status of a change, after waiting for the nodes that t
// asks for.
func (o *Overrides) Change(ctx context.Context, id string, t api.ChangeOptions) (api.Change, error) {
	c := o.opts.Delivery.Accepted(id)
	if c == nil {
		return api.Change{}, api.Errorf(api.NotFound, "change %q was not found on node %s. Only the node that accepted a change tracks it, and only until it restarts", id, o.opts.Node)
	}
	deadline := time.Now().Add(t.Timeout)
	return o.awaitActive(ctx, c.Await(ctx, t.Wait, t.Timeout), t.Wait, deadline), nil
}

// Changes lists the most recent changes that this node accepted.
func (o *Overrides) Changes(_ context.Context, limit int) ([]api.Change, error) {
	var out []api.Change
	for _, c := range o.opts.Delivery.Newest(limit) {
		out = append(out, c.View(api.WaitReachable))
	}
	return out, nil
}
