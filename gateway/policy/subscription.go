package policy

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"meridian/gateway/policy/expr"
	"meridian/gateway/policy/subscription"
)

// Reasons of context.LastError for a request without a usable subscription key.
const (
	ReasonKeyNotFound = "SubscriptionKeyNotFound"
	ReasonKeyInvalid  = "SubscriptionKeyInvalid"
)

// WithProduct returns the program with the policies of a product added between the global
// policies and those of the API. p may be nil.
func (p *Program) WithProduct(product *Tree) *Program {
	if p == nil {
		return Link(product)
	}
	at := slices.IndexFunc(p.levels, func(t *Tree) bool { return t.scope > ScopeProduct })
	if at < 0 {
		at = len(p.levels)
	}
	return Link(slices.Insert(slices.Clone(p.levels), at, product)...)
}

// Unauthorized responds to a request without a usable subscription key with a 401, which
// on-error may change or replace. reason is ReasonKeyNotFound or ReasonKeyInvalid. It
// leaves x.Response set, or returns ctx's error. p may be nil.
func (p *Program) Unauthorized(ctx context.Context, x *Exchange, h Host, reason string) error {
	if p == nil {
		p = Link()
	}
	message := "Access denied due to invalid subscription key. Make sure to provide a valid key for an active subscription."
	if reason == ReasonKeyNotFound {
		message = "Access denied due to missing subscription key. Make sure to include subscription key when making requests to an API."
	}
	realm := x.Request.Original.Scheme + "://" + x.Request.Original.Host + "/" + x.API.Path
	challenge := "AzureApiManagementKey realm=" + strconv.Quote(realm) + ",name=" + strconv.Quote(x.API.KeyNames.Header) + `,type="header"`
	failure := &Failure{Reason: reason, Message: message, Status: http.StatusUnauthorized, Header: http.Header{"Www-Authenticate": {challenge}}}
	r := p.begin(x, h)
	defer r.end()
	r.section = inbound
	r.allowOriginEarly(ctx)
	r.blame(failure)
	x.LastError.Source = "authorization"
	return r.reject(ctx, failure)
}

// subscriptionKeys masks the subscription keys of a request, whether or not they are
// valid.
func (h *hidden) subscriptionKeys(x *Exchange) {
	r := x.Request.HTTP
	for _, key := range r.Header.Values(x.API.KeyNames.Header) {
		h.add(key)
	}
	for key, raw := range subscription.InQuery(r.URL.RawQuery, cmp.Or(x.API.KeyNames.Query, subscription.DefaultQuery)) {
		h.add(key)
		h.add(raw)
	}
	if s := x.Subscription; s != nil {
		h.add(s.PrimaryKey)
		h.add(s.SecondaryKey)
	}
}

// TestConsumer describes the caller in an offline run.
type TestConsumer struct {
	Subscription *subscription.Subscription // nil if the request has none
	Product      string                     // name of the product, if any
	KeyError     string                     // ReasonKeyNotFound or ReasonKeyInvalid if the key check fails
}

// apply sets the subscription, the product and the user of an offline run. The
// subscription accepts whichever key the request carries.
func (c TestConsumer) apply(x *Exchange) {
	x.API.KeyNames = expr.KeyParameterNames{Header: subscription.DefaultHeader, Query: subscription.DefaultQuery}
	if c.Product != "" {
		x.Product = &expr.Product{ID: c.Product, Name: c.Product, State: "Published", SubscriptionRequired: c.Subscription != nil}
	}
	if c.Subscription != nil {
		key := SubscriptionKey(x.Request.HTTP, subscription.DefaultHeader, subscription.DefaultQuery)
		x.SetSubscription(c.Subscription, cmp.Or(key, "test-subscription-key"), true)
	}
}

// SubscriptionKey returns the key that a request carries, or "". The query is used only
// if the header is absent or empty. header must be in canonical form.
func SubscriptionKey(r *http.Request, header, query string) string {
	// Repeated headers are joined, which never results in a valid key.
	if key := strings.Join(r.Header[header], ", "); key != "" {
		return key
	}
	for key := range subscription.InQuery(r.URL.RawQuery, query) {
		return key
	}
	return ""
}

// KeySet tells whether a policy has set the header or the query parameter of the subscription key.
// The backend receives a key only there.
type KeySet struct{ Header, Query bool }

// SetSubscription sets context.Subscription and context.User for a request that carries
// the primary or the secondary key of s. The other key is not known, so its hash takes
// its place. That keeps it unique for policies that use it to tell consumers apart.
func (x *Exchange) SetSubscription(s *subscription.Subscription, key string, primary bool) {
	x.Subscription = &expr.Subscription{
		ID: s.Name, Name: s.DisplayName(), Key: key, PrimaryKey: string(s.Primary.Value), SecondaryKey: key,
		CreatedDate: s.Created, StartDate: s.Start(), EndDate: s.Expires,
	}
	if primary {
		x.Subscription.PrimaryKey, x.Subscription.SecondaryKey = key, string(s.Secondary.Value)
	}
	if o := &s.Details.Value.Owner; o.ID != "" {
		x.User = &expr.User{ID: o.ID, Email: o.Email, FirstName: o.FirstName, LastName: o.LastName, Note: o.Note, Groups: make([]expr.Group, len(o.Groups))}
		for i, name := range o.Groups {
			x.User.Groups[i] = expr.Group{ID: name, Name: name}
		}
	}
}
