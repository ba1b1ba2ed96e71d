package node

import (
	"context"
	"errors"
	"net/netip"
	"sync"

	"meridian/admin/api"
	"meridian/node/base"
	"meridian/node/base/lifecycle"
	"meridian/node/base/members"
	"meridian/node/decide"
	"meridian/node/declare"
	"meridian/node/declare/backup"
	"meridian/node/observe"
	"meridian/node/report"
	"meridian/node/serve"
	"meridian/node/state"
)

// Node is one running instance of Meridian. Its stages are exported for the tests under node/nodetest.
type Node struct {
	Base    *base.Stage
	State   *state.Stage
	Declare *declare.Stage
	Observe *observe.Stage
	Decide  *decide.Stage
	Serve   *serve.Stage
	Report  *report.Stage
	API     report.API

	stopOnce sync.Once
	stopErr  error
}

// New creates a node and binds its sockets. Nothing is served until Start, and nothing
// stays bound if New fails.
//
// If the service document is invalid, the node uses the last good plan from disk. If
// there is none, New returns all errors in the document. A node that has had a plan
// before also tolerates the failure of other components; see package startup.
func New(o Options) (*Node, error) {
	if err := o.validate(); err != nil {
		return nil, err
	}
	if err := backup.CheckFinished(o.Config.DataDir); err != nil {
		return nil, err
	}
	b, err := base.New(base.Process{
		Config: o.Config, Version: o.Version, System: o.Test.System, Log: o.Logger, Registry: o.Registry,
		ReadDocument: o.Test.ReadDocument, OpenDriver: o.Test.OpenDriver,
	})
	if err != nil {
		return nil, err
	}
	n, err := build(b, o)
	if err != nil {
		return nil, b.Abort(err)
	}
	return n, nil
}

func build(b *base.Stage, o Options) (*Node, error) {
	fb := &feedback{}
	st, err := state.New(b, o.Test.Atlas, o.Test.Published)
	if err != nil {
		return nil, err
	}
	declared, err := declare.New(b, st, fb)
	if err != nil {
		return nil, err
	}
	observed, err := observe.New(b, st, declared, fb)
	if err != nil {
		return nil, err
	}
	decided, err := decide.New(b, st, declared, observed, fb)
	if err != nil {
		return nil, err
	}
	served, err := serve.New(b, st, declared, observed, decided)
	if err != nil {
		return nil, err
	}
	reported, err := report.New(b, st, declared, observed, decided, served, o.Test.Notices)
	if err != nil {
		return nil, err
	}
	fb.connect(observed, decided, served, reported)
	st.AfterSnapshot.Add(afterPlans(b.Group, o.Settled))
	if o.Ballast && o.Config.Gateway != nil {
		keepBallast(b.Group, served.Edge)
	}
	if err := b.Group.Advance(lifecycle.Bind); err != nil {
		return nil, err
	}
	adminAPI, err := reported.NewAPI(b, st, declared, observed, decided, served)
	return &Node{
		Base: b, State: st, Declare: declared, Observe: observed, Decide: decided, Serve: served,
		Report: reported, API: adminAPI,
	}, err
}

// Start publishes the first plan, catches up with the other nodes and starts serving.
// If the plan comes from other nodes and has not arrived yet, queries are refused until
// it does.
func (n *Node) Start() error { return n.Base.Group.Advance(lifecycle.Ready) }

// Shutdown stops all components in reverse order, and returns when they have stopped or
// ctx is canceled. It may be called without Start. Later calls return the same result.
func (n *Node) Shutdown(ctx context.Context) error {
	n.stopOnce.Do(func() {
		n.State.Journal.Stopping()
		n.Serve.Leave(ctx)
		n.Base.Group.Cancel()
		n.Declare.Plans.Close(ctx)
		n.stopErr = n.Base.Stop(ctx)
	})
	return n.stopErr
}

// DNSAddrs returns the addresses the DNS server is bound to.
func (n *Node) DNSAddrs() []netip.AddrPort { return n.Serve.DNS.Addrs() }

// AdminAddr returns the address of the admin API's TCP listener, or "" if there is
// none.
func (n *Node) AdminAddr() string {
	if n.API.Server == nil || n.API.Server.Addr() == nil {
		return ""
	}
	return n.API.Server.Addr().String()
}

// Reload reads the service document and applies it. It returns the changes to the DNS
// answers. If it fails, the active plan stays in effect.
func (n *Node) Reload(ctx context.Context) (api.AnswerChanges, error) {
	changes, err := n.Declare.Plans.Loader.Reload(ctx)
	return changes, n.Base.Redactor.Error(err)
}

// IsClone reports whether err says that the node's data directory was copied from a running node.
// The caller must shut it down, and can then create it again with a new identity.
func IsClone(err error) bool { return errors.Is(err, members.ErrCloned) }

// Cloned delivers an error if the node finds out after Start that it is a clone, and must stop.
func (n *Node) Cloned() <-chan error { return n.Base.Self.Cloned() }
