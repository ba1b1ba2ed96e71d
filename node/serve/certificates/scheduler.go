package certificates

import (
	"context"
	"slices"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/configs"
	"meridian/node/base/members"
)

// maxOrders limits the orders that a node works on concurrently.
const maxOrders = 4

// CanOrder reports whether this node can order certificates, which requires the secrets
// key.
func (c *Certificates) CanOrder() bool { return c.opts.Ring() != nil }

// eligibleNodes lists the nodes that can order certificates, longest-running first.
func (c *Certificates) eligibleNodes() []cluster.NodeID {
	return c.opts.Owners.Candidates(members.WholeCluster, func(_ members.Registration, r members.Report) bool { return r.Certificates })
}

// Step starts the orders that are due and that this node is responsible for. It is
// called every second.
func (c *Certificates) Step() {
	p := c.plan()
	if p == nil || !c.CanOrder() {
		return
	}
	now := time.Now()
	nodes := c.eligibleNodes()
	me := c.sealed.Any.ID()
	if !slices.Contains(nodes, me) {
		return
	}
	untried := false // listed hosts have the first claim on the CA's rate limits
	for _, host := range p.Hosts {
		it := c.record(host)
		untried = untried || !p.Optional[host] && it.cert == nil && it.Error == ""
		if responsibleNode(it, nodes) != me || untried && p.Optional[host] && it.cert == nil {
			continue
		}
		c.stepHost(p, host, it, now)
	}
	if nodes[0] == me {
		c.cleanUp(p, now)
	}
}

// stepHost starts the next task for a host that this node is responsible for.
func (c *Certificates) stepHost(p *configs.Certificates, host string, it *hostRecord, now time.Time) {
	switch {
	case it.due(p, now):
		c.startTask(host, now, func() { c.attempt(p, host) })
	case it.Delegation != nil:
		zone := it.Delegation.Zone
		task := "delegation of " + string(zone)
		c.startTask(task, now, func() { c.watchDelegation(task, zone) })
	case !it.needsRenewal(p, now):
		c.startTask("renewal of "+host, now, func() { c.fetchRenewalInfo(p, host) })
	}
}

// responsibleNode returns the node that handles a host. The node that placed an order
// keeps it for as long as it is eligible. Otherwise responsibility moves to the next
// node after each failure.
func responsibleNode(it *hostRecord, nodes []cluster.NodeID) cluster.NodeID {
	if it.Order != nil && slices.Contains(nodes, it.Order.Node) {
		return it.Order.Node
	}
	return nodes[it.Failed%len(nodes)]
}

// startTask runs a task in the background, unless it is already running or postponed,
// or too many tasks are running.
func (c *Certificates) startTask(name string, now time.Time, task func()) {
	c.tasksMu.Lock()
	defer c.tasksMu.Unlock()
	if c.running[name] || len(c.running) >= maxOrders || now.Before(c.notBefore[name]) {
		return
	}
	c.running[name] = true
	c.group.Go(func() {
		task()
		c.tasksMu.Lock()
		defer c.tasksMu.Unlock()
		delete(c.running, name)
	})
}

// postpone keeps this node from starting a task before the given time.
func (c *Certificates) postpone(name string, until time.Time) {
	c.tasksMu.Lock()
	defer c.tasksMu.Unlock()
	c.notBefore[name] = until
}

// cleanUp deletes the records of hosts that have left the plan once their certificates
// expire, and re-encrypts records that were encrypted with an older key.
func (c *Certificates) cleanUp(p *configs.Certificates, now time.Time) {
	for _, it := range c.allRecords() {
		var err error
		switch {
		case it.stale:
			_, err = c.update(it.Host, func(*hostRecord) {})
		case it.validFor(now) == 0 && !slices.Contains(p.Hosts, it.Host):
			err = c.remove(it.Host)
		}
		if err != nil {
			c.log.Warn("certificate state not updated", "host", it.Host, "error", err)
			return
		}
	}
}

// RenewCertificate requests an immediate renewal of a host's certificate.
func (c *Certificates) RenewCertificate(_ context.Context, host string, t api.ChangeOptions) (api.Change, error) {
	out := t.NewChange("certificate", "certificate/"+host, c.opts.Node)
	out.Property, out.Value = "renewal", "now"
	p := c.plan()
	switch {
	case p == nil:
		return out, api.Errorf(api.Conflict, "automatic certificates are not enabled; add a certificates section to the service document first")
	case !slices.Contains(p.Hosts, host):
		return out, api.Errorf(api.NotFound, "%q is not one of the service's automatic certificates; run meridian certificate list to see them", host)
	}
	if err := c.checkReadable(host); err != nil || t.DryRun {
		return out, err
	}
	out.Notes = []string{"the certificate is being ordered in the background; to follow it, run: meridian certificate show " + host}
	_, err := c.update(host, func(it *hostRecord) { it.requestRenewal(out.At) })
	return out, err
}

// checkReadable returns an error if this node cannot decrypt the record of a host.
// Changing the record would then overwrite its certificate.
func (c *Certificates) checkReadable(host string) error {
	c.Refresh()
	if versions := c.sealed.Of(string(hostName(host))); c.CanOrder() && len(versions) > 0 && versions[0].Value.Deleted {
		return nil
	}
	if err := c.open(hostName(host), &hostRecord{}); err != nil {
		return api.Errorf(api.Conflict, "node %s cannot decrypt certificates (%v); check node.secretsKeyFile in its node file, or use another node", c.opts.Node, err)
	}
	return nil
}
