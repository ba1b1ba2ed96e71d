package certificates

import (
	"cmp"
	"context"
	"crypto/x509"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/node/base"
)

// Certificates lists the certificates of the service in the order of the plan, then
// those of this node's files.
func (c *Certificates) Certificates(context.Context) ([]api.Certificate, error) {
	var out []api.Certificate
	now := time.Now()
	if p := c.plan(); p != nil {
		nodes := c.able(now)
		for _, host := range p.Hosts {
			out = append(out, c.show(host, nodes, now))
		}
	}
	for _, f := range c.sources.Files() {
		cert := api.Certificate{Host: f.Names, Source: f.File, Error: f.Error, State: stateMissing}
		if !f.Missing {
			cert.State, cert.NotBefore, cert.NotAfter = stateOf(f.NotAfter, f.Error, now), api.Instant(f.NotBefore), api.Instant(f.NotAfter)
		}
		out = append(out, cert)
	}
	return out, nil
}

// States of certificates.
const (
	stateValid   = "valid"
	stateFailing = "failing"
	stateExpired = "expired"
	stateMissing = "missing"
	stateRevoked = "revoked"
)

func stateOf(notAfter time.Time, problem string, now time.Time) string {
	switch {
	case !now.Before(notAfter):
		return stateExpired
	case problem != "":
		return stateFailing
	}
	return stateValid
}

// show describes what is known of a host, without keys.
func (c *Certificates) show(host string, nodes []cluster.NodeID, now time.Time) api.Certificate {
	it := c.item(host)
	out := api.Certificate{Host: host, Source: "acme", State: stateMissing, Error: it.Error, Attempts: it.Failed, Retry: api.Instant(it.Retry)}
	if name, want := c.aliasFor(host); name != "" {
		out.Alias = string(name) + " CNAME " + string(want)
	}
	if len(nodes) > 0 {
		out.Node = c.members.NameOf(turn(it, nodes))
	}
	if it.cert != nil {
		leaf := it.cert.Leaf
		out.State, out.NotBefore, out.NotAfter = stateOf(leaf.NotAfter, it.Error, now), api.Instant(leaf.NotBefore), api.Instant(leaf.NotAfter)
		out.Renewal, out.Issuer, out.Serial = api.Instant(it.RenewAt), issuerOf(leaf), leaf.SerialNumber.Text(16)
		out.Directory = it.Terms.Directory
		if !it.Revoked.IsZero() && out.State != stateExpired {
			out.State = stateRevoked
		}
	}
	return out
}

func issuerOf(leaf *x509.Certificate) string {
	return strings.TrimSpace(strings.Join(leaf.Issuer.Organization, " ") + " " + leaf.Issuer.CommonName)
}

// Problems reports certificates that are not there or not renewed in time, long
// before clients notice.
func (c *Certificates) Problems(now time.Time) (out []api.Problem) {
	p, add := c.plan(), base.Collect(&out)
	if p == nil {
		return nil
	}
	c.mu.Lock()
	locked := c.locked
	c.mu.Unlock()
	switch {
	case c.sources.Ring() == nil && c.Config.Gateway != nil:
		add("warning", "certificates_locked", "node.secretsKeyFile", "this gateway has no certificates of the service: give node.secretsKeyFile in its node file, with the keys that the other nodes have")
		return out
	case c.sources.Ring() == nil:
		return nil
	case locked != nil:
		add("critical", "certificates_locked", "node.secretsKeyFile", "certificates of the service cannot be opened here: %v; put the keys of the other nodes into the file", locked)
	}
	for _, host := range p.Hosts {
		c.item(host).report(now, add)
	}
	return out
}

// report adds the problem that the certificate for a host has, if any.
func (it *item) report(now time.Time, add base.Add) {
	subject := "certificate/" + it.Host
	if it.cert == nil {
		if it.Error != "" {
			add("critical", "certificate_missing", subject, "there is no certificate for %s yet, so that clients are refused: %s", it.Host, it.Error)
		}
		return
	}
	leaf, left := it.cert.Leaf, it.left(now)
	expiry, cause := leaf.NotAfter.UTC().Format(time.RFC3339), cmp.Or(it.Error, "no renewal attempt has finished")
	switch {
	case left == 0:
		add("critical", "certificate_expired", subject, "not valid since %s, and not renewed: %s", expiry, cause)
	case !it.Revoked.IsZero() && it.Error != "":
		add("critical", "certificate_revoked", subject, "gateways still present the revoked certificate because ordering a replacement failed: %s", it.Error)
	case !it.Revoked.IsZero():
		add("warning", "certificate_revoked", subject, "gateways present the revoked certificate while a replacement is ordered")
	case it.Error != "":
		add("warning", "certificate_not_renewed", subject, "valid until %s, and not renewed yet after %s: %s", expiry, api.Counted(it.Failed, "attempt"), it.Error)
	case now.After(it.RenewAt) && left < min(base.ExpiresSoon, leaf.NotAfter.Sub(leaf.NotBefore)/5):
		add("warning", "certificate_expires", subject, "valid until %s, and its renewal is overdue: %s", expiry, cause)
	}
}
