package node

import (
	"context"
	"errors"
	"fmt"
	"time"

	"meridian/admin"
	"meridian/admin/api"
	"meridian/configs"
	"meridian/node/base"
	"meridian/node/beacon"
	"meridian/node/current"
	"meridian/node/delivery"
	"meridian/node/latency"
	"meridian/node/members"
	"meridian/node/roster"
	"meridian/node/secretstore"
	"meridian/node/startup"
	"meridian/node/views"
)

// assembly is a Node under construction, plus the components that are needed only to
// build others.
type assembly struct {
	*Node
	options      Options
	delivery     *delivery.Delivery
	secretValues *secretstore.Values
	beacon       *beacon.Beacon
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
	common, err := base.New(o.Config, *o.system, o.Version, o.Logger, o.Registry)
	if err != nil {
		return nil, err
	}
	n := &assembly{Node: &Node{Base: common}, options: o}
	for _, do := range []func() error{
		n.newBasics,
		n.checkFiles,
		n.newMembers,
		n.newBeacon,
		n.newChallenges,
		n.newPlans,
		n.newForecasts,
		n.newLatency,
		n.newCertificates,
		n.newSecrets,
		n.newDrills,
		n.newScaling,
		n.newNotices,
		n.newCluster,
		n.newNames,
		n.newProber,
		func() error { return n.edge.OpenPipeline() },
		func() error { return n.plans.Open() },
		n.newGateway,
		n.newRoster,
		n.newDNS,
		n.newViews,
		n.newAdmin,
	} {
		if err := do(); err != nil {
			n.End()
			return nil, errors.Join(err, n.Stop(context.Background()))
		}
	}
	return n.Node, nil
}

func (n *assembly) newBasics() (err error) {
	if n.current, err = current.NewPublisher(n.Log, n.Registry); err != nil {
		return fmt.Errorf("registering metrics: %w", err)
	}
	if err := registerMetrics(n.Registry, n.Version, n.current.Load); err != nil {
		return err
	}
	planApplied := debounce(n.Group, planSettleTime, n.options.Settled)
	n.current.Published = func(prev, next *current.Live) {
		n.Journal.Published(prev, next)
		n.usage.Follow(prev, next)
		n.edge.FollowLocation(next)
		n.edge.FollowPlan(next)
		n.beacon.Follow(next)
		n.samples.SetEnabled(n.Config.Gateway != nil && next.Service.Learning.Mode != configs.LearnOff)
		n.certs.Follow(prev, next)
		n.drills.Follow(next)
		if prev == nil || prev.Service != next.Service {
			n.load.Follow(next.Service.Autoscale, time.Now())
		}
		n.roster.Follow(prev, next)
		n.observer.Follow(prev, next)
		if next.Recompiled(prev) {
			planApplied()
		}
	}
	return nil
}

// checkFiles fails a first start if a key or certificate file is unusable. On later
// starts, each component handles its own files.
func (n *assembly) checkFiles() error {
	if n.HadPlan {
		return nil
	}
	return n.Config.CheckFiles()
}

// newMembers creates the membership and the components that need no plan.
func (n *assembly) newMembers() (err error) {
	n.members, err = members.New(members.Options{
		Self: members.Describe(n.Config, n.Version), Cluster: n.Config.Cluster,
		Group: n.Group, State: n.State, Startup: n.Startup, Logger: n.Log, Event: n.Journal.Event,
	})
	if err != nil {
		return err
	}
	n.members.Base = n.Base
	if err := n.newLoad(); err != nil {
		return err
	}
	n.samples = latency.NewCollector(n.Config.Location)
	if err := n.Registry.Register(n.samples); err != nil {
		return fmt.Errorf("registering metrics: %w", err)
	}
	n.newObserver()
	n.delivery = delivery.New(delivery.Options{Name: n.Config.Name, Location: n.Config.Location, Cluster: n.members, Group: n.Group, Logger: n.Log})
	n.delivery.Members = n.members
	n.members.Handle(delivery.Method, n.delivery.Handler(n.members.Tables().States(), n.applyPush))
	n.newOverrides()
	n.newEdge()
	n.newUsage()
	return nil
}

// newCluster binds the gossip and stream addresses. If that fails on a node that has
// had a plan before, startCluster retries.
func (n *assembly) newCluster() error {
	if n.members.Standalone() {
		return nil
	}
	n.current.Home = n.Config.Location
	n.relays = startup.NewLateListener("relays")
	n.OnStop("cluster", n.stopCluster)
	if err := n.bindCluster(); err != nil && !n.HadPlan {
		return err
	}
	return nil
}

func (n *assembly) newRoster() error {
	o := roster.Options{
		Registry: n.members, Membership: n.members, Tables: n.members.Tables(), Publisher: n.current,
		StoreLater: n.members.StoreLater, PushAll: n.delivery.PushAll,
		Primary: n.plans.Primary, ForgetAfter: n.Config.ForgetAfter, GatewaysChanged: n.plans.FollowGateways,
		DescribeGateway: n.edge.DescribeGateway, CloseListeners: n.edge.CloseListeners,
		NodesChanged: n.edge.SetNodeIDs,
		Group:        n.Group, Logger: n.Log,
	}
	if n.edge.Gateway() != nil {
		o.Gateway = n.edge.Gateway()
	}
	n.roster = roster.New(o)
	return nil
}

func (n *assembly) newViews() error {
	n.views = &views.Views{
		Base: n.Base, Current: n.current, Members: n.members, Orders: n.orders, Plans: n.plans, Secrets: n.secrets, Observer: n.observer,
		Edge: n.edge, Names: n.names, Zone: n.dns.Delegation(), Scaling: n.scaling, Certs: n.certs, Notices: n.notices, Latency: n.latency, DNS: n.dns.Server(), AdminAddr: n.AdminAddr,
	}
	return nil
}

func (n *assembly) newAdmin() (err error) {
	c := &n.Config.Admin
	if !n.Config.Roles.Admin || c.Listen == "" && c.Socket == "" {
		return nil
	}
	learned := views.NewLatency(n.Config.Name, n.current.Serving, n.latency)
	sources := admin.Sources{
		Readiness: n.views, Status: n.views, Resolver: n.views, Geo: n.views,
		Profiles: n.views, Locations: n.views, Location: n.views, Names: n.views, Zone: n.dns.Delegation(), Events: n.Journal,
		Switches: n.orders, Changes: n.orders, Plan: n.plans, PlanEdit: n.plans, Past: n.plans,
		Nodes: n.views, Cluster: n.views, Secrets: n.secrets, Tokens: n.secrets, Records: n.challenges, Matrix: n.views,
		Drills: n.drills, Reports: n.drills, Backends: n.edge, Listeners: n.edge, Requests: n.edge, Forecasts: n.forecasts,
		Autoscale: n.scaling, Certificates: n.certs, Notified: n.notices,
		Traffic: n.load, Places: n.views, APIs: n.views, Latency: learned, LatencyEdit: learned,
	}
	if n.observer.Prober() != nil {
		sources.Health = n.views
	}
	audit, err := admin.OpenAudit(admin.AuditOptions{
		Dir: AuditDir(n.Config.DataDir), Node: n.Config.Name, Logger: n.Component("audit"),
	})
	if err != nil {
		err = fmt.Errorf("opening the audit log: %w", err)
	}
	if err := n.Forgo("audit", "the audit log is not being written", err); err != nil {
		return err
	}
	if audit != nil {
		n.audit = audit.Append
		n.OnStop("audit log", func(context.Context) error { return audit.Close() })
	}
	n.admin, err = admin.New(admin.Options{
		Audit: audit, RetryCertificates: n.HadPlan, Bind: n.BindLater,
		Listen: c.Listen, Socket: c.Socket, TLS: adminTLS(c), Authenticator: n.secrets, RequireAuth: c.AuthRequired, Resumed: n.Resumed,
		Sources: sources, Gatherer: n.current.Gatherer(n.Registry),
		Registerer: n.Registry, Logger: n.Component("admin"),
	})
	if err != nil {
		return fmt.Errorf("binding the admin API: %w", err)
	}
	n.OnStop("admin API", n.admin.Shutdown)
	return nil
}

func adminTLS(c *configs.NodeAdmin) admin.TLS {
	var out admin.TLS
	if c.TLS != nil {
		out.Certificate, out.Key = c.TLS.Certificate, c.TLS.Key
	}
	out.ClientCAs = c.ClientCAs
	for name, role := range c.ClientRoles {
		if out.ClientRoles == nil {
			out.ClientRoles = map[string]api.Role{}
		}
		out.ClientRoles[name] = api.Role(role)
	}
	return out
}
