package azure

import (
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"regexp"
	"slices"
	"strings"

	"meridian/configs/importing"
)

// certificate imports an entry of the service's certificate store. A certificate
// without a private key becomes a file, and any other a reference to a secret.
func (im *importer) certificate(r *resource) {
	name, ok := im.resolvedName(r, "certificate")
	if !ok {
		return
	}
	if public := publicCertificate(r.properties.get("data")); public != nil {
		file := &importing.File{Name: im.freeFileName("certificates/"+fileName(name), ".pem"), Data: public}
		im.add(clientCertificates, &element{at: r.node, name: name, body: table{{"name", name}, {"file", file.Name}}, file: file})
		return
	}
	im.addSecretCertificate(r.node, name, !empty(r.properties.get("password").v))
}

// publicCertificate converts a certificate in base64 to PEM. It returns nil for
// anything else, including PKCS #12, which may contain a private key.
func publicCertificate(n node) []byte {
	der, err := base64.StdEncoding.DecodeString(strings.Join(strings.Fields(n.text()), ""))
	if err != nil {
		return nil
	}
	if _, err := x509.ParseCertificate(der); err != nil {
		return nil
	}
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
}

// addSecretCertificate adds a certificate that the user has to store as a secret.
func (im *importer) addSecretCertificate(at node, name string, hasPassword bool) {
	secret := secretName("certificate-" + name)
	body := table{{"name", name}, {"secret", secret}}
	im.change(at, "client certificate %q is not copied; store its PEM or PFX file with: meridian secret set %s --file FILE", importing.Printable(name), secret)
	if hasPassword {
		password := secretName("password-" + name)
		body.Set("passwordSecret", password)
		im.change(at, "the password of the PFX file is not copied; store it with: meridian secret set %s", password)
	}
	im.add(clientCertificates, &element{at: at, name: name, body: body})
}

// backendCertificate converts credentials.certificateIds, or else the thumbprints in
// credentials.certificate, to tls.clientCertificate.
func (im *importer) backendCertificate(r *resource, body table) table {
	credentials := r.properties.get("credentials")
	list := credentials.get("certificateIds")
	if empty(list.v) {
		list = credentials.get("certificate")
	}
	if empty(list.v) || !im.expectShape(list, list.isList(), "a list of certificates") {
		return body
	}
	for _, other := range list.items()[1:] {
		im.refuse(other, "a backend can have only one client certificate, so the first one is used")
	}
	settings, _ := body.Get("tls").(table)
	settings.Set("clientCertificate", memberName(im, list.items()[0]))
	if len(settings) == 0 {
		return body
	}
	return append(body.Without("tls"), member{"tls", settings})
}

// referencedCertificates adds the certificates that backends and policies use but that
// the input files do not define. Exports usually leave them out.
func (im *importer) referencedCertificates() {
	storesSecrets := slices.ContainsFunc(im.elements[clientCertificates], func(e *element) bool { return e.file == nil })
	thumbprint := regexp.MustCompile(`^[0-9a-fA-F]{40}$`)
	need := func(at node, reference string) {
		name := lastName(im.literalValue(reference))
		switch {
		case name == "" || strings.ContainsAny(name, "@{") || im.taken[string(clientCertificates)+"/"+strings.ToLower(name)] != nil:
		case storesSecrets && thumbprint.MatchString(name): // it may be the thumbprint of one of those
		default:
			im.addSecretCertificate(at, name, false)
		}
	}
	for _, e := range im.elements[backends] {
		settings, _ := e.body.Get("tls").(table)
		need(e.at, settings.Text("clientCertificate"))
	}
	comments := regexp.MustCompile(`(?s)<!--.*?-->`)
	references := regexp.MustCompile(`(?:<authentication-certificate\s[^<>]*?\b(?:certificate-id|thumbprint)|\bissuer-certificate-id)\s*=\s*["']([^"']+)`)
	for _, e := range slices.Concat(im.elements[policies], im.elements[fragments], im.elements[apis]) {
		for _, one := range append([]*element{e}, e.parts...) {
			if one.file == nil {
				continue
			}
			for _, match := range references.FindAllSubmatch(comments.ReplaceAll(one.file.Data, nil), -1) {
				need(one.at, string(match[1]))
			}
		}
	}
}

// literalValue resolves text if it is a reference to a named value that is not secret.
func (im *importer) literalValue(text string) string {
	for _, e := range im.elements[namedValues] {
		if text == "{{"+e.name+"}}" {
			return e.body.Text("value")
		}
	}
	return text
}

// clientAuthOf imports the CA certificates of a service, and the host names on which it
// asks clients for a certificate.
func (im *importer) clientAuthOf(r *resource) {
	e := &element{at: r.node, name: "clientAuth"}
	var cas []byte
	for _, ca := range r.properties.get("certificates").items() {
		public := publicCertificate(ca.get("encodedCertificate"))
		if public == nil {
			im.change(ca, "the input files do not contain this CA certificate; add it to clientAuth.caFile")
		}
		cas = append(cas, public...)
	}
	if len(im.elements[clientAuth]) > 0 {
		return
	}
	if cas != nil {
		e.file = &importing.File{Name: im.freeFileName("certificates/client-ca", ".pem"), Data: cas}
		e.body.Set("caFile", e.file.Name)
		im.change(r.properties.get("certificates"), "these CAs are trusted only for clients; to trust them for a backend too, set its tls.caFile to %s", e.file.Name)
	}
	e.body.Set("hosts", unlessEmpty(im.negotiatingHosts(r.properties)))
	if len(e.body) > 0 {
		im.add(clientAuth, e)
	}
}

// negotiatingHosts returns the entries of clientAuth.hosts for a service.
func (im *importer) negotiatingHosts(service node) (hosts []any) {
	if service.get("enableClientCertificate").isTrue() {
		hosts = append(hosts, table{{"name", "*"}, {"mode", "request"}})
	}
	for _, h := range service.get("hostnameConfigurations").items() {
		switch name := h.get("hostName"); {
		case !h.get("negotiateClientCertificate").isTrue() || !strings.EqualFold(h.get("type").text(), "Proxy"):
		case name.text() == "" || hasUnresolved(name.text()):
			im.change(h, "cannot evaluate the host name that asks for client certificates; add it to clientAuth.hosts")
		default:
			hosts = append(hosts, table{{"name", name.text()}, {"mode", "request"}})
		}
	}
	return hosts
}
