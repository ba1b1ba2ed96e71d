package policy

import (
	"context"
	"crypto/sha256"
	"fmt"
	"net/http"
	"slices"
	"sync"

	"meridian/gateway/mtls"
)

// backendCertificateKind is <authentication-certificate>. It sets the client
// certificate that is presented to the backend.
// The certificate applies to all members of a pool.
func backendCertificateKind() kind {
	return kind{
		name: "authentication-certificate", in: in(inbound),
		attributes: []attr{
			{name: "certificate-id", code: true, want: wantName, refers: RefCertificate},
			{name: "thumbprint", code: true, want: wantName, refers: RefCertificate},
			{name: "body", code: true, want: wantName},
			{name: "password", code: true},
		},
		compile: compileBackendCertificate,
	}
}

func compileBackendCertificate(c *compiler, e *element, t terms) runner {
	given := slices.DeleteFunc([]*term{t["certificate-id"], t["thumbprint"], t["body"]}, func(t *term) bool { return t == nil })
	if len(given) != 1 {
		c.refuse(e.src, e.at, "<%s> must have exactly one of certificate-id, thumbprint and body", e.name)
		return nil
	}
	source := given[0]
	if source == t["body"] {
		if source.constant() != "" && !source.hasSecret() {
			c.warn(source.src, source.at, "body contains a private key that anyone who can read the plan can see; store the certificate as a secret and use certificate-id")
		}
		return (&suppliedCertificate{body: source, password: t["password"]}).run
	}
	if password := t["password"]; password != nil {
		c.refuse(password.src, password.at, "password can only be used together with body")
		return nil
	}
	if cert := c.namedCertificate(source); cert != nil && cert.Leaf != nil && cert.TLS == nil {
		c.refuse(source.src, source.at, "client certificate %q has no private key, so it cannot be presented to a backend", cert.Name)
	}
	return func(_ context.Context, r *run) error {
		cert, err := r.namedCertificate(source)
		if err != nil {
			return err
		}
		return r.present(cert)
	}
}

// namedCertificate checks a literal reference to a certificate of the service document,
// and returns the certificate if it is known.
func (c *compiler) namedCertificate(t *term) *mtls.Certificate {
	reference, all := t.constant(), c.o.mutualTLS()
	if reference == "" || all == nil || c.isSecret(t) {
		return nil
	}
	cert := all.Find(reference)
	if cert == nil && !all.MayHave(reference) {
		c.refuse(t.src, t.at, "%s %q does not match any entry of clientCertificates in the service document", t.attr.name, reference)
	}
	if cert == nil || cert.Leaf == nil {
		c.depend(t, Dependency{Kind: NeedsSecret, Name: reference})
	}
	return cert
}

// isSecret reports whether a literal is the value of a secret, which may be only a
// placeholder when the document is checked.
func (c *compiler) isSecret(t *term) bool { return slices.Contains(t.src.secrets, t.literal) }

// namedCertificate returns the certificate of the service document that t refers to.
func (r *run) namedCertificate(t *term) (*mtls.Certificate, error) {
	reference, all := t.name(r), r.x.Deployment.MutualTLS
	switch cert := all.Find(reference); {
	case cert != nil && cert.Leaf != nil:
		return cert, nil
	case cert != nil || all.MayHave(reference):
		return nil, &Failure{Reason: ReasonMissing, Message: "The secret of a client certificate has not been set.", Status: http.StatusServiceUnavailable}
	}
	return nil, &valueError{fmt.Sprintf("%s %q does not match any client certificate", t.attr.name, clip(reference))}
}

// present makes cert the client certificate for the backend, or for the external call that
// is being built.
func (r *run) present(cert *mtls.Certificate) error {
	if cert.TLS == nil {
		return &valueError{fmt.Sprintf("client certificate %s has no private key", cert)}
	}
	if r.call != nil {
		r.call.options.Certificate = cert
	} else {
		r.x.BackendCertificate = cert
	}
	if r.x.Trace != nil {
		r.note("client certificate " + cert.String())
	}
	return nil
}

// maxSupplied is the number of decoded certificates that one element keeps.
const maxSupplied = 256

// suppliedCertificate is an <authentication-certificate> with a body. It caches the
// certificates, because PKCS #12 is slow to decode by design.
type suppliedCertificate struct {
	body, password *term

	mu      sync.Mutex
	decoded map[[sha256.Size]byte]*mtls.Certificate
}

func (o *suppliedCertificate) run(_ context.Context, r *run) error {
	data := []byte(o.body.literal)
	if o.body.program != nil {
		var err error
		if data, err = o.body.program.Body(&r.x.Context); err != nil { // not recorded in the trace
			return err
		}
	}
	cert, err := o.decode(data, o.password.unseen(r))
	if err != nil {
		return &valueError{"body cannot be used: " + err.Error()}
	}
	return r.present(cert)
}

func (o *suppliedCertificate) decode(data []byte, password string) (*mtls.Certificate, error) {
	const maxBody = 64 << 10
	if len(data) > maxBody {
		return nil, fmt.Errorf("it has %d bytes; the limit is %d", len(data), maxBody)
	}
	key := sha256.Sum256(fmt.Appendf(nil, "%q%s", password, data))
	o.mu.Lock()
	cert := o.decoded[key]
	o.mu.Unlock()
	if cert != nil {
		return cert, nil
	}
	cert, err := mtls.Parse(data, password)
	if err != nil {
		return nil, err
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.decoded == nil || len(o.decoded) >= maxSupplied {
		o.decoded = map[[sha256.Size]byte]*mtls.Certificate{}
	}
	o.decoded[key] = cert
	return cert, nil
}
