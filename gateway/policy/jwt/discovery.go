package jwt

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/go-jose/go-jose/v4"
)

// Limits on what a provider may send.
const (
	maxDocumentBytes = 1 << 20
	maxURLBytes      = 2000
	maxKeys          = 100
)

// Sender sends requests to providers. It must remain usable after Verify has returned.
type Sender interface {
	Do(*http.Request) (*http.Response, error)
}

// keySet is the result of a successful fetch. It is immutable.
type keySet struct {
	issuer  string // empty if the keys were fetched without a discovery document
	keys    []Key
	fetched time.Time

	document string // see Snapshot
	tooLarge bool   // document has only a checksum
	copied   bool   // it comes from the Store
}

// document is an OpenID discovery document or a JSON Web Key Set.
type document struct {
	Issuer  string            `json:"issuer"`
	KeysURL string            `json:"jwks_uri,omitempty"`
	Keys    []json.RawMessage `json:"keys"`
}

// Metadata is the part of a discovery document that a client needs to sign people in.
type Metadata struct {
	Issuer      string   `json:"issuer"`
	AuthURL     string   `json:"authorization_endpoint"`
	TokenURL    string   `json:"token_endpoint"`
	DeviceURL   string   `json:"device_authorization_endpoint"`
	UserInfoURL string   `json:"userinfo_endpoint"`
	AuthMethods []string `json:"token_endpoint_auth_methods_supported"`
}

// FetchMetadata fetches a discovery document.
func FetchMetadata(ctx context.Context, s Sender, address string) (*Metadata, error) {
	u, err := ParseURL(address)
	if err != nil {
		return nil, err
	}
	return fetchJSON[Metadata](ctx, s, u)
}

// ParseURL parses the URL of a provider.
func ParseURL(text string) (*url.URL, error) {
	u, err := url.Parse(text)
	if err != nil || len(text) > maxURLBytes || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" || u.User != nil {
		return nil, errors.New("must be an http or https URL without credentials")
	}
	return u, nil
}

// discover fetches the keys of a provider, from the URL of its discovery document or key set.
func discover(ctx context.Context, s Sender, address string) (*keySet, error) {
	u, err := ParseURL(address)
	if err != nil {
		return nil, err
	}
	d, err := fetchJSON[document](ctx, s, u)
	if err != nil {
		return nil, err
	}
	if d.KeysURL == "" {
		return parseKeySet(d.Issuer, d.Keys)
	}
	keysURL, err := ParseURL(d.KeysURL)
	switch {
	case err != nil:
		return nil, fmt.Errorf("jwks_uri %w", err)
	case u.Scheme == "https" && keysURL.Scheme != "https":
		return nil, errors.New("jwks_uri must use https, as the discovery document does")
	case d.Issuer == "":
		return nil, errors.New("the discovery document has no issuer")
	}
	set, err := fetchJSON[document](ctx, s, keysURL)
	if err != nil {
		return nil, fmt.Errorf("fetching %s: %w", WithoutQuery(d.KeysURL), err)
	}
	return parseKeySet(d.Issuer, set.Keys)
}

// statusError is an unexpected status in a provider's response.
type statusError int

func (e statusError) Error() string {
	return fmt.Sprintf("the response has status %d instead of 200", int(e))
}

func fetchJSON[T any](ctx context.Context, s Sender, u *url.URL) (*T, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, u.String(), http.NoBody)
	if err != nil {
		return nil, err
	}
	req.Header.Set("Accept", "application/json, application/jwk-set+json")
	req.Header.Set("User-Agent", "meridian")
	resp, err := s.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return nil, statusError(resp.StatusCode)
	}
	d := new(T)
	if err := json.NewDecoder(io.LimitReader(resp.Body, maxDocumentBytes)).Decode(d); err != nil {
		return nil, fmt.Errorf("reading the response, which must be JSON of at most %d bytes: %w", maxDocumentBytes, err)
	}
	return d, nil
}

// parseKeySet keeps the public signing keys, and skips all others (RFC 7517 §5).
func parseKeySet(issuer string, list []json.RawMessage) (*keySet, error) {
	if list == nil {
		return nil, errors.New("the response is neither a discovery document nor a key set")
	}
	if len(list) > maxKeys {
		return nil, fmt.Errorf("the key set has %d keys; the limit is %d", len(list), maxKeys)
	}
	set := &keySet{issuer: issuer}
	kept := []json.RawMessage{}
	for _, text := range list {
		if k, compact := parseJWK(text); compact != nil {
			set.keys, kept = append(set.keys, k), append(kept, compact)
		}
	}
	slices.SortFunc(kept, func(a, b json.RawMessage) int { return bytes.Compare(a, b) })
	text, _ := json.Marshal(document{Issuer: issuer, Keys: kept}) // it was decoded from JSON
	if set.document = string(text); len(text) > MaxSnapshotBytes {
		set.document, set.tooLarge = fmt.Sprintf(`{"sha256":"%x"}`, sha256.Sum256(text)), true
	}
	return set, nil
}

// parseJWK returns a key and its JSON without certificates, which is nil if the key is unusable.
func parseJWK(text []byte) (Key, []byte) {
	var members map[string]any
	if json.Unmarshal(text, &members) != nil {
		return Key{}, nil
	}
	// Certificates are not needed, and go-jose rejects the key if it cannot parse them.
	for _, name := range []string{"x5c", "x5t", "x5t#S256", "x5u"} {
		delete(members, name)
	}
	text, _ = json.Marshal(members) // it was decoded from JSON
	var jwk jose.JSONWebKey
	if jwk.UnmarshalJSON(text) != nil || !jwk.IsPublic() || jwk.Use != "" && jwk.Use != "sig" {
		return Key{}, nil
	}
	k, err := PublicKey(jwk.Key)
	if err != nil {
		return Key{}, nil
	}
	k.ID, k.algorithm = jwk.KeyID, jwk.Algorithm
	k.issuer, _ = members["issuer"].(string)
	return k, text
}
