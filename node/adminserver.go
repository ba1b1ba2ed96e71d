package node

import (
	"context"
	"fmt"

	"meridian/admin"
	"meridian/admin/api"
	"meridian/configs"
)

func (n *Node) newAdmin() (err error) {
	c := &n.Config.Admin
	if !n.Config.Roles.Admin || c.Listen == "" && c.Socket == "" {
		return nil
	}
	sources := admin.Sources{
		Readiness: n.views, Status: n.views, Resolver: n.views, Geo: n.views,
		Profiles: n.views, Locations: n.views, Location: n.views, Names: n.views, Zone: n.dns.Delegation, Events: n.Journal,
		Switches: n.orders, Changes: n.orders, Plan: n.plans, PlanEdit: n.plans, Past: n.plans,
		Nodes: n.views, Cluster: n.views, Secrets: n.secrets, Tokens: n.secrets, Records: n.challenges, Matrix: n.views,
		Drills: n.drills, Reports: n.drills, Backends: n.edge, Listeners: n.edge, Requests: n.edge, Forecasts: n.forecasts,
		Autoscale: n.scaling, Certificates: n.certs, Notified: n.notices,
		Traffic: n.load, Places: n.views,
	}
	if n.observer.Prober != nil {
		sources.Health = n.views
	}
	audit, err := admin.OpenAudit(admin.AuditOptions{
		Dir: AuditDir(n.Config.DataDir), Node: n.Config.Name, Logger: n.Component("audit"),
	})
	if err != nil {
		err = fmt.Errorf("opening the audit log: %w", err)
	}
	if err := n.Forgo("audit", "no audit log is written", err); err != nil {
		return err
	}
	if audit != nil {
		n.scaling.Audit, n.challenges.Audit = audit.Append, audit.Append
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
