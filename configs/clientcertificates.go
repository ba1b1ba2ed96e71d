package configs

import (
	"bytes"
	"slices"
	"strings"

	"meridian/gateway/mtls"
	"meridian/internal/certfile"
)

// clientCertificates compiles the named client certificates.
func (c *compiler) clientCertificates() {
	c.out.MutualTLS = &mtls.Config{}
	taken := map[string]int{}
	for i := range c.doc.ClientCertificates {
		d, p := &c.doc.ClientCertificates[i], top("clientCertificates").item(i)
		if strings.ContainsAny(d.Name, "*#&+:<>?/\\") || !isPrintable(d.Name) {
			c.r.fail(p.key("name"), "%s contains a character that is not allowed; use letters, digits, dots, dashes and underscores", quote(d.Name))
		}
		c.r.unique(taken, lower(d.Name), i, p.key("name"), "%s is already the name of clientCertificates[%d]; names must be unique", quote(d.Name))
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
func (c *compiler) loadClientCertificate(d *ClientCertificateDocument, p *path) *mtls.Certificate {
	c.checkCertificateSources(d, p)
	chain, public := c.publicCertificate(d.File, p.key("file"))
	if d.Secret == "" {
		return public
	}
	value, password := c.secret(d.Secret, p.key("secret")), c.secret(d.PasswordSecret, p.key("passwordSecret"))
	if c.r.hasErrorWithin(p) || c.isPlaceholder(d.Secret, value) || c.isPlaceholder(d.PasswordSecret, password) {
		return nil
	}
	cert, err := mtls.Parse(append(chain, value...), password)
	switch {
	case err != nil:
		c.r.fail(p.key("secret"), "cannot load the certificate from secret %s: %v", quote(d.Secret), err)
	case cert.TLS == nil && d.File != "":
		c.r.fail(p.key("secret"), "secret %s must contain the PEM private key of %s%s", quote(d.Secret), quote(d.File), certfile.ConversionHint([]byte(value)))
	}
	return cert
}

func (c *compiler) checkCertificateSources(d *ClientCertificateDocument, p *path) {
	switch {
	case c.r.hasErrorWithin(p):
	case d.Secret == "" && d.File == "":
		c.r.fail(p, "secret, file or both must be set")
	case d.PasswordSecret != "" && d.File != "":
		c.r.fail(p.key("passwordSecret"), "cannot be combined with file, because it applies only to a PKCS #12 file in secret")
	}
}

// publicCertificate reads a certificate file of the bundle. It returns the PEM text,
// which ends with a line break, and the certificate.
func (c *compiler) publicCertificate(name string, p *path) ([]byte, *mtls.Certificate) {
	f := c.bundle.file(name)
	if f == nil || !c.rejectPrivateKey(f, p) {
		return nil, nil
	}
	cert, err := mtls.Parse(f.Data, "")
	if err != nil || !bytes.Contains(f.Data, []byte("-----BEGIN ")) {
		c.r.fail(p, "%s must contain a certificate chain in PEM format (a secret can also hold a PKCS #12 file)%s", quote(name), certfile.ConversionHint(f.Data))
		return nil, nil
	}
	return slices.Concat(f.Data, []byte("\n")), cert
}

// rejectPrivateKey reports an error and returns false if f contains a private key.
func (c *compiler) rejectPrivateKey(f *File, p *path) bool {
	if mtls.HasPrivateKey(f.Data) {
		c.r.fail(p, "%s contains a private key, which anyone who can read the plan would see; remove it from the file, and store keys with: meridian secret set", quote(f.Name))
		return false
	}
	return true
}

// isPlaceholder reports whether the value that compiler.secret returned only stands in
// for a secret that is not available.
func (c *compiler) isPlaceholder(name, value string) bool {
	return name != "" && (value == placeholder || c.options.Missing != nil && c.options.Missing(name))
}

// clientCertificate returns the certificate that is to be presented to a server, and
// adds its secrets to usedSecrets. It returns nil if reference is empty. The TLS field
// of the result is nil if this node cannot read the secret.
func (c *compiler) clientCertificate(reference string, p *path) *mtls.Certificate {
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
		c.r.fail(p, "unknown client certificate %s; %s", quote(reference), suggest(reference, names, "clientCertificates"))
		return nil
	}
	i := slices.Index(all.Certificates, cert)
	d := &c.doc.ClientCertificates[i]
	switch {
	case d.Secret == "":
		c.r.fail(p, "client certificate %s has no private key; store the key as a secret and set clientCertificates[%d].secret", quote(d.Name), i)
	case cert.Leaf != nil && cert.TLS == nil:
		c.r.fail(top("clientCertificates").item(i).key("secret"), "secret %s must also contain the private key, because %s presents the certificate", quote(d.Secret), p)
	}
	c.usedSecrets = append(c.usedSecrets, d.Secret)
	if d.PasswordSecret != "" {
		c.usedSecrets = append(c.usedSecrets, d.PasswordSecret)
	}
	return cert
}

// backendCertificate returns the client certificate of a backend, which is named either
// by tls.clientCertificate or by one of Azure's keys under credentials.
func (c *compiler) backendCertificate(d *BackendDocument, p *path) *mtls.Certificate {
	reference, at := d.TLS.ClientCertificate, p.key("tls").key("clientCertificate")
	choose := func(key string, list []string) {
		for i, item := range list {
			here := p.key("credentials").key(key).item(i)
			if reference != "" {
				c.r.fail(here, "cannot be combined with %s, because a backend has only one client certificate", at)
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
