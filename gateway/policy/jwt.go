package policy

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"time"

	"golang.org/x/net/http/httpguts"

	"meridian/gateway/policy/expr"
	"meridian/gateway/policy/jwt"
)

// tokenAttrs returns the attributes that validate-jwt and validate-azure-ad-token share.
func tokenAttrs() []attr {
	return []attr{
		{name: "header-name", code: true, want: wantName},
		{name: "query-parameter-name", code: true, want: wantName},
		{name: "token-value", code: true},
		{name: "failed-validation-httpcode", code: true, want: wantNumber, min: 200, max: 599},
		{name: "failed-validation-error-message", code: true},
		{name: "clock-skew", code: true, want: wantNumber, max: 1 << 30},
		{name: "output-token-variable-name", want: wantName},
	}
}

// jwtKind is <validate-jwt>.
// A rejection has the status failed-validation-httpcode, and its message is failed-validation-error-message or
// else the cause. A 401 also has a WWW-Authenticate header.
func jwtKind() kind {
	return kind{
		name: "validate-jwt", in: in(inbound), content: elements,
		attributes: append(tokenAttrs(),
			attr{name: "require-scheme", code: true},
			attr{name: "require-expiration-time", code: true, want: wantBool},
			attr{name: "require-signed-tokens", code: true, want: wantBool},
		),
		compile: compileJWT,
	}
}

// tokenCheck is a <validate-jwt> or a <validate-azure-ad-token>.
type tokenCheck struct {
	t                             terms
	providers, issuers, audiences textList
	signingKeys, decryptionKeys   keyList
	claims                        []requiredClaim
	entra                         *entraCheck // nil for validate-jwt
	isSwitch                      bool        // it implements the jwt key of an API
}

func compileJWT(c *compiler, e *element, t terms) runner {
	o := &tokenCheck{t: t, isSwitch: c.isSwitch}
	if !c.only(e, "openid-config", "issuer-signing-keys", "decryption-keys", "audiences", "issuers", "required-claims") || !o.compile(c, e) {
		return nil
	}
	switch signed := t["require-signed-tokens"]; {
	case strings.EqualFold(signed.constant(), "false"):
		c.warn(e.src, signed.at, "require-signed-tokens is false, so anyone can create a token that this policy accepts")
	case len(o.providers.terms) == 0 && o.signingKeys.empty():
		c.warn(e.src, e.at, "<validate-jwt> rejects every signed token because it has no keys; add <openid-config> or <issuer-signing-keys>")
	}
	if len(o.providers.terms) > 0 { // a key of the API's own is not shared with other applications
		o.checkAudience(c, e)
	}
	o.checkTenants(c)
	return o.run
}

// compile checks the source of the token, and compiles the children of e.
func (o *tokenCheck) compile(c *compiler, e *element) bool {
	sources := 0
	for _, name := range []string{"header-name", "query-parameter-name", "token-value"} {
		if o.t[name] != nil {
			sources++
		}
	}
	ok := sources == 1 || sources == 0 && o.entra != nil
	if !ok {
		c.refuse(e.src, e.at, "<%s> must have exactly one of header-name, query-parameter-name and token-value", e.name)
	}
	for _, child := range e.children {
		ok = c.room(child) && o.compileChild(c, child) && ok
	}
	c.flow = o.flow
	return ok
}

func (o *tokenCheck) compileChild(c *compiler, e *element) bool {
	if e.name == "openid-config" {
		return o.compileProvider(c, e)
	}
	if !c.known(e, nil) {
		return false
	}
	switch e.name {
	case "issuer-signing-keys":
		return o.signingKeys.compile(c, e, false)
	case "decryption-keys":
		return o.decryptionKeys.compile(c, e, true)
	case "audiences":
		return o.audiences.compileNonEmpty(c, e, "audience")
	case "issuers":
		return o.issuers.compileNonEmpty(c, e, "issuer")
	case "client-application-ids":
		return o.entra.clients.compileNonEmpty(c, e, "application-id")
	case "backend-application-ids":
		return o.entra.backends.compileNonEmpty(c, e, "application-id")
	}
	return o.compileClaims(c, e)
}

func (o *tokenCheck) compileProvider(c *compiler, e *element) bool {
	t, ok := c.terms(e, []attr{{name: "url", required: true, code: true, want: wantName, refers: RefProviderURL}})
	if !ok || !c.holds(e, nothing) {
		return false
	}
	address := t["url"]
	address.literal = strings.TrimSpace(address.literal)
	o.providers.add(address)
	if !address.checkable() {
		return true
	}
	host, warning, err := CheckProviderURL(address.literal)
	if err != nil {
		c.refuse(e.src, address.at, "url %q %v", clip(address.literal), err)
		return false
	}
	if warning != "" {
		c.warn(e.src, address.at, "url %s", warning)
	}
	c.depend(address, Dependency{Kind: NeedsHost, Name: host})
	return true
}

// CheckProviderURL checks a URL from which signing keys are fetched, and returns its host.
func CheckProviderURL(text string) (host, warning string, err error) {
	u, err := jwt.ParseURL(text)
	if err != nil {
		return "", "", err
	}
	if a, _ := netip.ParseAddr(u.Hostname()); u.Scheme == "http" && !a.IsLoopback() && u.Hostname() != "localhost" {
		warning = "uses http, so anyone on the network path can replace the signing keys; use https"
	}
	return u.Hostname(), warning, nil
}

func (o *tokenCheck) run(ctx context.Context, r *run) error {
	if o.isSwitch {
		r.moveQueryToken(o.t["header-name"].constant())
	}
	token, failure := o.verify(ctx, r)
	if failure == nil {
		failure = o.checkClaims(r, token)
	}
	if failure != nil {
		return o.reject(r, failure)
	}
	r.token = token
	if name := o.t["output-token-variable-name"].constant(); name != "" {
		r.store(name, expr.JWT(token.Text))
	}
	return r.did("the token is valid")
}

// verify returns the request's token if its signature, issuer and lifetime are valid.
func (o *tokenCheck) verify(ctx context.Context, r *run) (*jwt.Token, *Failure) {
	text, failure := o.find(r)
	if failure != nil {
		return nil, failure
	}
	if r.x.Trace != nil {
		r.hidden.add(text)
	}
	rules := jwt.Rules{
		Providers: o.providerURLs(r), Issuers: o.issuers.texts(r), Entra: o.entra != nil,
		OnlyIssuers: o.isSwitch, AnyTenant: o.acceptsAnyTenant(),
		SigningKeys: o.signingKeys.keys(r), DecryptionKeys: o.decryptionKeys.keys(r),
		ClockSkew:         time.Duration(o.t["clock-skew"].number(r, 0)) * time.Second,
		AllowUnsigned:     !o.t["require-signed-tokens"].isTrue(r, true),
		AllowNoExpiration: !o.t["require-expiration-time"].isTrue(r, true),
	}
	var sender jwt.Sender
	if !r.x.DryRun {
		sender = r.x.Services.KeySender()
	}
	var token *jwt.Token
	err := r.waits(func() (err error) {
		token, err = r.x.Services.JWT.Verify(ctx, sender, text, &rules, r.now())
		return err
	})
	if err == nil {
		return token, nil
	}
	switch {
	case !errors.Is(err, jwt.ErrUnavailable):
	case r.x.DryRun:
		_ = r.did("this gateway has not fetched the signing keys yet, and a trace does not fetch them")
	case r.x.Services.simulated:
		_ = r.did("supply the provider's discovery document and key set with --send-response")
	}
	return nil, verifierFailure(err)
}

func (o *tokenCheck) providerURLs(r *run) []string {
	if o.entra != nil {
		return o.entra.tenant(r).providers
	}
	urls := o.providers.texts(r)
	for i, t := range o.providers.terms {
		if t.checkable() {
			continue
		}
		if _, err := jwt.ParseURL(urls[i]); err != nil {
			must(&valueError{fmt.Sprintf("the url of <openid-config> %v", err)})
		}
	}
	return urls
}

// KeySender returns the sender for signing keys.
func (s *Services) KeySender() jwt.Sender { return keySender{s} }

// keySender fetches signing keys through the address guard.
type keySender struct{ services *Services }

// Do implements jwt.Sender.
func (s keySender) Do(r *http.Request) (*http.Response, error) {
	return s.services.Send(r.Context(), r, SendOptions{})
}

// TokenParameter is the query parameter for a bearer token (RFC 6750 §2.3).
const TokenParameter = "access_token"

// moveQueryToken moves the token of a WebSocket handshake from the query to a header, which
// browsers cannot set. Policies and the backend then find the token in its usual place, and do
// not log it with the URL.
func (r *run) moveQueryToken(header string) {
	req := r.x.Request.HTTP
	if req.URL.RawQuery == "" || req.Header.Get(header) != "" || protocolOf("http", req.Header) != "ws" {
		return
	}
	tokens := req.URL.Query()[TokenParameter]
	if len(tokens) != 1 || !httpguts.ValidHeaderFieldValue(tokens[0]) {
		return
	}
	value := tokens[0]
	if strings.EqualFold(header, "Authorization") {
		value = "Bearer " + value
	}
	req.Header = req.Header.Clone() // a switch may share it with Exchange.ClientHeader
	req.Header.Set(header, value)
	withoutToken := func(u url.URL) *url.URL {
		u.RawQuery = slices.DeleteFunc(parseQuery(u.RawQuery), func(p pair) bool { return strings.EqualFold(p.name, TokenParameter) }).String()
		return &u
	}
	req.URL, r.x.Request.Original = withoutToken(*req.URL), withoutToken(*r.x.Request.Original)
}

// find returns the token of the request without its scheme.
// A leading Bearer is removed even without require-scheme, wherever the token comes from.
// A request with several tokens is rejected as jwt_invalid.
// A token with the wrong scheme counts as missing.
func (o *tokenCheck) find(r *run) (string, *Failure) {
	values, required := o.source(r)
	if len(values) > 1 { // the backend might read a different one than the gateway has verified
		return "", tokenFailure("JwtInvalid", "jwt_invalid", "The request has more than one JWT")
	}
	text := ""
	if len(values) == 1 {
		text = strings.TrimSpace(values[0])
	}
	switch scheme, rest, _ := strings.Cut(text, " "); {
	case required != "" && !strings.EqualFold(scheme, required):
		text = ""
	case required != "" || strings.EqualFold(scheme, "Bearer"):
		text = strings.TrimSpace(rest)
	}
	if text == "" {
		return "", &Failure{Reason: reasonNoToken, Refusal: "jwt_missing", Message: "JWT not present."}
	}
	return text, nil
}

// source returns the values in which the token is expected, and the scheme that is required.
// The attribute require-scheme applies only to the Authorization header.
func (o *tokenCheck) source(r *run) (values []string, scheme string) {
	req := r.x.Request.HTTP
	if t := o.t["token-value"]; t != nil {
		return []string{t.unseen(r)}, ""
	}
	if t := o.t["query-parameter-name"]; t != nil {
		return req.URL.Query()[t.name(r)], ""
	}
	name := "Authorization"
	if t := o.t["header-name"]; t != nil {
		name = t.name(r)
	}
	if t := o.t["require-scheme"]; t != nil && strings.EqualFold(name, "Authorization") {
		scheme = strings.TrimSpace(t.text(r))
	}
	return req.Header.Values(name), scheme
}

const reasonNoToken = "TokenNotPresent"

func tokenFailure(reason, refusal, message string) *Failure {
	return &Failure{Reason: reason, Refusal: refusal, Message: message + ". Access denied."}
}

// verifierFailure converts an error of the Verifier.
// A token that cannot be decrypted is jwt_invalid, and one without a signature is jwt_signature.
func verifierFailure(err error) *Failure {
	reason, refusal := "JwtInvalid", "jwt_invalid"
	switch {
	case errors.Is(err, jwt.ErrSignature), errors.Is(err, jwt.ErrUnsigned):
		reason, refusal = "TokenSignatureInvalid", "jwt_signature"
	case errors.Is(err, jwt.ErrUnknownKey):
		reason, refusal = "TokenSignatureKeyNotFound", "jwt_signature"
	case errors.Is(err, jwt.ErrUnavailable):
		return &Failure{
			Reason: "TokenSignatureKeyNotFound", Refusal: "jwt_keys_unavailable", Message: err.Error() + ".", Text: err.Error() + ".",
			Status: http.StatusServiceUnavailable,
		}
	case errors.Is(err, jwt.ErrIssuer):
		reason, refusal = "TokenIssuerNotAllowed", "jwt_issuer"
	case errors.Is(err, jwt.ErrExpired):
		reason, refusal = "TokenExpired", "jwt_expired"
	}
	return tokenFailure(reason, refusal, err.Error())
}

// reject adds the status and message of the element to a failure.
func (o *tokenCheck) reject(r *run, f *Failure) error {
	if f.Status == http.StatusServiceUnavailable { // the token may be valid, so the client must not discard it
		return f
	}
	f.Status, f.Text = o.t["failed-validation-httpcode"].number(r, http.StatusUnauthorized), f.Message
	if t := o.t["failed-validation-error-message"]; t != nil {
		f.Text = t.text(r)
	}
	if f.Status == http.StatusUnauthorized { // RFC 6750 §3
		challenge := `Bearer error="invalid_token"`
		if f.Reason == reasonNoToken {
			challenge = "Bearer"
		}
		f.Header = http.Header{"Www-Authenticate": {challenge}}
	}
	return f
}
