package certificates

import (
	"cmp"
	"context"
	"crypto/x509"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/internal/catalogue"
	"meridian/node/base/problems"
	"meridian/node/observe/readiness"
)

// Certificates lists the service's automatic certificates in plan order, followed by
// those that this node loads from files. Optional ones are listed once they are issued.
func (c *Certificates) Certificates(context.Context) ([]api.Certificate, error) {
	var out []api.Certificate
	now := time.Now()
	if p := c.plan(); p != nil {
		nodes := c.eligibleNodes()
		for _, host := range p.Hosts {
			if cert := c.describe(host, nodes, now); cert.State != stateMissing || !p.Optional[host] {
				out = append(out, cert)
			}
		}
	}
	for _, f := range c.opts.Files() {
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

// describe converts a host's record for the admin API. It includes no keys.
func (c *Certificates) describe(host string, nodes []cluster.NodeID, now time.Time) api.Certificate {
	it := c.record(host)
	out := api.Certificate{Host: host, Source: "acme", State: stateMissing, Error: it.Error, Attempts: it.Failed, Retry: api.Instant(it.Retry)}
	if name, want := c.aliasFor(host); name != "" {
		out.Alias = string(name) + " CNAME " + string(want)
	}
	if len(nodes) > 0 {
		out.Node = c.members.NameOf(responsibleNode(it, nodes))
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

// Missing reports if the gateway has no certificate for a host because it cannot decrypt it.
func (c *Certificates) Missing() []readiness.Need {
	p := c.plan()
	if p == nil || !c.opts.Gateway || c.opts.Ring() == nil && len(c.opts.Files()) > 0 {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.opts.Ring() != nil && c.decryptErr == nil {
		return nil
	}
	for _, host := range p.Hosts {
		if name := hostName(host); c.records[name] == nil && len(c.sealed.Of(string(name))) > 0 {
			return []readiness.Need{{Key: "node.secretsKeyFile", Scope: readiness.Gateway, Why: "it cannot decrypt the certificate of " + host}}
		}
	}
	return nil
}

// Problems reports certificates that are missing, revoked or overdue for renewal, so
// that operators can act before clients notice.
func (c *Certificates) Problems(now time.Time) (out []api.Problem) {
	p, add := c.plan(), problems.Collect(&out)
	if p == nil {
		return nil
	}
	c.mu.Lock()
	locked := c.decryptErr
	c.mu.Unlock()
	switch {
	case c.opts.Ring() == nil && c.opts.Gateway:
		add(catalogue.CertificatesLocked, "node.secretsKeyFile", "this gateway cannot use the service's certificates because it has no key to decrypt them; set node.secretsKeyFile to a file with the same keys as on the other nodes").Severity = catalogue.Warning
		return out
	case c.opts.Ring() == nil:
		return nil
	case locked != nil:
		add(catalogue.CertificatesLocked, "node.secretsKeyFile", "this node cannot decrypt the service's certificates (%v); copy the other nodes' keys into its node.secretsKeyFile", locked)
	}
	for _, host := range p.Hosts {
		if it := c.record(host); it.cert != nil {
			it.report(c.opts.TimeFor(now, it.cert.Leaf.NotBefore, it.cert.Leaf.NotAfter), add)
		} else if !p.Optional[host] {
			it.report(now, add)
		} else if it.Error != "" {
			add(catalogue.CertificateMissing, "certificate/"+host, "there is no certificate for %s, which matters only if clients use TLS with that name: %s", host, it.Error).Severity = catalogue.Info
		}
	}
	return out
}

// report adds the problem with this host's certificate, if there is one.
// A renewal that is overdue but has not failed is reported only during the last problems.ExpiresSoon of the
// certificate's lifetime, or during the last fifth if that is shorter.
func (it *hostRecord) report(now time.Time, add problems.Add) {
	subject := "certificate/" + it.Host
	if it.cert == nil {
		if it.Error != "" {
			add(catalogue.CertificateMissing, subject, "there is no certificate for %s yet, so TLS connections to it fail: %s", it.Host, it.Error)
		}
		return
	}
	leaf, left := it.cert.Leaf, it.validFor(now)
	expiry, cause := leaf.NotAfter.UTC().Format(time.RFC3339), cmp.Or(it.Error, "no renewal attempt has finished")
	switch {
	case left == 0:
		add(catalogue.CertificateExpired, subject, "the certificate expired at %s and has not been renewed: %s", expiry, cause)
	case !it.Revoked.IsZero() && it.Error != "":
		add(catalogue.CertificateRevoked, subject, "gateways still present the revoked certificate because ordering a replacement failed: %s", it.Error)
	case !it.Revoked.IsZero():
		add(catalogue.CertificateRevoked, subject, "gateways present the revoked certificate while a replacement is ordered").Severity = catalogue.Warning
	case it.Error != "":
		add(catalogue.CertificateNotRenewed, subject, "the certificate expires at %s and has not been renewed after %s: %s", expiry, api.Counted(it.Failed, "attempt"), it.Error)
	case now.After(it.RenewAt) && left < min(problems.ExpiresSoon, leaf.NotAfter.Sub(leaf.NotBefore)/5):
		add(catalogue.CertificateExpires, subject, "the certificate expires at %s and its renewal is overdue: %s", expiry, cause)
	}
}
