package access

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"golang.org/x/oauth2"

	"meridian/admin/api"
	"meridian/configs"
	"meridian/gateway/policy/jwt"
	"meridian/internal/redact"
)

// oauthClient calls the provider for one step of a sign-in.
type oauthClient struct {
	oauth2.Config
	signIn      *configs.SignIn
	http        *http.Client
	userInfoURL string
	acceptsForm bool // the provider lists client_secret_post

	refusal  error // the error of a call with the credentials
	accepted bool  // the provider has issued tokens
}

// withClient calls do with the client of the authorization code flow, or of the device flow if redirectURI
// is empty. maxAge applies to the discovery document.
func (s *Service) withClient(
	ctx context.Context, redirectURI string, maxAge time.Duration, do func(context.Context, *oauthClient) error,
) error {
	c := s.config().SignIn
	if c == nil {
		return api.Errorf(api.Conflict, "single sign-on is not configured; add access.signIn to the service document")
	}
	select {
	case s.signIns <- struct{}{}:
		defer func() { <-s.signIns }()
	default:
		return api.Errorf(api.Busy, "%d sign-ins are waiting for the identity provider; try again", maxSignIns)
	}
	p := s.provider(&c.IdentityProvider)
	m, err := p.discover(ctx, c.KeysURL, maxAge)
	if err == nil {
		err = checkMetadata(m, c.Issuer)
	}
	if err != nil {
		return providerError(err)
	}
	credentials := c.Client
	if redirectURI == "" {
		credentials = c.DeviceClient
	}
	// Without a style, the library would try both, and so send a refused code twice.
	style := oauth2.AuthStyleInParams
	if credentials.Secret != "" && (len(m.AuthMethods) == 0 || slices.Contains(m.AuthMethods, "client_secret_basic")) {
		style = oauth2.AuthStyleInHeader
	}
	config := oauth2.Config{
		ClientID: credentials.ID, ClientSecret: credentials.Secret, RedirectURL: redirectURI, Scopes: c.Scopes,
		Endpoint: oauth2.Endpoint{AuthURL: m.AuthURL, DeviceAuthURL: m.DeviceURL, TokenURL: m.TokenURL, AuthStyle: style},
	}
	ctx = context.WithValue(ctx, oauth2.HTTPClient, p.client)
	client := &oauthClient{Config: config, signIn: c, http: p.client, userInfoURL: m.UserInfoURL}
	client.acceptsForm = slices.Contains(m.AuthMethods, "client_secret_post")
	defer s.checkCredentials(ctx, clientKey{c.Issuer, credentials}, client)
	return do(ctx, client)
}

func checkMetadata(m *jwt.Metadata, issuer string) error {
	if !configs.SameIssuer(m.Issuer, issuer) {
		return fmt.Errorf("its discovery document has the issuer %.200q, but access.signIn has %s", m.Issuer, issuer)
	}
	if m.AuthURL == "" || m.TokenURL == "" {
		return errors.New("its discovery document has no authorization_endpoint or no token_endpoint")
	}
	for _, endpoint := range []string{m.AuthURL, m.TokenURL, m.DeviceURL, m.UserInfoURL} {
		if _, err := configs.ParseSecureURL(endpoint); endpoint != "" && err != nil {
			return fmt.Errorf("its endpoint %w", err)
		}
	}
	return nil
}

// callError converts the error of a call with the client's credentials, which the response may repeat.
func (c *oauthClient) callError(err error) error {
	c.refusal = err
	response, ok := errors.AsType[*oauth2.RetrieveError](err)
	switch {
	case !ok:
		return providerError(err)
	case response.ErrorCode == "" || response.Response.StatusCode >= http.StatusInternalServerError:
		return providerError(fmt.Errorf("it responded with status %d", response.Response.StatusCode))
	}
	var secrets redact.Set
	secrets.Add(c.ClientSecret)
	secrets.Add(url.QueryEscape(c.ClientSecret)) // basic authentication encodes it twice
	return providerRefusal(secrets.Replace(response.ErrorCode), secrets.Replace(response.ErrorDescription))
}

func providerError(err error) error {
	return api.Errorf(api.Unavailable, "the identity provider cannot be used: %v. "+
		"Existing sessions, tokens and the Unix socket still work", err)
}

func providerRefusal(code, description string) error {
	advice := map[string]string{
		"invalid_grant":  "; the code has expired or has already been used, so sign in again",
		"invalid_client": "; check clientId, secret and deviceClient in access.signIn",
	}
	return refuse("the identity provider refused the sign-in with %.400q%s",
		strings.TrimSuffix(code+": "+description, ": "), advice[code])
}

// authorizeDevice adds the client's credentials (RFC 8628 §3.1), which the library does not send.
func (c *oauthClient) authorizeDevice(ctx context.Context) (*oauth2.DeviceAuthResponse, error) {
	switch {
	case c.Endpoint.DeviceAuthURL == "":
		return nil, errors.New("it does not offer the device flow, so try --device=false")
	case c.ClientSecret == "":
		return c.DeviceAuth(ctx)
	case c.acceptsForm, c.Endpoint.AuthStyle == oauth2.AuthStyleInParams:
		// The form comes first, because Dex silently ignores the header. Others allow one method per client.
		device, err := c.DeviceAuth(ctx, oauth2.SetAuthURLParam("client_secret", c.ClientSecret))
		_, refused := errors.AsType[*oauth2.RetrieveError](err)
		if !refused || c.Endpoint.AuthStyle == oauth2.AuthStyleInParams {
			return device, err
		}
	}
	client := *c.http
	client.Transport = basicAuth{c}
	return c.DeviceAuth(context.WithValue(ctx, oauth2.HTTPClient, &client))
}

type basicAuth struct{ client *oauthClient }

func (b basicAuth) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.SetBasicAuth(url.QueryEscape(b.client.ClientID), url.QueryEscape(b.client.ClientSecret))
	return b.client.http.Transport.RoundTrip(r)
}

// completeClaims adds the claims of the UserInfo endpoint, if the ID token lacks one that is needed.
// Okta and others send groups and email_verified only there.
func (c *oauthClient) completeClaims(ctx context.Context, accessToken string, claims jwt.Claims) (jwt.Claims, error) {
	needed := acceptedValues(c.signIn.Rules)
	needed[c.signIn.NameClaim] = nil
	if c.userInfoURL == "" || !lacksClaims(claims, needed) {
		return claims, nil
	}
	more, err := c.userInfo(ctx, accessToken)
	switch {
	case err != nil:
		return claims, err
	case !slices.Equal(more["sub"], claims["sub"]):
		return claims, errors.New("it describes another person than the ID token")
	}
	// A verification applies only to the address that it came with.
	own := maps.Clone(claims)
	for _, name := range []string{"email_verified", "xms_edov"} {
		if own["email"] == nil {
			delete(own, name)
		} else if !slices.Equal(own["email"], more["email"]) {
			delete(more, name)
		}
	}
	maps.DeleteFunc(own, func(_ string, values []string) bool { return values == nil })
	maps.Copy(more, own)
	return more, nil
}

func (c *oauthClient) userInfo(ctx context.Context, accessToken string) (jwt.Claims, error) {
	const maxBytes = 1 << 20
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, c.userInfoURL, http.NoBody)
	if err != nil {
		return nil, err
	}
	request.Header.Set("Authorization", "Bearer "+accessToken)
	response, err := c.http.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("it responded with status %d", response.StatusCode)
	}
	body, err := io.ReadAll(io.LimitReader(response.Body, maxBytes))
	if err != nil {
		return nil, err
	}
	claims := jwt.ParseClaims(body)
	if claims == nil {
		return nil, fmt.Errorf("its response must be a JSON object of at most %d bytes", maxBytes)
	}
	return claims, nil
}
