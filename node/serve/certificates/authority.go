package certificates

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/mholt/acmez/v3/acme"

	"meridian/configs"
	"meridian/internal/network/outgoing"
	"meridian/internal/storage/secret"
	"meridian/internal/text/shorten"
)

const (
	// requestTimeout is how long a certificate authority may take to respond to one
	// request.
	requestTimeout = 30 * time.Second
	// maxResponseBytes limits the size of a response body.
	maxResponseBytes = 1 << 20
)

// authority is an ACME client for one attempt, together with the service's account.
type authority struct {
	*acme.Client
	account acme.Account
	http    *limitedTransport
}

// newAuthority makes a client without an account. The address guard also applies to the
// URLs in the authority's responses.
func newAuthority(p *configs.Certificates, o *Options) *authority {
	transport := outgoing.NewGuardedTransport(o.Allowed)
	if p.Roots != nil {
		roots := x509.NewCertPool()
		roots.AppendCertsFromPEM(p.Roots)
		transport.TLSClientConfig = &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12}
	}
	a := &authority{http: &limitedTransport{Transport: transport}}
	a.Client = &acme.Client{
		Directory: p.Directory, HTTPClient: &http.Client{Transport: a.http, Timeout: requestTimeout}, UserAgent: "meridian/" + o.Version,
		PollInterval: time.Second,
	}
	return a
}

// limitedTransport limits the size of an authority's responses, and records their
// status and Retry-After. The ACME client reports neither unless the response is a
// problem document.
type limitedTransport struct {
	*http.Transport
	until  time.Time
	posted bool // it has sent more than requests for the directory and for nonces
	status int  // of the last response; 0 if the last request got none
}

// RoundTrip implements http.RoundTripper.
func (p *limitedTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	p.status, p.posted = 0, p.posted || r.Method == http.MethodPost
	res, err := p.Transport.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	p.status = res.StatusCode
	res.Body = http.MaxBytesReader(nil, res.Body, maxResponseBytes)
	if res.StatusCode >= 400 && !outgoing.PermanentStatus(res.StatusCode) {
		p.until = outgoing.RetryAfter(res.Header, time.Now())
	}
	return res, nil
}

// rejected reports whether err, the result of the last call, is a definite refusal by
// the authority. Anything else, such as a 5xx, a timeout or a truncated response, says
// nothing about the order or certificate that the call was about.
func (a *authority) rejected(err error) bool {
	if err == nil || a.http.status >= 400 && !outgoing.PermanentStatus(a.http.status) {
		return false
	}
	if problem, ok := errors.AsType[acme.Problem](err); ok {
		return problem.Type != acme.ProblemTypeRateLimited && problem.Type != acme.ProblemTypeBadNonce
	}
	return outgoing.PermanentStatus(a.http.status)
}

// hasProblem reports whether err is a problem document of a type.
func hasProblem(err error, problemType string) bool {
	problem, ok := errors.AsType[acme.Problem](err)
	return ok && problem.Type == problemType
}

// errorLine returns an error as one line of limited length. It may contain a whole
// HTML page from a proxy in front of the authority.
func errorLine(err error) string {
	return shorten.To(strings.Join(strings.Fields(err.Error()), " "), maxError)
}

// account is the service's ACME account. It is replicated like a hostRecord.
type account struct {
	Key   string `json:"key"`           // PEM
	URL   string `json:"url,omitempty"` // empty until the account is registered
	Email string `json:"email,omitempty"`
}

// accountName is the name of the record for an account.
func accountName(directory, keyID string) secret.Name {
	return recordName("account", directory+"\n"+keyID)
}

// register loads the service's ACME account, and creates it if there is none. The key
// is stored before it is used, so that a node that takes over uses the same account.
func (c *Certificates) register(ctx context.Context, a *authority, p *configs.Certificates) error {
	c.registering.Lock()
	defer c.registering.Unlock()
	defer c.store()
	name := accountName(p.Directory, p.KeyID)
	var known account
	if err := c.open(name, &known); err != nil {
		return fmt.Errorf("reading the account: %w", err)
	}
	if known.Key == "" {
		key, err := newKey("P256")
		if err != nil {
			return err
		}
		known = account{Key: key}
		if err := c.write(name, known); err != nil {
			return fmt.Errorf("storing the account: %w", err)
		}
	}
	signer, err := parseKey(known.Key)
	if err != nil {
		return err
	}
	a.account = acme.Account{PrivateKey: signer, Location: known.URL, Status: acme.StatusValid}
	if known.URL != "" && known.Email == p.Email {
		return nil
	}
	next := acme.Account{PrivateKey: signer, Location: known.URL, TermsOfServiceAgreed: p.TermsAgreed, Contact: []string{}}
	if p.Email != "" {
		next.Contact = []string{"mailto:" + p.Email}
	}
	if known.URL == "" {
		if err := c.bindExternalAccount(ctx, a, p, &next); err != nil {
			return err
		}
		next, err = a.NewAccount(ctx, next)
	} else {
		next, err = a.UpdateAccount(ctx, next)
	}
	if err != nil {
		return fmt.Errorf("registering the account: %w", err)
	}
	next.PrivateKey = signer
	next.Location = cmp.Or(next.Location, known.URL) // the response to an update may omit it
	a.account = next
	return c.write(name, account{Key: known.Key, URL: next.Location, Email: p.Email})
}

// bindExternalAccount adds the external account binding, if the plan configures one
// (RFC 8555 §7.3.4).
func (c *Certificates) bindExternalAccount(ctx context.Context, a *authority, p *configs.Certificates, next *acme.Account) error {
	if p.KeyID == "" {
		return nil
	}
	key, known := c.opts.Secret(p.Secret)
	if !known {
		return fmt.Errorf("the secret %s, which holds the external account key, is not set; to set it, run: meridian secret set %s", p.Secret, p.Secret)
	}
	key, ok := normalizeMACKey(key)
	if !ok {
		return fmt.Errorf("the secret %s is not a valid external account key: it must be base64url or base64", p.Secret)
	}
	if err := next.SetExternalAccountBinding(ctx, a.Client, acme.EAB{KeyID: p.KeyID, MACKey: key}); err != nil {
		return fmt.Errorf("using the external account %s: %w", p.KeyID, err)
	}
	return nil
}

// normalizeMACKey converts the key of an external account to unpadded base64url, which
// the ACME client requires. Authorities also hand out padded and standard base64.
func normalizeMACKey(text string) (key string, ok bool) {
	key = strings.TrimRight(strings.Join(strings.Fields(text), ""), "=")
	key = strings.NewReplacer("+", "-", "/", "_").Replace(key)
	_, err := base64.RawURLEncoding.DecodeString(key)
	return key, err == nil && key != ""
}

// resetAccount makes the next attempt register the account again. It is used when the
// authority does not know the account, for example because it was reinstalled.
func (c *Certificates) resetAccount(p *configs.Certificates) error {
	c.registering.Lock()
	defer c.registering.Unlock()
	name := accountName(p.Directory, p.KeyID)
	var known account
	if err := c.open(name, &known); err != nil {
		return err
	}
	return c.write(name, account{Key: known.Key})
}
