package certificates

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"github.com/mholt/acmez/v3/acme"

	"meridian/configs"
	"meridian/outgoing"
)

const (
	// requestTimeout is how long an authority may take to answer one request.
	requestTimeout = 30 * time.Second
	// maxAnswer is the most bytes of an answer that are read.
	maxAnswer = 1 << 20
)

// authority is the client of an authority for one attempt, with the service's
// account there.
type authority struct {
	*acme.Client
	account acme.Account
	http    *limitedTransport
}

// newAuthority makes a client without an account.
func newAuthority(p *configs.Certificates, version string) *authority {
	transport := http.DefaultTransport.(*http.Transport).Clone() //nolint:forcetypeassert // net/http says so
	if p.Roots != nil {
		roots := x509.NewCertPool()
		roots.AppendCertsFromPEM(p.Roots)
		transport.TLSClientConfig = &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12}
	}
	a := &authority{http: &limitedTransport{Transport: transport}}
	a.Client = &acme.Client{
		Directory: p.Directory, HTTPClient: &http.Client{Transport: a.http, Timeout: requestTimeout}, UserAgent: "meridian/" + version,
		PollInterval: time.Second,
	}
	return a
}

// limitedTransport limits the size of an authority's responses, and records their
// Retry-After.
type limitedTransport struct {
	*http.Transport
	until time.Time
}

// RoundTrip implements http.RoundTripper.
func (p *limitedTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	res, err := p.Transport.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	res.Body = http.MaxBytesReader(nil, res.Body, maxAnswer)
	if res.StatusCode == http.StatusTooManyRequests || res.StatusCode == http.StatusServiceUnavailable {
		p.until = outgoing.RetryAfter(res.Header, time.Now())
	}
	return res, nil
}

// transient reports whether an error says nothing about an order: the authority could
// not be reached, or was overloaded.
func transient(err error) bool {
	var unreachable *url.Error
	var refused acme.Problem
	switch {
	case errors.As(err, &refused):
		return refused.Status >= 500 || refused.Type == acme.ProblemTypeRateLimited
	case errors.As(err, &unreachable):
		return true
	}
	return errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded)
}

// account is the service's account at an authority. It is replicated like an item.
type account struct {
	Key   string `json:"key"`           // PEM
	URL   string `json:"url,omitempty"` // at the authority; empty: not registered yet
	Email string `json:"email,omitempty"`
}

// register finds the service's account at the authority, and makes one if there is
// none. Its key is kept before it is used: whoever goes on gets the same account.
func (c *Certificates) register(ctx context.Context, a *authority, p *configs.Certificates) error {
	c.registering.Lock()
	defer c.registering.Unlock()
	defer c.store()
	name := named("account", p.Directory+"\n"+p.KeyID)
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
			return fmt.Errorf("keeping the account: %w", err)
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
		if err := c.bind(ctx, a, p, &next); err != nil {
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
	next.Location = cmp.Or(next.Location, known.URL) // an answer to a change need not repeat it
	a.account = next
	return c.write(name, account{Key: known.Key, URL: next.Location, Email: p.Email})
}

// bind names the account that the operator has at the authority.
func (c *Certificates) bind(ctx context.Context, a *authority, p *configs.Certificates, next *acme.Account) error {
	if p.KeyID == "" {
		return nil
	}
	key, known := c.sources.Secret(p.Secret)
	if !known {
		return fmt.Errorf("the secret %s with the key of the external account is missing: meridian secret set %s", p.Secret, p.Secret)
	}
	if err := next.SetExternalAccountBinding(ctx, a.Client, acme.EAB{KeyID: p.KeyID, MACKey: key}); err != nil {
		return fmt.Errorf("using the external account %s: %w", p.KeyID, err)
	}
	return nil
}

// forget has the next attempt register the account again: the authority does not
// know it, as after a new installation.
func (c *Certificates) forget(p *configs.Certificates) error {
	c.registering.Lock()
	defer c.registering.Unlock()
	name := named("account", p.Directory+"\n"+p.KeyID)
	var known account
	if err := c.open(name, &known); err != nil {
		return err
	}
	return c.write(name, account{Key: known.Key})
}
