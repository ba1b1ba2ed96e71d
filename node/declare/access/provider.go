package access

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"meridian/admin/api"
	"meridian/configs"
	"meridian/gateway/policy/jwt"
	"meridian/internal/network/outgoing"
)

const (
	providerTimeout = 5 * time.Second
	clockSkew       = 30 * time.Second
)

// provider holds the connections to an identity provider, and its signing keys.
type provider struct {
	client   *http.Client
	verifier *jwt.Verifier
	metadata atomic.Pointer[discovery]
}

// discovery is a cached discovery document.
type discovery struct {
	*jwt.Metadata
	fetched time.Time
}

// discover returns the discovery document, which may be up to maxAge old.
func (p *provider) discover(ctx context.Context, url string, maxAge time.Duration) (*jwt.Metadata, error) {
	if d := p.metadata.Load(); d != nil && time.Since(d.fetched) < maxAge {
		return d.Metadata, nil
	}
	m, err := jwt.FetchMetadata(ctx, p.client, url)
	if err == nil {
		p.metadata.Store(&discovery{m, time.Now()})
	}
	return m, err
}

type providerKey struct{ keysURL, roots string }

// ownKeys separates the stored keys from those of the gateways, which connect with other settings.
type ownKeys struct{ store jwt.Store }

func (k ownKeys) Load(url string) (jwt.Snapshot, bool)  { return k.store.Load("access " + url) }
func (k ownKeys) Save(url string, s jwt.Snapshot) error { return k.store.Save("access "+url, s) }

func (s *Service) provider(c *configs.IdentityProvider) *provider {
	s.mu.Lock()
	defer s.mu.Unlock()
	key := providerKey{c.KeysURL, c.Roots}
	if s.providers[key] == nil {
		transport := outgoing.NewGuardedTransport(s.opts.Allowed)
		transport.DisableKeepAlives = true // the provider may move to another region
		if c.Roots != "" {
			transport.TLSClientConfig = &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: x509.NewCertPool()}
			transport.TLSClientConfig.RootCAs.AppendCertsFromPEM([]byte(c.Roots))
		}
		verifier, _ := jwt.New(jwt.Options{Store: ownKeys{s.opts.SigningKeys}}) // only a Registerer makes it fail
		verifier.Plan([]string{c.KeysURL})
		client := &http.Client{Transport: transport, Timeout: providerTimeout, CheckRedirect: noRedirects}
		s.providers[key] = &provider{client: client, verifier: verifier}
	}
	return s.providers[key]
}

// inUse lists the providers of the active plan.
func (s *Service) inUse() (out []*provider) {
	c := s.config()
	if c.SignIn != nil {
		out = append(out, s.provider(&c.SignIn.IdentityProvider))
	}
	for i := range c.Workloads {
		if p := s.provider(&c.Workloads[i].IdentityProvider); !slices.Contains(out, p) {
			out = append(out, p)
		}
	}
	return out
}

// Refresh keeps the signing keys up to date. Call it about once a second.
// It is enough that one node can fetch them. The others get its copy, and so learn of a new key within five
// minutes.
func (s *Service) Refresh() {
	used := s.inUse()
	if len(used) > 0 {
		s.markEnabled()
	}
	s.closeProviders(used)
	for _, p := range used {
		p.verifier.Refresh(p.client, time.Now())
	}
}

// Close ends all fetches.
func (s *Service) Close(context.Context) error {
	s.closeProviders(nil)
	return nil
}

func (s *Service) closeProviders(except []*provider) {
	s.mu.Lock()
	all := slices.Collect(maps.Values(s.providers))
	maps.DeleteFunc(s.providers, func(_ providerKey, p *provider) bool { return !slices.Contains(except, p) })
	s.mu.Unlock()
	for _, p := range all {
		if !slices.Contains(except, p) {
			p.verifier.Close()
		}
	}
}

// verify checks the signature, issuer, lifetime and audience of a token.
func (s *Service) verify(ctx context.Context, c *configs.IdentityProvider, audience, text string) (*jwt.Token, error) {
	p, issuer := s.provider(c), strings.TrimSuffix(c.Issuer, "/")
	rules := &jwt.Rules{
		Providers: []string{c.KeysURL}, Issuers: []string{issuer, issuer + "/"}, OnlyIssuers: true, ClockSkew: clockSkew,
		AnySize: true, // a person can be in thousands of groups
	}
	t, err := p.verifier.Verify(ctx, p.client, text, rules, time.Now())
	switch {
	case errors.Is(err, jwt.ErrUnavailable):
		return nil, api.Errorf(api.Unavailable, "no node has been able to fetch the signing keys of %s", c.Issuer)
	case errors.Is(err, jwt.ErrIssuer), err == nil && !configs.SameIssuer(t.Issuer, c.Issuer):
		return nil, refuse("the identity token has the issuer %.200q instead of %s", jwt.ClaimedIssuer(text), c.Issuer)
	case errors.Is(err, jwt.ErrExpired), errors.Is(err, jwt.ErrNotYetValid):
		return nil, refuse("the identity token is refused: %v; this node's clock says %s",
			err, time.Now().UTC().Format(time.RFC3339))
	case err != nil:
		return nil, refuse("the identity token is refused: %v", err)
	case !slices.Contains(t.Claim("aud"), audience):
		return nil, refuse("the identity token has the audience %.200q instead of %q",
			strings.Join(t.Claim("aud"), " "), audience)
	case t.Subject == "":
		return nil, refuse("the identity token has no sub claim")
	}
	return t, nil
}

func noRedirects(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
