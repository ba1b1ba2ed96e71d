package jwt

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/prometheus/client_golang/prometheus"

	"meridian/internal/loglimit"
	"meridian/internal/lru"
)

// The errors of Verify. They contain nothing from the token, and may be shown to clients.
var (
	ErrMalformed    = errors.New("JWT is malformed or uses an unsupported algorithm")
	ErrDecryption   = errors.New("JWT cannot be decrypted")
	ErrUnsigned     = errors.New("JWT is not signed")
	ErrSignature    = errors.New("JWT signature is invalid")
	ErrUnknownKey   = errors.New("JWT is signed with an unknown key")
	ErrUnavailable  = errors.New("JWT signing keys are not available")
	ErrIssuer       = errors.New("JWT issuer is not allowed")
	ErrNoExpiration = errors.New("JWT has no expiration time")
	ErrExpired      = errors.New("JWT has expired")
	ErrNotYetValid  = errors.New("JWT is not valid yet")

	errIssuerMismatch = fmt.Errorf("%w, because the discovery document names a different issuer than the API's jwt.issuer", ErrIssuer)
)

// Rules say which tokens a policy accepts.
type Rules struct {
	Providers      []string // URLs of discovery documents or key sets
	SigningKeys    []Key
	DecryptionKeys []Key
	// Issuers are accepted in addition to the issuer of the provider that signed a token. If
	// there is neither, the issuer is not checked.
	Issuers []string
	// OnlyIssuers rejects the issuer of a provider unless Issuers lists it (OpenID Connect
	// Discovery §4.3).
	OnlyIssuers bool
	// AnyTenant lets {tenantid} in the issuer of a provider stand for the tid claim.
	AnyTenant bool
	// Entra requires an issuer, and always enforces the issuer to which a key is restricted.
	Entra bool

	ClockSkew         time.Duration
	AllowUnsigned     bool
	AllowNoExpiration bool
	AnySize           bool // the caller has limited the size of the token
}

// Options are the optional dependencies of a Verifier.
type Options struct {
	Store      Store
	Logger     *slog.Logger
	Registerer prometheus.Registerer
}

// Verifier verifies tokens. It is safe for concurrent use.
type Verifier struct {
	store           Store
	log             *slog.Logger
	failureLog      loglimit.Limiter
	fetchResults    *prometheus.CounterVec
	signatureChecks prometheus.Counter
	cache           tokenCache
	fetches         sync.WaitGroup

	mu        sync.RWMutex
	providers lru.Map[string, *provider]
	planned   []string                 // see Plan
	expected  map[Expectation][]string // see Expect
	closed    bool
}

// New returns a Verifier. It can fail only if a Registerer is set.
func New(o Options) (*Verifier, error) {
	v := &Verifier{
		store: o.Store, log: cmp.Or(o.Logger, slog.New(slog.DiscardHandler)),
		fetchResults: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "meridian_jwt_key_fetches_total", Help: "Fetches of signing keys from identity providers, by result.",
		}, []string{"result"}),
		signatureChecks: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "meridian_jwt_signature_checks_total", Help: "Signature checks of tokens that were not in the cache.",
		}),
	}
	if o.Registerer != nil {
		if err := errors.Join(o.Registerer.Register(v.fetchResults), o.Registerer.Register(v.signatureChecks)); err != nil {
			return nil, fmt.Errorf("registering JWT metrics: %w", err)
		}
	}
	return v, nil
}

// Close cancels all fetches and waits for them to end.
func (v *Verifier) Close() {
	v.mu.Lock()
	v.closed = true
	for _, p := range v.providers.All() {
		if p.done != nil {
			p.cancel()
		}
	}
	v.mu.Unlock()
	v.fetches.Wait()
}

// Verify checks the signature, issuer and lifetime of a token. If s is nil, it uses only the
// keys that it already has, and stores nothing.
func (v *Verifier) Verify(ctx context.Context, s Sender, text string, r *Rules, now time.Time) (*Token, error) {
	if len(text) > maxTokenBytes && !r.AnySize {
		return nil, ErrMalformed
	}
	sets := make([]*keySet, 0, 4)
	for _, url := range r.Providers {
		sets = append(sets, v.currentKeys(ctx, s, url, now))
	}
	t := v.cache.get(text)
	if t != nil && r.canDecrypt(t) && r.trusts(t, sets) {
		if err := t.checkLifetime(r, now); err != nil {
			return nil, err
		}
		return t, nil
	}
	return v.verifyUncached(ctx, s, strings.Clone(text), r, sets, now)
}

func (v *Verifier) verifyUncached(ctx context.Context, s Sender, text string, r *Rules, sets []*keySet, now time.Time) (*Token, error) {
	t, signed, err := parse(text, r.DecryptionKeys)
	if err != nil {
		return nil, err
	}
	err = v.authenticate(t, signed, r, sets)
	// Keys are fetched from one provider at a time, so a request can wait up to fetchTimeout for each.
	for i, url := range r.Providers {
		if !needsFetch(err, sets[i]) {
			continue
		}
		if set := v.newerKeys(ctx, s, url, sets[i], now); set != sets[i] {
			sets[i] = set
			err = v.authenticate(t, signed, r, sets)
		}
	}
	if s != nil {
		v.noteIssuer(r, sets, err)
	}
	if needsFetch(err, nil) && v.lacksKeys(r.Providers, sets) {
		return nil, ErrUnavailable
	}
	if err == nil {
		err = t.checkLifetime(r, now)
	}
	if err != nil {
		return nil, err
	}
	if s != nil && t.signer != (fingerprint{}) && len(text) <= maxTokenBytes {
		v.cache.put(cacheEntry{text, t})
	}
	return t, nil
}

// needsFetch reports whether newer keys from a provider could resolve an error. That includes
// an invalid signature, because some providers reuse key IDs or have none.
func needsFetch(err error, set *keySet) bool {
	return err != nil && !errors.Is(err, ErrUnsigned) && (set == nil || !errors.Is(err, ErrIssuer))
}

// authenticate checks the signature and the issuer. sets holds the keys of each provider, or
// nil where there are none yet.
func (v *Verifier) authenticate(t *Token, signed *jose.JSONWebSignature, r *Rules, sets []*keySet) error {
	if r.AllowUnsigned && (t.algorithm == algorithmNone || len(sets)+len(r.SigningKeys) == 0) {
		if !r.allowsIssuer(t, sets...) {
			return ErrIssuer
		}
		return nil
	}
	if t.algorithm == algorithmNone {
		return ErrUnsigned
	}
	keys, err := r.candidates(t, sets)
	for _, k := range keys {
		if !k.supports(t.algorithm) {
			continue
		}
		v.signatureChecks.Inc()
		if _, err := signed.Verify(k.verificationKey()); err != nil {
			continue
		}
		if t.signer = k.fingerprint; !r.trusts(t, sets) {
			return r.issuerError(t, sets)
		}
		return nil
	}
	return err
}

// candidates returns the keys to try, and the error to report if none of them fits. All keys
// of the policy itself are tried, but of a provider only those with a matching ID.
// Keys and URLs in the token's own header (jwk, jku, x5c, x5u) are never used.
// A key whose ID equals the token's kid is tried first.
func (r *Rules) candidates(t *Token, sets []*keySet) (keys []*Key, otherwise error) {
	for _, set := range sets {
		for i := 0; set != nil && i < len(set.keys); i++ {
			if t.mayUse(&set.keys[i]) {
				keys = append(keys, &set.keys[i])
			}
		}
	}
	for i := range r.SigningKeys {
		if k := &r.SigningKeys[i]; k.ID == t.keyID {
			keys = slices.Insert(keys, 0, k)
		} else {
			keys = append(keys, k)
		}
	}
	if slices.ContainsFunc(keys, t.mayUse) {
		return keys, ErrSignature
	}
	return keys, ErrUnknownKey
}

// mayUse reports whether the token's key ID is compatible with that of k.
func (t *Token) mayUse(k *Key) bool { return t.keyID == "" || k.ID == "" || k.ID == t.keyID }

func hasKey(keys []Key, f fingerprint) bool {
	return slices.ContainsFunc(keys, func(k Key) bool { return k.fingerprint == f })
}

func (r *Rules) canDecrypt(t *Token) bool {
	return t.decrypter == fingerprint{} || hasKey(r.DecryptionKeys, t.decrypter)
}
