package pipeline

import (
	"cmp"
	"context"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"

	"meridian/gateway/policy"
	"meridian/gateway/policy/expr"
	"meridian/gateway/policy/subscription"
	"meridian/gateway/record"
)

// Access determines which consumers may call an API. With the zero value, the API is open
// and keys are ignored.
type Access struct {
	SubscriptionRequired bool
	KeyHeader, KeyQuery  string     // empty for the default names
	Products             []*Product // products that contain the API; at most one may be open
}

// ChecksKeys reports whether requests can have a subscription or a product.
func (a *Access) ChecksKeys() bool { return a.SubscriptionRequired || len(a.Products) > 0 }

// Product is a group of APIs that one subscription gives access to. A product that does
// not require a subscription is open: it applies to requests without a valid key.
type Product struct {
	expr.Product
	Policies *policy.Tree // nil if it has none
}

// keyCheck is the Access of an API, ready to serve.
type keyCheck struct {
	products []*product
	byName   map[string]*product // in lower case
	open     *product            // nil if the API is not in an open product
}

// product is a product of one API.
type product struct {
	*Product
	// linked maps the programs of the API to the same programs with the product's
	// policies. It is filled on demand, because there can be millions of combinations of
	// products and operations.
	linked sync.Map
}

// setAccess prepares the key check of an API.
func (a *api) setAccess(c *Access) {
	a.about.KeyNames = expr.KeyParameterNames{Header: cmp.Or(c.KeyHeader, subscription.DefaultHeader), Query: cmp.Or(c.KeyQuery, subscription.DefaultQuery)}
	a.keyHeader = http.CanonicalHeaderKey(a.about.KeyNames.Header)
	if !c.ChecksKeys() {
		return
	}
	a.keys = &keyCheck{byName: map[string]*product{}}
	for _, one := range c.Products {
		p := &product{Product: one}
		a.keys.products, a.keys.byName[lower(p.ID)] = append(a.keys.products, p), p
		if !p.SubscriptionRequired {
			a.keys.open = p
		}
	}
}

// link returns a program with the product's policies. p may be nil.
func (p *product) link(program *policy.Program) *policy.Program {
	if p == nil || p.Policies == nil {
		return program
	}
	linked, ok := p.linked.Load(program)
	if !ok {
		linked, _ = p.linked.LoadOrStore(program, program.WithProduct(p.Policies))
	}
	return linked.(*policy.Program)
}

// consumer is the identity under which a request is served. It is zero for an anonymous
// request.
type consumer struct {
	subscription *subscription.Subscription
	product      *product
	key          string
	primary      bool // key is the primary key
}

// names returns the names of the subscription and the product, or empty strings.
func (c *consumer) names() (subscription, product string) {
	if c.subscription != nil {
		subscription = c.subscription.Name
	}
	if c.product != nil {
		product = c.product.ID
	}
	return subscription, product
}

// expose makes the consumer visible to policies.
func (c *consumer) expose(y *policy.Exchange) {
	if c.subscription != nil {
		y.SetSubscription(c.subscription, c.key, c.primary)
	}
	if c.product != nil {
		y.Product = &c.product.Product.Product
	}
}

// denial is a failed key check. Only operators see its details.
type denial struct {
	missing      bool   // the request has no key
	unchecked    bool   // the key may belong to a subscription that has not arrived yet
	subscription string // name of the key's subscription, if it has one
	why          string
}

func (d denial) refusal() *refusal {
	if d.unchecked {
		return &refusal{status: http.StatusServiceUnavailable, reason: ReasonKeyUnchecked, message: d.why}
	}
	if d.missing {
		return &refusal{status: http.StatusUnauthorized, reason: ReasonKeyMissing, kind: policy.ReasonKeyNotFound, message: d.why}
	}
	return &refusal{status: http.StatusUnauthorized, reason: ReasonKeyInvalid, kind: policy.ReasonKeyInvalid, message: d.why}
}

// authorize checks the key of a request that matches an API, and sets x.consumer.
// A request without a valid key is served without a subscription if the API is in an open product or does
// not require a subscription. Its product is the open one, if there is one.
func (x *exchange) authorize() (d denial, ok bool) {
	if x.api.keys == nil {
		return d, true
	}
	if d, ok = x.identify(); ok {
		return d, true
	}
	return d, x.admits("")
}

// admits reports whether the API serves a key with a scope, or a request without a valid key if scope is empty.
// It sets the product of m.consumer.
func (m *match) admits(scope subscription.Scope) (ok bool) {
	keys := m.api.keys
	if keys == nil {
		return true
	}
	if scope != "" {
		if m.consumer.product, ok = m.api.inScope(scope); ok {
			return true
		}
	}
	m.consumer.product = keys.open
	return keys.open != nil || !m.api.config.SubscriptionRequired
}

// identify sets x.consumer if the request has a key that is valid for its API.
func (x *exchange) identify() (d denial, ok bool) {
	key := policy.SubscriptionKey(x.in, x.api.keyHeader, x.api.about.KeyNames.Query)
	if key == "" {
		return denial{missing: true, why: "the request has no subscription key"}, false
	}
	s, primary := x.p.o.Subscriptions().Find(key)
	if s == nil && x.p.o.Incomplete != nil && x.p.o.Incomplete() {
		return denial{unchecked: true, why: "this gateway has not received all subscriptions yet"}, false
	}
	if s == nil {
		return denial{why: "the key does not belong to any subscription"}, false
	}
	if state := s.StateAt(x.p.o.Now); state != subscription.Active {
		return denial{subscription: s.Name, why: "the subscription is " + string(state)}, false
	}
	scope := s.Scope.Value
	product, ok := x.api.inScope(scope)
	if !ok {
		return denial{subscription: s.Name, why: "the scope " + string(scope) + " does not include this API"}, false
	}
	x.consumer = consumer{subscription: s, product: product, key: key, primary: primary}
	return d, true
}

// inScope reports whether a scope includes the API, and returns its product if it names one.
// Scopes are matched by name, so keys whose product or API has left the plan work again when it returns.
func (a *api) inScope(scope subscription.Scope) (*product, bool) {
	p := fold(a.keys.byName, scope.Product())
	return p, p != nil || scope == subscription.AllAPIs || strings.EqualFold(scope.API(), a.about.ID)
}

// watchKey has the gateway end a stream when its key no longer gives access to the API.
func (x *exchange) watchKey() {
	watcher, ok := record.HolderOf(x.in.Context()).(record.AccessWatcher)
	if !ok {
		return
	}
	p, a, key := x.p, x.api, x.consumer.key
	watcher.WatchAccess(func() bool {
		s, _ := p.o.Subscriptions().Find(key)
		if s == nil {
			return false
		}
		// A newer plan may have changed the products of the API.
		_, included := cmp.Or(p.live.Load().keyedAPIs[a.about.ID], a).inScope(s.Scope.Value)
		return included && s.StateAt(p.o.Now) == subscription.Active
	})
}

// runChecked calls run if the request passes the key check, and records its consumer.
// For a relayed request, this happens at the gateway that serves it.
func (x *exchange) runChecked() (resp *http.Response, err error) {
	if x.api.keys == nil {
		return x.run()
	}
	if d, ok := x.authorize(); ok {
		x.rec.Subscription, x.rec.Product = x.consumer.names()
		if s := x.consumer.subscription; s != nil {
			x.watchKey()
			x.rec.User, x.rec.KeyName = s.Details.Value.Owner.ID, "secondary"
			if x.consumer.primary {
				x.rec.KeyName = "primary"
			}
		}
		resp, err = x.run()
	} else {
		x.rec.Subscription, x.rec.KeyError = d.subscription, d.why
		no := d.refusal()
		if d.unchecked {
			return nil, x.p.refused(x.in, no)
		}
		resp, err = x.reject(no, x.onKeyError(no))
	}
	if x.rec.Subscription != "" || x.rec.Product != "" {
		x.p.metrics.consumers.of(x.rec.Subscription, x.rec.Product).note(resp, err)
	}
	return resp, err
}

// withoutKeys returns r without the subscription keys in the API's key header and query parameter, except
// where a policy has set them. It does not change r, because another gateway needs the key after a relay.
func (x *exchange) withoutKeys(r *http.Request, set policy.KeySet) *http.Request {
	if x.api == nil {
		return r
	}
	if name := x.api.keyHeader; !set.Header && slices.ContainsFunc(r.Header[name], x.isKey) {
		r = new(*r)
		r.Header = maps.Clone(r.Header)
		delete(r.Header, name)
	}
	hasKey := func(query string) bool {
		for key := range subscription.InQuery(query, x.api.about.KeyNames.Query) {
			if x.isKey(key) {
				return true
			}
		}
		return false
	}
	if !set.Query && hasKey(r.URL.RawQuery) {
		r = new(*r)
		r.URL = new(*r.URL)
		r.URL.RawQuery = strings.Join(slices.DeleteFunc(strings.Split(r.URL.RawQuery, "&"), hasKey), "&")
	}
	return r
}

// isKey reports whether a value is the key of any subscription.
func (x *exchange) isKey(value string) bool {
	if value == x.consumer.key {
		return value != ""
	}
	s, _ := x.p.o.Subscriptions().Find(value)
	return s != nil
}

// onKeyError returns the policies that handle a failed key check.
func (x *exchange) onKeyError(no *refusal) policyFunc {
	program := x.program()
	return func(ctx context.Context, y *policy.Exchange, h policy.Host) error {
		return program.Unauthorized(ctx, y, h, no.kind)
	}
}

// corsCandidates returns a copy of x for each set of policies that may respond to a CORS
// preflight. Browsers send no key header with a preflight, so its product is usually unknown.
// The API's own policies are then tried first, followed by those of each product. x may be nil.
func (x *exchange) corsCandidates() (out []exchange) {
	if x == nil {
		return nil
	}
	x.authorize()
	if x.program().Shares() {
		out = append(out, *x)
	}
	if x.api.keys == nil || x.consumer.subscription != nil {
		return out
	}
	for _, x.consumer.product = range x.api.keys.products {
		if x.program().Shares() {
			out = append(out, *x)
		}
	}
	return out
}

// MaskKeys returns a URL with the subscription keys and tokens in its query replaced by asterisks.
func (p *Pipeline) MaskKeys(url string) string {
	base, query, found := strings.Cut(url, "?")
	if g := p.live.Load(); found && g != nil {
		return base + "?" + g.maskKeys(query)
	}
	return url
}

// maskKeys masks the query parameters that any API reads keys from, because a request with
// a mistyped path still carries a real key.
func (g *generation) maskKeys(query string) string {
	names := []string{subscription.DefaultQuery, policy.TokenParameter}
	for _, a := range g.table.apis {
		if !slices.Contains(names, a.about.KeyNames.Query) {
			names = append(names, a.about.KeyNames.Query)
		}
	}
	pairs := strings.Split(query, "&")
	for i, pair := range pairs {
		for _, name := range names {
			for _, raw := range subscription.InQuery(pair, name) {
				pairs[i] = strings.TrimSuffix(pair, raw) + "***"
			}
		}
	}
	return strings.Join(pairs, "&")
}
