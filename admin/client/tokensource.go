package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"sync"
	"time"

	"meridian/admin/api"
	"meridian/internal/backoff"
)

// Credentials says where the bearer token comes from. The first field that is set applies.
type Credentials struct {
	Token          string
	TokenFile      string
	GitHubAudience string // requests identity tokens for this audience from GitHub Actions
}

// OrEnvironment returns c, or the credentials in the environment if c is empty.
func (c Credentials) OrEnvironment() Credentials {
	if c != (Credentials{}) {
		return c
	}
	return Credentials{os.Getenv("MERIDIAN_TOKEN"), os.Getenv("MERIDIAN_TOKEN_FILE"), os.Getenv("MERIDIAN_GITHUB_AUDIENCE")}
}

// Apply sets Token and RenewToken.
func (c Credentials) Apply(o *Options) (err error) {
	switch {
	case c.Token != "":
		o.Token = strings.TrimSpace(c.Token)
	case c.TokenFile != "":
		o.Token, err = ReadToken(c.TokenFile)
		if info, _ := os.Stat(c.TokenFile); info != nil && info.Mode().IsRegular() && api.IsIdentity(o.Token) {
			o.RenewToken = func(context.Context) (string, error) { return ReadToken(c.TokenFile) }
		}
	case c.GitHubAudience != "":
		o.RenewToken = func(ctx context.Context) (string, error) { return gitHubToken(ctx, c.GitHubAudience) }
		if o.Token, err = o.RenewToken(context.Background()); err != nil {
			return fmt.Errorf("requesting an identity token from GitHub Actions: %w", err)
		}
	}
	return err
}

func gitHubToken(ctx context.Context, audience string) (string, error) {
	address, secret := os.Getenv("ACTIONS_ID_TOKEN_REQUEST_URL"), os.Getenv("ACTIONS_ID_TOKEN_REQUEST_TOKEN")
	if address == "" || secret == "" {
		return "", errors.New(`the job must run there, with the permission "id-token: write"`)
	}
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, address, http.NoBody)
	if err != nil {
		return "", err
	}
	query := request.URL.Query()
	query.Set("audience", audience)
	request.URL.RawQuery, request.Close = query.Encode(), true
	request.Header.Set("Authorization", "Bearer "+secret)
	for pause := 250 * time.Millisecond; ; pause *= 2 {
		token, retry, err := requestToken(request)
		if !retry || pause > time.Second || !backoff.Sleep(ctx.Done(), pause) {
			return token, err
		}
	}
}

func requestToken(request *http.Request) (token string, retry bool, _ error) {
	response, err := new(http.Client).Do(request)
	if err != nil {
		return "", true, err
	}
	defer response.Body.Close()
	var body struct {
		Value string `json:"value"`
	}
	if json.NewDecoder(io.LimitReader(response.Body, 2*maxTokenFile)).Decode(&body) != nil || body.Value == "" {
		retry = response.StatusCode >= http.StatusTooManyRequests
		return "", retry, fmt.Errorf("the response has status %d and no token", response.StatusCode)
	}
	return body.Value, false, nil
}

// renewInterval is much shorter than the lifetime of identity tokens, which a drill or a Terraform run can outlast.
const renewInterval = 30 * time.Second

// tokenSource holds the current bearer token of a Client.
type tokenSource struct {
	renew func(context.Context) (string, error) // may be nil

	mu      sync.Mutex
	token   string
	renewed time.Time
}

// get keeps the previous token if the renewal fails, because it may still be valid.
func (s *tokenSource) get(ctx context.Context) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.renew != nil && time.Since(s.renewed) >= renewInterval {
		if token, err := s.renew(ctx); err == nil {
			s.token = token
		}
		s.renewed = time.Now()
	}
	return s.token
}

// checkIdentity asks once whether the server accepts the session or identity token. If it does not, the
// call has not been sent, and can go to another node that already knows the session or the issuer.
func (s *server) checkIdentity(ctx context.Context, limit time.Duration, path string) error {
	if s.knowsIdentity.Load() || !api.IsIdentity(s.tokens.get(ctx)) {
		return nil
	}
	if s.mustProve {
		if err := s.requireProof(ctx, limit, s.tokens.get(ctx)); err != nil {
			return err
		}
	}
	response, err := s.sendWithin(ctx, limit, call{method: http.MethodGet, path: callerPath})
	switch {
	case err == nil:
		_ = response.Body.Close() // read only
	case KindOf(err) == api.Unauthorized && path == logoutPath: // a session that the plan refuses can be ended
		return nil
	case KindOf(err) == "", KindOf(err) == api.Unauthorized:
		return err
	}
	s.knowsIdentity.Store(true)
	return nil
}
