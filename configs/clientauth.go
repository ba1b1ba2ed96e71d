package configs

import (
	"slices"
	"strings"

	"meridian/gateway/mtls"
	"meridian/gateway/pipeline"
	"meridian/gateway/policy"
)

// clientAuth compiles the rules for the certificates of clients.
func (c *compiler) clientAuth() {
	d, p := c.doc.ClientAuth, top("clientAuth")
	if d == nil {
		return
	}
	out := c.out.MutualTLS
	out.Trust, out.Hosts = c.clientTrust(d, p), mtls.Hosts{}
	taken := map[string]int{}
	for i, h := range d.Hosts {
		at, name := p.key("hosts").item(i), strings.TrimSuffix(lower(h.Name), ".")
		if name != "*" && !isHostName(strings.TrimPrefix(name, "*.")) && !c.r.hasError(at.key("name")) {
			c.r.fail(at.key("name"), "%s must be a host name without a port, such as api.example.com or *.example.com, or * for all hosts", quote(h.Name))
		}
		c.r.unique(taken, name, i, at.key("name"), "%s is already listed as hosts[%d]", quote(h.Name))
		if h.Mode == "require" && d.CAFile == "" {
			c.r.fail(at.key("mode"), "require needs clientAuth.caFile, the file of the CAs that sign the certificates of clients")
		}
		out.Hosts[name] = map[string]mtls.Mode{"request": mtls.Request, "require": mtls.Require}[h.Mode]
	}
}

// clientTrust returns the CAs and revocation lists for the certificates of clients, or
// nil if there are none.
func (c *compiler) clientTrust(d *ClientAuthDocument, p *path) *mtls.Trust {
	if d.CAFile == "" && d.CRLFile != "" {
		c.r.fail(p.key("crlFile"), "requires caFile, the file of the CAs that sign the revocation lists")
	}
	cas := c.bundle.file(d.CAFile)
	if cas == nil || !c.rejectPrivateKey(cas, p.key("caFile")) {
		return nil
	}
	trust, err := mtls.NewTrust(cas.Data, nil)
	if err != nil {
		c.r.fail(p.key("caFile"), "cannot use %s: %v", quote(d.CAFile), err)
		return nil
	}
	if lists := c.bundle.file(d.CRLFile); lists != nil {
		if trust, err = mtls.NewTrust(cas.Data, append([]byte{}, lists.Data...)); err != nil {
			c.r.fail(p.key("crlFile"), "cannot use %s: %v", quote(d.CRLFile), err)
		}
	}
	return trust
}

// askForPolicies makes the gateways ask for a client certificate on the hosts of each
// API whose policies read it. Azure asks when such a policy runs, which TLS 1.3 and
// HTTP/2 do not allow.
func (c *compiler) askForPolicies() {
	hosts := mtls.Hosts{}
	for i := range c.out.APIs {
		api := &c.out.APIs[i]
		if !readsClientCertificate(api) {
			continue
		}
		for _, host := range api.Hosts {
			hosts[host] = mtls.Request
		}
		if len(api.Hosts) > 0 {
			continue
		}
		if len(hosts) == 0 && len(c.out.MutualTLS.Hosts) == 0 {
			c.r.warn(top("apis").item(i), "its policies read the client certificate, so clients of all host names are asked for one, and browsers may prompt their users; set hosts on the API, or set clientAuth.hosts")
		}
		hosts["*"] = mtls.Request
	}
	if hosts["*"] == mtls.Request && c.out.Learning.ServesBeacon() {
		hosts["*.regional."+string(c.zone)] = mtls.None // browsers contact these names for the beacon
	}
	c.out.MutualTLS.PolicyHosts = hosts
}

func readsClientCertificate(api *pipeline.API) bool {
	return api.Program.ReadsClientCertificate() || slices.ContainsFunc(api.Operations, func(o pipeline.Operation) bool { return o.Program.ReadsClientCertificate() }) ||
		slices.ContainsFunc(api.Products, func(p *pipeline.Product) bool { return policy.Link(p.Policies).ReadsClientCertificate() })
}
