package policy

import (
	"bytes"
	"context"
	"crypto/x509"
	"errors"
	"net/http"
	"slices"
	"strings"

	"meridian/gateway/mtls"
)

// maxIdentities is the number of identities that API Management allows.
const maxIdentities = 10

// clientCertificateKind is <validate-client-certificate>.
func clientCertificateKind() kind {
	var attributes []attr
	for _, name := range []string{"validate-revocation", "validate-trust", "validate-not-before", "validate-not-after", "ignore-error"} {
		attributes = append(attributes, attr{name: name, want: wantBool})
	}
	return kind{name: "validate-client-certificate", in: in(inbound), content: elements, attributes: attributes, compile: compileClientCertificate}
}

// certificateCheck is a <validate-client-certificate>.
type certificateCheck struct {
	skip        mtls.Skip
	ignoreError bool
	identities  []terms // a certificate must match all claims of one of them, if there are any
}

func compileClientCertificate(c *compiler, e *element, t terms) runner {
	c.reads.Add("context.Request.Certificate")
	off := func(name string) bool { return !t[name].isTrue(nil, true) }
	o := &certificateCheck{
		skip:        mtls.Skip{NotBefore: off("validate-not-before"), NotAfter: off("validate-not-after"), Trust: off("validate-trust"), Revocation: off("validate-revocation")},
		ignoreError: t["ignore-error"].isTrue(nil, false),
	}
	ok := c.only(e, "identities")
	for _, group := range e.children {
		ok = ok && c.known(group, nil) && c.only(group, "identity")
		for _, child := range group.children {
			ok = ok && c.room(child) && o.addIdentity(c, child)
		}
	}
	if !ok {
		return nil
	}
	o.warn(c, e)
	return o.run
}

// warn reports settings with which the element accepts or rejects more certificates
// than its author is likely to expect.
func (o *certificateCheck) warn(c *compiler, e *element) {
	forgeable := func(t terms) bool {
		return t["thumbprint"] == nil && t["issuer-thumbprint"] == nil && t["issuer-certificate-id"] == nil
	}
	switch all := c.o.mutualTLS(); {
	case o.skip.Trust && (len(o.identities) == 0 || slices.ContainsFunc(o.identities, forgeable)):
		c.warn(e.src, e.at, "validate-trust is false, so anyone can create a certificate that passes; give every identity a thumbprint, issuer-thumbprint or issuer-certificate-id")
	case all == nil:
	case !o.skip.Trust && all.Trust == nil:
		c.warn(e.src, e.at, "every certificate is rejected, because no CA is trusted; set clientAuth.caFile in the service document")
	case !o.skip.Revocation && len(all.Trust.RevocationLists()) == 0:
		c.warn(e.src, e.at, "revocation is not checked online, so certificates that name a CRL or OCSP address are rejected; set clientAuth.crlFile in the service document, or validate-revocation=\"false\"")
	}
}

// claim is an attribute of <identity>.
type claim struct {
	name    string
	matches func(r *run, chain []*x509.Certificate, t *term) bool
}

func claims() []claim {
	ofLeaf := func(matches func(c *x509.Certificate, value string) bool) func(*run, []*x509.Certificate, *term) bool {
		return func(r *run, chain []*x509.Certificate, t *term) bool {
			value := t.text(r)
			return value != "" && matches(chain[0], value)
		}
	}
	return []claim{
		{"thumbprint", ofLeaf(mtls.HasThumbprint)},
		{"serial-number", ofLeaf(mtls.HasSerialNumber)},
		{"common-name", ofLeaf(func(c *x509.Certificate, value string) bool {
			return mtls.SameText(mtls.NameAttribute(c.RawSubject, "CN"), value)
		})},
		{"subject", ofLeaf(func(c *x509.Certificate, value string) bool { return isName(c.RawSubject, value) })},
		{"dns-name", ofLeaf(func(c *x509.Certificate, value string) bool {
			return slices.ContainsFunc(c.DNSNames, func(name string) bool { return mtls.SameText(name, value) })
		})},
		{"issuer-subject", ofLeaf(func(c *x509.Certificate, value string) bool { return isName(c.RawIssuer, value) })},
		{"issuer-thumbprint", hasIssuerThumbprint},
		{"issuer-certificate-id", func(r *run, chain []*x509.Certificate, t *term) bool {
			issuer, err := r.namedCertificate(t)
			must(err)
			return isIssuer(issuer.Leaf, chain[0])
		}},
	}
}

func isName(der []byte, text string) bool {
	name, err := mtls.ParseName(text)
	return err == nil && name.Matches(der)
}

// isIssuer reports whether issuer has signed c. Anyone can send a CA's certificate
// along with their own, so its presence in the chain proves nothing.
func isIssuer(issuer, c *x509.Certificate) bool {
	return bytes.Equal(issuer.RawSubject, c.RawIssuer) && c.CheckSignatureFrom(issuer) == nil
}

// hasIssuerThumbprint looks for the issuer among the certificates that the client sent,
// the trusted CAs and the named certificates.
func hasIssuerThumbprint(r *run, chain []*x509.Certificate, t *term) bool {
	thumbprint, all := t.text(r), r.x.Deployment.MutualTLS
	candidates := slices.Concat(chain[1:], all.ClientTrust().CAs())
	if named := all.Find(thumbprint); named != nil && named.Leaf != nil {
		candidates = append(candidates, named.Leaf)
	}
	return slices.ContainsFunc(candidates, func(c *x509.Certificate) bool { return mtls.HasThumbprint(c, thumbprint) && isIssuer(c, chain[0]) })
}

// addIdentity compiles an <identity>.
func (o *certificateCheck) addIdentity(c *compiler, e *element) bool {
	var table []attr
	for _, claim := range claims() {
		table = append(table, attr{name: claim.name, code: true, want: wantName})
	}
	t, ok := c.terms(e, table)
	switch {
	case !ok || !c.holds(e, nothing):
	case len(o.identities) == maxIdentities:
		c.refuse(e.src, e.at, "<identities> can contain at most %d identities", maxIdentities)
	case len(t) == 0:
		c.refuse(e.src, e.at, "<identity> must have at least one attribute, such as thumbprint or subject")
	case t["issuer-certificate-id"] != nil && (t["issuer-subject"] != nil || t["issuer-thumbprint"] != nil):
		c.refuse(e.src, e.at, "issuer-certificate-id cannot be combined with issuer-subject or issuer-thumbprint")
	default:
		for _, value := range t {
			c.checkClaim(value)
		}
		o.identities = append(o.identities, t)
		return true
	}
	return false
}

// checkClaim reports a literal claim that no certificate can match.
func (c *compiler) checkClaim(t *term) {
	switch name, value := t.attr.name, t.constant(); {
	case value == "" || c.isSecret(t):
	case name == "issuer-certificate-id":
		c.namedCertificate(t)
	case strings.HasSuffix(name, "thumbprint") && !mtls.IsThumbprint(value):
		c.warn(t.src, t.at, "%s %q never matches; it must have 40 hexadecimal digits for SHA-1, or 64 for SHA-256", name, value)
	case strings.HasSuffix(name, "subject"):
		if _, err := mtls.ParseName(value); err != nil {
			c.warn(t.src, t.at, "%s never matches, because %v", name, err)
		}
	}
}

// run rejects a request whose certificate fails the check. With ignore-error, the failure appears only in the
// trace.
func (o *certificateCheck) run(_ context.Context, r *run) error {
	failure := o.check(r)
	switch {
	case failure == nil:
		return r.did("the client certificate is valid")
	case o.ignoreError:
		return r.did("ignored: " + failure.Message)
	}
	return failure
}

// check returns why the client's certificate is rejected, or nil if it is accepted.
func (o *certificateCheck) check(r *run) *Failure {
	state := r.x.Request.HTTP.TLS
	if state == nil || len(state.PeerCertificates) == 0 {
		return &Failure{Reason: "ClientCertificateNotFound", Message: "Client certificate missing.", Text: "Client certificate missing", Status: http.StatusUnauthorized}
	}
	chain := state.PeerCertificates
	if err := r.x.Deployment.MutualTLS.ClientTrust().Verify(chain, r.now(), o.skip); err != nil {
		return verificationFailure(err)
	}
	if len(o.identities) > 0 && !slices.ContainsFunc(o.identities, func(t terms) bool { return hasIdentity(r, chain, t) }) {
		return invalidCertificate("ClientCertificateIdentityNotMatched", "Certificate does not match any of allowed identities.")
	}
	return nil
}

// hasIdentity reports whether a certificate matches all attributes of one <identity>. A certificate needs to
// match only one of a policy's identities.
func hasIdentity(r *run, chain []*x509.Certificate, identity terms) bool {
	for _, claim := range claims() {
		if t := identity[claim.name]; t != nil && !claim.matches(r, chain, t) {
			return false
		}
	}
	return true
}

// verificationFailure converts an error of mtls.Trust.Verify.
// A certificate whose revocation status is unknown also gets the reason ClientCertificateNotTrusted.
func verificationFailure(err error) *Failure {
	reason := "ClientCertificateNotTrusted"
	switch {
	case errors.Is(err, mtls.ErrNotYetValid):
		reason = "ClientCertificateNotYetValid"
	case errors.Is(err, mtls.ErrExpired):
		reason = "ClientCertificateExpired"
	case errors.Is(err, mtls.ErrRevoked):
		reason = "ClientCertificateRevoked"
	}
	message := err.Error()
	f := invalidCertificate(reason, strings.ToUpper(message[:1])+message[1:]+".")
	if errors.Is(err, mtls.ErrListExpired) {
		f.Status, f.Refusal, f.Text = http.StatusServiceUnavailable, "crl_expired", "The client certificate cannot be checked"
	}
	return f
}

func invalidCertificate(reason, message string) *Failure {
	return &Failure{Reason: reason, Message: message, Text: "Invalid client certificate", Status: http.StatusUnauthorized}
}
