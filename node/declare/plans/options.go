package plans

import (
	"context"
	"log/slog"

	"github.com/prometheus/client_golang/prometheus"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/gateway/policy/subscription"
	"meridian/internal/filewatch"
	"meridian/node/base/lifecycle"
	"meridian/node/base/members"
	"meridian/node/base/planhead"
	"meridian/node/base/statefile"
	"meridian/node/declare/plans/crashloop"
	"meridian/node/declare/plans/plansync"
	"meridian/node/state/publisher"
	"meridian/node/state/safety"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// Options are the parameters of New. They are required unless noted.
type Options struct {
	Node      string // name of this node
	File      string // path of the service document; empty if the node has none
	Source    string // planSource, either "file" or "api"
	Clustered bool   // whether the node file has a cluster block
	Pinned    bool   // whether cluster.trust is pinned
	Existing  bool   // whether cluster.existing forbids committing the first plan
	HadPlan   bool   // whether this node has served a plan before

	Compiler   *snapshot.Compiler
	Crashes    *crashloop.Guard // its Compile method is the Guard of Compiler
	Heads      *planhead.Table
	Held       func() []intent.Held // returns the overrides
	Complete   func() bool          // see replica.Set.Complete
	State      *statefile.Dir
	Group      *lifecycle.Group
	Logger     *slog.Logger
	Registerer prometheus.Registerer
	Event      func(kind, subject, format string, args ...any)
	Timeline   func(api.Event) // adds an event to the cluster's timeline

	Publisher *publisher.Publisher
	Members   members.View
	RPC       plansync.RPC
	Overrides Overrides
	DNSSEC    DNSSEC
	Canary    Canary

	// Serve makes g the active plan and returns once it is. rejected is the reason why
	// a newer document is not used, if there is one.
	Serve func(g *snapshot.Generation, durable bool, rejected string)
	// CheckTraffic is the safety check for removing something that has traffic.
	CheckTraffic func(ctx context.Context, before, next *snapshot.Generation) []safety.Violation
	// CheckDependencies is the safety check for breaking an API that has traffic.
	CheckDependencies func(ctx context.Context, before, next *snapshot.Generation, dryRun bool) []safety.Violation
	// CheckProbes is the safety check for replacing a working server with a failing one.
	CheckProbes func(ctx context.Context, before, next *snapshot.Generation, dryRun bool) []safety.Violation
	// SafeToRemove reports whether a disabled location has stopped receiving clients. If the removal
	// deletes backends, other locations must have stopped using them too.
	SafeToRemove func(ctx context.Context, l *snapshot.Live, name routing.LocationName, deletesBackends bool) bool
	// Caller returns the admin.Principal.Identity of a request, and LocksOut is access.LocksOut.
	Caller   func(context.Context) string
	LocksOut func(caller string, before, next *configs.Service) (name string, locked bool)
	// Subscriptions returns the current subscriptions.
	Subscriptions func() *subscription.Index
	// HasDefaultBackend is true if this node has a gateway with gateway.backend.
	HasDefaultBackend bool

	// WatchFiles calls changed whenever the content of one of the files changes.
	WatchFiles func(files func() []string, changed func()) *filewatch.Watcher
	// ReadDocument reads the service document. If nil, configs.LoadBundle is used.
	ReadDocument func(path string) (*configs.Bundle, error)
}

// Overrides sets the overrides that mark a location for removal, and describes those
// that take precedence over a plan.
type Overrides interface {
	Execute(ctx context.Context, commands []intent.Command, t api.ChangeOptions) (api.Change, error)
	Describe(h *intent.Held, l *snapshot.Live) *api.Intent
}

// DNSSEC runs the safety checks for plans that start or stop signing a zone. before is nil
// if there is no earlier plan.
type DNSSEC interface {
	// PrepareSigning also gives all name servers the keys that next needs, unless dryRun is set.
	PrepareSigning(ctx context.Context, before, next *snapshot.Generation, bypass []string, dryRun bool) []safety.Violation
	CheckUnsigning(ctx context.Context, before, next *snapshot.Generation, bypass []string) []safety.Violation
	// Accept is called before a plan that has passed the safety checks is committed.
	Accept(ctx context.Context, before, next *snapshot.Generation) []safety.Violation
}
