package certificates

import (
	"context"
	"slices"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/configs"
	"meridian/node/replica"
)

// maxOrders is how many orders a node works on at a time.
const maxOrders = 4

// Able reports whether this node can order certificates.
func (c *Certificates) Able() bool { return c.sources.Ring() != nil }

// able lists the nodes that can order certificates, the one that runs longest first.
func (c *Certificates) able(now time.Time) []cluster.NodeID {
	return c.members.Able(now, func(r *replica.Report) bool { return r.Certificates })
}

// Step begins what is due and this node's turn. It is called every second.
func (c *Certificates) Step() {
	p := c.plan()
	if p == nil || !c.Able() {
		return
	}
	now := time.Now()
	nodes := c.able(now)
	me := c.members.Replicas.Id()
	if !slices.Contains(nodes, me) {
		return
	}
	for _, host := range p.Hosts {
		it := c.item(host)
		if turn(it, nodes) != me {
			continue
		}
		if it.due(p, now) {
			c.work(host, now, func() { c.attempt(p, host) })
		} else if !it.needsRenewal(p, now) {
			c.work("renewal of "+host, now, func() { c.ask(p, host) })
		}
	}
	if nodes[0] == me {
		c.tidy(p, now)
	}
}

// turn returns the node that acts for a host: the one that has begun an order goes on
// while it sends reports; else, after each failure, the next one.
func turn(it *item, nodes []cluster.NodeID) cluster.NodeID {
	if it.Order != nil && slices.Contains(nodes, it.Order.Node) {
		return it.Order.Node
	}
	return nodes[it.Failed%len(nodes)]
}

// work runs a task in the background, unless it is running or postponed, or there are
// too many.
func (c *Certificates) work(name string, now time.Time, task func()) {
	c.working.Lock()
	defer c.working.Unlock()
	if c.busy[name] || len(c.busy) >= maxOrders || now.Before(c.next[name]) {
		return
	}
	c.busy[name] = true
	c.Spawn(func() {
		task()
		c.working.Lock()
		defer c.working.Unlock()
		delete(c.busy, name)
	})
}

// postpone has this node leave a task alone until a time.
func (c *Certificates) postpone(name string, until time.Time) {
	c.working.Lock()
	defer c.working.Unlock()
	c.next[name] = until
}

// tidy removes the records of hosts that the plan no longer has, once their
// certificates are of no use to anybody; and re-encrypts those that an older key
// encrypted.
func (c *Certificates) tidy(p *configs.Certificates, now time.Time) {
	for _, it := range c.all() {
		var err error
		switch {
		case it.stale:
			_, err = c.change(it.Host, func(*item) {})
		case it.left(now) == 0 && !slices.Contains(p.Hosts, it.Host):
			err = c.remove(it.Host)
		}
		if err != nil {
			c.Log.Warn("certificate state not updated", "host", it.Host, "error", err)
			return
		}
	}
}

// RenewCertificate has the certificate for a host ordered now.
func (c *Certificates) RenewCertificate(_ context.Context, host string, t api.Terms) (api.Change, error) {
	out := api.Change{
		Kind: "certificate", Object: "certificate/" + host, Property: "renewal", Value: "now", At: time.Now().UTC(), By: t.By, Reason: t.Reason,
		Node: c.Config.Name, Wait: t.Wait, DryRun: t.DryRun, Reached: true,
	}
	p := c.plan()
	switch {
	case p == nil:
		return out, api.Errorf(api.Conflict, "the plan orders no certificates: give certificates in the service document first")
	case !slices.Contains(p.Hosts, host):
		return out, api.Errorf(api.NotFound, "certificate %q: the service orders none of that name; see meridian certificate list", host)
	}
	if err := c.checkReadable(host); err != nil || t.DryRun {
		return out, err
	}
	out.Notes = []string{"ordered in the background: meridian certificate show " + host}
	_, err := c.change(host, func(it *item) { it.requestRenewal(out.At) })
	return out, err
}

// checkReadable returns an error if this node cannot decrypt the record of a host.
// Changing the record would then overwrite its certificate.
func (c *Certificates) checkReadable(host string) error {
	c.Refresh()
	if versions := c.members.Replicas.Certificates.Of(string(hostName(host))); c.Able() && len(versions) > 0 && versions[0].Value.Deleted {
		return nil
	}
	if err := c.open(hostName(host), &item{}); err != nil {
		return api.Errorf(api.Conflict, "node %s cannot open certificates (%v); check node.secretsKeyFile in its node file, or use another node", c.Config.Name, err)
	}
	return nil
}
