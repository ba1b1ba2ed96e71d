package identity

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"meridian/internal/certfile"
	"meridian/internal/network/outgoing"
	"meridian/internal/redact"
	"meridian/internal/text/textfile"
)

const (
	fetchTimeout    = 10 * time.Second
	maxToken        = 32 << 10 // bytes of a token or credential
	maxCAFile       = 1 << 20
	defaultLifetime = 5 * time.Minute // if the response states none
	maxLifetime     = 24 * time.Hour
)

// Method is the way in which a Source obtains tokens.
type Method uint8

// The methods.
const (
	ClientSecret    Method = iota // RFC 6749 §4.4
	FederatedToken                // the same with a client assertion, RFC 7523 §2.2
	ManagedEndpoint               // a GET request to a managed-identity endpoint
)

// Source is an identity and the server that issues its tokens.
type Source struct {
	ClientID       string // optional for ManagedEndpoint
	Method         Method
	URL            *url.URL
	CredentialFile string   // optional for ManagedEndpoint, where it holds X-IDENTITY-HEADER
	CAFile         string   // replaces the system's CAs; optional
	Resources      []string // the allowed resources; all if empty
	// ResourceParameter is the form parameter that carries the resource. If it is empty, the
	// scope is RESOURCE/.default.
	ResourceParameter string
}

// Name identifies the source in logs and metrics.
func (s *Source) Name() string { return cmp.Or(s.ClientID, "system") }

// CheckFiles returns an error if the files of the source cannot be used.
func (s *Source) CheckFiles() error {
	if _, err := s.credential(); err != nil {
		return err
	}
	_, err := s.transport()
	return err
}

func (s *Source) credential() (string, error) {
	if s.CredentialFile == "" {
		return "", nil
	}
	read := textfile.ReadPrivate
	if s.Method == FederatedToken { // the platform chooses the permissions of this file
		read = func(name string) ([]byte, error) { return textfile.Read(name, maxToken) }
	}
	data, err := read(s.CredentialFile)
	if err != nil {
		return "", fmt.Errorf("reading the credential: %w", err)
	}
	text := strings.TrimSpace(string(data))
	if text == "" {
		return "", fmt.Errorf("reading the credential: %s is empty", s.CredentialFile)
	}
	return text, nil
}

func (s *Source) transport() (*http.Transport, error) {
	t := outgoing.NewTransport()
	if s.Method == ManagedEndpoint {
		t.Proxy = nil // the endpoint identifies the machine that connects to it
	}
	if s.CAFile == "" {
		return t, nil
	}
	data, err := textfile.Read(s.CAFile, maxCAFile)
	if err != nil {
		return nil, fmt.Errorf("reading caFile: %w", err)
	}
	t.TLSClientConfig = &tls.Config{MinVersion: tls.VersionTLS12}
	if t.TLSClientConfig.RootCAs, err = certfile.Pool(data); err != nil {
		return nil, fmt.Errorf("reading caFile %s: %w", s.CAFile, err)
	}
	return t, nil
}

// fetch requests a new token.
// It reads CredentialFile each time, so any kind of credential can be rotated without a restart.
func (s *Source) fetch(ctx context.Context, resource string) (token string, lifetime time.Duration, err error) {
	credential, err := s.credential()
	if err != nil {
		return "", 0, err
	}
	via, err := s.transport()
	if err != nil {
		return "", 0, err
	}
	build := s.grantRequest
	if s.Method == ManagedEndpoint {
		build = s.endpointRequest
	}
	r, err := build(ctx, resource, credential)
	if err != nil {
		return "", 0, err
	}
	r.Header.Set("Accept", "application/json")
	resp, err := outgoing.Send(via, r, fetchTimeout)
	switch {
	case err != nil:
		return "", 0, err
	case !resp.OK():
		return "", 0, fmt.Errorf("%s responded with status %d%s", s.URL.Host, resp.Status, errorDetail(resp.Body, credential))
	}
	return parseToken(resp.Body)
}

func (s *Source) grantRequest(ctx context.Context, resource, credential string) (*http.Request, error) {
	form := url.Values{"grant_type": {"client_credentials"}, "client_id": {s.ClientID}}
	if s.ResourceParameter == "" {
		resource = strings.TrimSuffix(resource, "/.default") + "/.default"
	}
	form.Set(cmp.Or(s.ResourceParameter, "scope"), resource)
	if s.Method == FederatedToken {
		form.Set("client_assertion_type", "urn:ietf:params:oauth:client-assertion-type:jwt-bearer")
		form.Set("client_assertion", credential)
	} else {
		form.Set("client_secret", credential)
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, s.URL.String(), strings.NewReader(form.Encode()))
	if err == nil {
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	}
	return r, err
}

func (s *Source) endpointRequest(ctx context.Context, resource, credential string) (*http.Request, error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, s.URL.String(), nil)
	if err != nil {
		return nil, err
	}
	r.Header.Set("Metadata", "true")
	version := "2018-02-01" // of virtual machines
	if credential != "" {
		r.Header.Set("X-Identity-Header", credential)
		version = "2019-08-01" // of App Service and Container Apps
	}
	query := r.URL.Query()
	query.Set("api-version", cmp.Or(query.Get("api-version"), version))
	query.Set("resource", strings.TrimSuffix(resource, "/.default"))
	if s.ClientID != "" {
		query.Set("client_id", s.ClientID)
	}
	r.URL.RawQuery = query.Encode()
	return r, nil
}

// errorDetail returns the error of RFC 6749 §5.2 in a response, without the credential in
// case the server repeats it.
func errorDetail(body []byte, credential string) string {
	var failure struct {
		Code        string `json:"error"`
		Description string `json:"error_description"`
	}
	if json.Unmarshal(body, &failure) != nil || failure.Code == "" {
		return ""
	}
	var secret redact.Set
	secret.Add(credential)
	return ": " + outgoing.Excerpt(secret.Replace(failure.Code+" "+failure.Description))
}

// parseToken reads a successful response. Managed-identity endpoints write numbers as
// strings, and some state only the time of expiry.
func parseToken(body []byte) (token string, lifetime time.Duration, err error) {
	var resp struct {
		Token     string      `json:"access_token"`
		ExpiresIn json.Number `json:"expires_in"`
		ExpiresOn json.Number `json:"expires_on"`
	}
	unprintable := func(r rune) bool { return r <= ' ' || r > '~' }
	if json.Unmarshal(body, &resp) != nil || resp.Token == "" || len(resp.Token) > maxToken || strings.ContainsFunc(resp.Token, unprintable) {
		return "", 0, errors.New("the response is not a JSON object with a valid access_token and expiry")
	}
	lifetime = maxLifetime
	if resp.ExpiresIn == "" && resp.ExpiresOn == "" {
		lifetime = defaultLifetime
	}
	if seconds, err := resp.ExpiresIn.Float64(); err == nil {
		lifetime = time.Duration(min(max(seconds, 0), maxLifetime.Seconds()) * float64(time.Second))
	}
	if at, err := resp.ExpiresOn.Int64(); err == nil {
		lifetime = min(lifetime, time.Until(time.Unix(at, 0)))
	}
	if lifetime <= 0 {
		return "", 0, errors.New("the token has already expired; check the clock of this node")
	}
	return resp.Token, lifetime, nil
}
