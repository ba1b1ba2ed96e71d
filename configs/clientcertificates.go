package configs

import (
	"bytes"
	"cmp"
	"crypto/x509"
	"encoding/pem"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"meridian/configs/netparse"
	"meridian/configs/yamldoc"
	"meridian/gateway/mtls"
	"meridian/internal/certfile"
	"meridian/routing"
)

// clientCertificates compiles the named client certificates.
func (c *secretCompiler) clientCertificates() {
	c.out.MutualTLS = &mtls.Config{}
	taken := map[string]int{}
	for i := range c.doc.ClientCertificates {
		d, p := &c.doc.ClientCertificates[i], yamldoc.Top("clientCertificates").Item(i)
		if strings.ContainsAny(d.Name, "*#&+:<>?/\\") || !isPrintable(d.Name) {
			c.r.Fail(p.Key("name"), "%s contains a character that is not allowed; use letters, digits, dots, dashes and underscores", yamldoc.Quote(d.Name))
		}
		c.r.Unique(taken, lower(d.Name), i, p.Key("name"), "%s is already the name of clientCertificates[%d]; names must be unique", yamldoc.Quote(d.Name))
		cert := c.loadClientCertificate(d, p)
		if cert == nil {
			cert = &mtls.Certificate{}
		}
		cert.Name = d.Name
		c.out.MutualTLS.Certificates = append(c.out.MutualTLS.Certificates, cert)
	}
}

// loadClientCertificate reads a certificate from its file and its secrets. It returns
// nil if there is an error, or if the value of a secret is not available.
func (c *secretCompiler) loadClientCertificate(d *ClientCertificateDocument, p *yamldoc.Path) *mtls.Certificate {
	c.checkCertificateSources(d, p)
	chain, public := c.publicCertificate(d.File, p.Key("file"))
	if d.Secret == "" {
		return public
	}
	value, password := c.value(d.Secret, p.Key("secret")), c.value(d.PasswordSecret, p.Key("passwordSecret"))
	if c.r.HasErrorWithin(p) || c.isPlaceholder(d.Secret, value) || c.isPlaceholder(d.PasswordSecret, password) {
		return nil
	}
	cert, err := mtls.Parse(append(chain, value...), password)
	switch {
	case err != nil:
		c.r.Fail(p.Key("secret"), "cannot load the certificate from secret %s: %v", yamldoc.Quote(d.Secret), err)
	case cert.TLS == nil && d.File != "":
		c.r.Fail(p.Key("secret"), "secret %s must contain the PEM private key of %s%s", yamldoc.Quote(d.Secret), yamldoc.Quote(d.File), certfile.ConversionHint([]byte(value)))
	}
	return cert
}

func (c *secretCompiler) checkCertificateSources(d *ClientCertificateDocument, p *yamldoc.Path) {
	switch {
	case c.r.HasErrorWithin(p):
	case d.Secret == "" && d.File == "":
		c.r.Fail(p, "secret, file or both must be set")
	case d.PasswordSecret != "" && d.File != "":
		c.r.Fail(p.Key("passwordSecret"), "cannot be combined with file, because it applies only to a PKCS #12 file in secret")
	}
}

// publicCertificate reads a certificate file of the bundle. It returns the PEM text,
// which ends with a line break, and the certificate.
func (c *secretCompiler) publicCertificate(name string, p *yamldoc.Path) ([]byte, *mtls.Certificate) {
	f := c.bundle.File(name)
	if f == nil || !c.rejectPrivateKey(f, p) || !c.r.Check(p, certfile.CheckBlocks(f.Data)) {
		return nil, nil
	}
	cert, err := mtls.Parse(f.Data, "")
	if err != nil || !bytes.Contains(f.Data, []byte("-----BEGIN ")) {
		c.r.Fail(p, "%s must contain a certificate chain in PEM format (a secret can also hold a PKCS #12 file)%s", yamldoc.Quote(name), certfile.ConversionHint(f.Data))
		return nil, nil
	}
	return slices.Concat(f.Data, []byte("\n")), cert
}

// rejectPrivateKey reports an error and returns false if f contains a private key.
func (c *secretCompiler) rejectPrivateKey(f *File, p *yamldoc.Path) bool {
	if mtls.HasPrivateKey(f.Data) {
		c.r.Fail(p, "%s contains a private key, which anyone who can read the plan would see; remove it from the file, and store keys with: meridian secret set", yamldoc.Quote(f.Name))
		return false
	}
	return true
}

// isPlaceholder reports whether the value that secretCompiler.value returned only stands in
// for a secret that is not available.
func (c *secretCompiler) isPlaceholder(name, value string) bool {
	return name != "" && (value == placeholder || c.options.Missing != nil && c.options.Missing(name))
}

// clientCertificate returns the certificate that is to be presented to a server, and
// adds its secrets to c.used. It returns nil if reference is empty. The TLS field
// of the result is nil if this node cannot read the secret.
func (c *secretCompiler) clientCertificate(reference string, p *yamldoc.Path) *mtls.Certificate {
	if reference == "" {
		return nil
	}
	c.references++
	all := c.out.MutualTLS
	cert := all.Find(reference)
	if cert == nil && all.MayHave(reference) {
		cert = all.Certificates[slices.IndexFunc(all.Certificates, func(other *mtls.Certificate) bool { return other.Leaf == nil })]
	}
	if cert == nil {
		var names []string
		for _, other := range all.Certificates {
			names = append(names, other.Name)
		}
		slices.Sort(names)
		c.r.Fail(p, "unknown client certificate %s; %s", yamldoc.Quote(reference),
			suggest(reference, names, "clientCertificates"))
		return nil
	}
	i := slices.Index(all.Certificates, cert)
	d := &c.doc.ClientCertificates[i]
	switch {
	case d.Secret == "":
		c.r.Fail(p, "client certificate %s has no private key; store the key as a secret and set clientCertificates[%d].secret", yamldoc.Quote(d.Name), i)
	case cert.Leaf != nil && cert.TLS == nil:
		c.r.Fail(yamldoc.Top("clientCertificates").Item(i).Key("secret"), "secret %s must also contain the private key, because %s presents the certificate", yamldoc.Quote(d.Secret), p)
	}
	c.used = append(c.used, d.Secret)
	if d.PasswordSecret != "" {
		c.used = append(c.used, d.PasswordSecret)
	}
	return cert
}

// backendCertificate returns the client certificate of a backend, which is named either
// by tls.clientCertificate or by one of Azure's keys under credentials.
func (c *secretCompiler) backendCertificate(d *BackendDocument, p *yamldoc.Path) *mtls.Certificate {
	reference, at := d.TLS.ClientCertificate, p.Key("tls").Key("clientCertificate")
	choose := func(key string, list []string) {
		for i, item := range list {
			here := p.Key("credentials").Key(key).Item(i)
			if reference != "" {
				c.r.Fail(here, "cannot be combined with %s, because a backend has only one client certificate", at)
				continue
			}
			reference, at = item, here
		}
	}
	if d.Credentials != nil {
		choose("certificateIds", d.Credentials.CertificateIDs)
		choose("certificate", d.Credentials.Certificate)
	}
	return c.clientCertificate(reference, at)
}

// caFile returns the content of a PEM file in the bundle, which is empty if there is no
// such file. It reports an error if the file has no valid certificate, and a warning if some
// of its blocks are invalid.
func (c *secretCompiler) caFile(name string, p *yamldoc.Path) caBundle {
	if name != "" {
		c.references++
	}
	f := c.bundle.File(name)
	if f == nil {
		return caBundle{}
	}
	ca, known := c.caBundles[name]
	if !known {
		ca = parseCABundle(f.Data)
		c.caBundles[name] = ca
	}
	usable, all := ca.usable, ca.blocks
	switch {
	case usable == 0:
		c.r.Fail(p, "%s contains no PEM certificate%s", yamldoc.Quote(name), certfile.ConversionHint(f.Data))
	case usable < all:
		c.r.Warn(p, "%s: %d of its %d PEM blocks are not valid certificates and are ignored", yamldoc.Quote(name),
			all-usable, all)
	}
	return ca
}

// caBundle is a PEM file with CA certificates. The backends and probes that use it share one copy.
type caBundle struct {
	data           []byte
	text           string // the same as data
	blocks, usable int
}

func parseCABundle(data []byte) caBundle {
	ca := caBundle{data: bytes.Clone(data), text: string(data), blocks: bytes.Count(data, []byte("-----BEGIN "))}
	for block, rest := pem.Decode(data); block != nil; block, rest = pem.Decode(rest) {
		if _, err := x509.ParseCertificate(block.Bytes); err == nil && block.Type == "CERTIFICATE" && len(block.Headers) == 0 {
			ca.usable++
		}
	}
	return ca
}

// clientAuth compiles the rules for the certificates of clients.
func (c *secretCompiler) clientAuth() {
	d, p := c.doc.ClientAuth, yamldoc.Top("clientAuth")
	if d == nil {
		return
	}
	out := c.out.MutualTLS
	out.Trust, out.Hosts = c.clientTrust(d, p), mtls.Hosts{}
	taken := map[string]int{}
	for i, h := range d.Hosts {
		at, name := p.Key("hosts").Item(i), strings.TrimSuffix(lower(h.Name), ".")
		if name != "*" && !netparse.IsHostName(strings.TrimPrefix(name, "*.")) && !c.r.HasError(at.Key("name")) {
			c.r.Fail(at.Key("name"), "%s must be a host name without a port, such as api.example.com or *.example.com, or * for all hosts", yamldoc.Quote(h.Name))
		}
		c.r.Unique(taken, name, i, at.Key("name"), "%s is already listed as hosts[%d]", yamldoc.Quote(h.Name))
		if h.Mode == "require" && d.CAFile == "" {
			c.r.Fail(at.Key("mode"), "require needs clientAuth.caFile, the file of the CAs that sign the certificates of clients")
		}
		out.Hosts[name] = map[string]mtls.Mode{"request": mtls.Request, "require": mtls.Require}[h.Mode]
	}
}

// warnOfRefusedChecks reports the profiles whose checks of the gateways lack a client certificate that clientAuth requires.
func (c *monitorCompiler) warnOfRefusedChecks(endpoints []*probedEndpoint) {
	if len(c.out.MutualTLS.Hosts) == 0 {
		return
	}
	warned := map[routing.ProfileID]bool{}
	examine := func(profile routing.ProfileID, doc MonitorDocument, host string) {
		check := c.checks.addressCheck(doc, &Gateway{Registered: true, TLS: true}, host, gatewayCheck)
		host = lower(strings.TrimSuffix((&url.URL{Host: check.Host}).Hostname(), "."))
		path, _, _ := strings.Cut(check.Path, "?")
		exempt := !check.Protocol.IsHTTP() || path == statusPath || check.Accepts(http.StatusForbidden)
		presents := check.Protocol.UsesTLS() && doc.TLS.ClientCertificate != ""
		if !exempt && !presents && !warned[profile] && c.out.MutualTLS.ModeOf(host) == mtls.Require {
			warned[profile] = true
			c.r.Warn(c.profiles.origins[profile].at, "gateways may refuse its health check, because clientAuth requires "+
				"a client certificate for %s; use HTTPS, and set monitorConfig.tls.clientCertificate", host)
		}
	}
	if profile, ok := c.profiles.byName[c.gatewayName()]; ok {
		examine(routing.ProfileID(profile), c.profiles.gatewayMonitorConfig(), c.out.HostOf(c.gatewayName()))
	}
	for _, e := range endpoints {
		if e.ownCheck && e.doc.Host == "" && e.doc.hasRequest() {
			doc, host, _ := c.locationCheck(e)
			examine(e.profile, doc, host)
		}
	}
}

// clientTrust returns the CAs and revocation lists for the certificates of clients, or
// nil if there are none.
func (c *secretCompiler) clientTrust(d *ClientAuthDocument, p *yamldoc.Path) *mtls.Trust {
	if d.CAFile == "" && d.CRLFile != "" {
		c.r.Fail(p.Key("crlFile"), "requires caFile, the file of the CAs that sign the revocation lists")
	}
	cas := c.bundle.File(d.CAFile)
	if cas == nil || !c.rejectPrivateKey(cas, p.Key("caFile")) {
		return nil
	}
	trust, err := mtls.NewTrust(cas.Data, nil)
	if err = cmp.Or(certfile.CheckBlocks(cas.Data), err); err != nil {
		c.r.Fail(p.Key("caFile"), "cannot use %s: %v", yamldoc.Quote(d.CAFile), err)
		return nil
	}
	if lists := c.bundle.File(d.CRLFile); lists != nil {
		if trust, err = mtls.NewTrust(cas.Data, append([]byte{}, lists.Data...)); err != nil {
			c.r.Fail(p.Key("crlFile"), "cannot use %s: %v", yamldoc.Quote(d.CRLFile), err)
		}
	}
	return trust
}
