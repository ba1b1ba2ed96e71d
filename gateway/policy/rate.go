package policy

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"meridian/gateway/policy/expr"
)

// maxPeriod is the longest renewal period, in seconds.
const maxPeriod = 300

// limitAttrs returns the attributes that rate-limit and rate-limit-by-key
// share.
func limitAttrs(code bool) []attr {
	return []attr{
		{name: "calls", required: true, code: code, want: wantNumber, min: 1, max: 1 << 30},
		{name: "renewal-period", required: true, code: code, want: wantNumber, min: 1, max: maxPeriod},
		{name: "retry-after-header-name", want: wantName},
		{name: "retry-after-variable-name", want: wantName},
		{name: "remaining-calls-header-name", want: wantName},
		{name: "remaining-calls-variable-name", want: wantName},
		{name: "total-calls-header-name", want: wantName},
	}
}

// rateKind is <rate-limit>: a limit per subscription, or per client address for callers
// without a subscription.
func rateKind() kind {
	return kind{
		name: "rate-limit", in: in(inbound), content: elements, once: true,
		attributes: limitAttrs(false),
		compile:    compileRate,
	}
}

// rate is a <rate-limit> with the limits for APIs and operations inside it.
type rate struct {
	t      terms
	limits []limit
}

// limit is one counter of a <rate-limit>.
type limit struct {
	api, operation string // id or name; "": all
	calls          int
	period         time.Duration
}

func compileRate(c *compiler, e *element, t terms) runner {
	c.limitsRate = true
	if c.scope == ScopeGlobal {
		c.refuse(e.src, e.at, "<rate-limit> is not allowed in the global policy; move it to a product, API or operation policy, or use <rate-limit-by-key>")
		return nil
	}
	if !c.o.Subscriptions {
		c.warn(e.src, e.at, "<rate-limit> counts per client address because the API does not check subscription keys; set subscriptionRequired on the API, or use <rate-limit-by-key>")
	}
	c.flow = rateFlow(t)
	o := &rate{t: t, limits: []limit{limitOf(t)}}
	if !c.only(e, "api") {
		return nil
	}
	for _, api := range e.children {
		above, ok := o.child(c, api, limit{})
		if !ok || !c.only(api, "operation") {
			return nil
		}
		for _, operation := range api.children {
			if _, ok := o.child(c, operation, above); !ok || !c.holds(operation, nothing) {
				return nil
			}
		}
	}
	return o.run
}

// limitOf returns the limit defined by literal attributes.
func limitOf(t terms) limit {
	return limit{calls: t["calls"].number(nil, 0), period: time.Duration(t["renewal-period"].number(nil, 0)) * time.Second}
}

// child compiles <api> or <operation>, by id or by name.
func (o *rate) child(c *compiler, e *element, above limit) (limit, bool) {
	table := append([]attr{{name: "name"}, {name: "id"}}, limitAttrs(false)[:2]...)
	t, ok := c.terms(e, table)
	if !ok || !c.room(e) {
		return limit{}, false
	}
	l := limitOf(t)
	who := cmp.Or(t["id"].constant(), t["name"].constant())
	if who == "" {
		c.refuse(e.src, e.at, "<%s> must have an id or a name", e.name)
		return limit{}, false
	}
	l.api = who
	if e.name == "operation" {
		l.api, l.operation = above.api, who
	}
	o.limits = append(o.limits, l)
	return l, true
}

func (o *rate) run(ctx context.Context, r *run) error {
	subscription := r.client()
	if r.x.Subscription != nil {
		subscription = r.x.Subscription.ID
	}
	for _, l := range o.limits {
		api := l.api == "" || l.api == r.x.API.ID || l.api == r.x.API.Name
		if !api || l.operation != "" && l.operation != r.x.Operation.ID && l.operation != r.x.Operation.Name {
			continue
		}
		key := strings.Join([]string{"rate-limit", r.place(), l.api, l.operation, subscription}, "\x00")
		if err := r.count(ctx, o.t, Count{Key: key, Calls: l.calls, Period: l.period, N: 1, Protected: r.x.Subscription != nil}); err != nil {
			return err
		}
	}
	return nil
}

// place returns the document to which a counter belongs. Each API has its own
// counter for the limits in its document.
func (r *run) place() string {
	scope := r.step.scope
	switch {
	case scope == ScopeOperation:
		return scope.String() + "/" + r.x.API.ID + "/" + r.x.Operation.ID
	case scope == ScopeAPI:
		return scope.String() + "/" + r.x.API.ID
	case scope == ScopeProduct && r.x.Product != nil:
		return scope.String() + "/" + r.x.Product.ID
	}
	return scope.String()
}

// count takes calls and refuses those above the limit with a 429 and
// Retry-After.
func (r *run) count(ctx context.Context, t terms, c Count) error {
	limit := callLimit{key: c.Key, calls: int64(c.Calls), period: c.Period}
	admitted := c.N > 0 && r.x.countedElsewhere(limit)
	if admitted {
		c.N = 0
	}
	v, err := r.h.Count(ctx, c)
	if err != nil {
		return err
	}
	r.keep(t["remaining-calls-variable-name"], v.Remaining)
	r.announce(t["remaining-calls-header-name"], v.Remaining)
	r.announce(t["total-calls-header-name"], c.Calls)
	if r.x.Trace != nil {
		r.note(fmt.Sprintf("%d of %d calls in %v, %d remain", c.N, c.Calls, c.Period, v.Remaining))
	}
	if v.Allowed && c.N > 0 {
		r.x.counted = append(r.x.counted, limit)
	}
	if v.Allowed || admitted {
		return nil
	}
	wait := seconds(v.RetryAfter)
	r.keep(t["retry-after-variable-name"], wait)
	name := cmp.Or(t["retry-after-header-name"].constant(), "Retry-After")
	return &Failure{
		Reason: ReasonRateLimit, Refusal: "rate_limit", Status: http.StatusTooManyRequests, RetryAfter: v.RetryAfter,
		Message: fmt.Sprintf("Rate limit is exceeded. Try again in %d seconds.", wait),
		Header:  http.Header{http.CanonicalHeaderKey(name): {strconv.Itoa(wait)}},
	}
}

// keep stores a number in the variable that an attribute names, if there is
// one.
func (r *run) keep(name *term, n int) {
	if variable := name.constant(); variable != "" {
		r.store(variable, expr.Number(min(n, 1<<31-1)))
	}
}

// announce writes a number to the response header that an attribute names, if the
// attribute is set.
func (r *run) announce(name *term, n int) {
	if header := name.constant(); header != "" {
		r.fields = append(r.fields, field{header, strconv.Itoa(n)})
	}
}

// rateByKeyKind is <rate-limit-by-key>: one counter per key, shared by all
// scopes and APIs that use the key.
func rateByKeyKind() kind {
	return kind{
		name: "rate-limit-by-key", in: in(inbound),
		attributes: append(limitAttrs(true),
			attr{name: "counter-key", required: true, code: true, client: true, refers: RefKey},
			attr{name: "increment-condition", code: true, want: wantBool},
			attr{name: "increment-count", code: true, want: wantNumber, min: 0, max: 1 << 30},
		),
		compile: func(c *compiler, _ *element, t terms) runner {
			c.limitsRate = true
			c.flow = rateFlow(t)
			return (&rateByKey{t: t, later: t["increment-condition"].unsettled() || t["increment-count"].unsettled()}).run
		},
	}
}

// unsettled reports whether the value may change until the response has
// arrived.
func (t *term) unsettled() bool {
	late := []string{"context.Response", "context.Variables", "context.Backend", "context.LastError", "context.Elapsed"}
	return t != nil && t.program != nil && slices.ContainsFunc(late, t.program.Reads().Includes)
}

// rateByKey is a <rate-limit-by-key>. If the number of calls depends on the
// response, it checks the limit first and counts later.
// Azure can allow one extra call in that case.
type rateByKey struct {
	t     terms
	later bool
}

func (o *rateByKey) run(ctx context.Context, r *run) error {
	key, protected := o.t.counterKey(r)
	c := Count{
		Key:       "key\x00" + key,
		Protected: protected,
		Calls:     o.t["calls"].number(r, 1),
		Period:    time.Duration(o.t["renewal-period"].number(r, 1)) * time.Second,
	}
	if o.later {
		err := r.count(ctx, o.t, c)
		if err == nil {
			o.countLater(r, c)
		}
		return err
	}
	c.N, _ = o.t.increment(r)
	return r.count(ctx, o.t, c)
}

// countLater counts the request once the response is known.
func (o *rateByKey) countLater(r *run, c Count) {
	r.afterResponse(func(ctx context.Context) {
		c.Later = true
		if c.N, _ = o.t.increment(r); c.N > 0 {
			_, _ = r.h.Count(ctx, c) // a failure must not change the response
		}
	})
}

// counterKey returns the value of counter-key, and whether it identifies the request's
// subscription or its owner. Such counters are protected from eviction by other keys.
// A key qualifies if it equals the subscription's ID or key, or if it reads context.Subscription or
// context.User but neither context.Request nor a variable.
func (t terms) counterKey(r *run) (key string, protected bool) {
	k, s := t["counter-key"], r.x.Subscription
	key = k.ofClient(r)
	if s == nil || k.program == nil {
		return key, false
	}
	if key == s.ID || key == s.Key {
		return key, true
	}
	reads := k.program.Reads()
	// If the key also depends on the request, one subscriber could fill the table with protected counters.
	return key, (reads.Names("context.subscription") || reads.Names("context.user")) &&
		!reads.Includes("context.request") && !reads.Includes("context.variables")
}

// ofClient returns the text of a value that distinguishes clients.
func (t *term) ofClient(r *run) string {
	if !t.lacks {
		return t.text(r)
	}
	x := &r.x.Context
	product, subscription, user := x.Product, x.Subscription, x.User
	defer func() { x.Product, x.Subscription, x.User = product, subscription, user }()
	who := r.client()
	if subscription != nil {
		who = subscription.ID
	}
	if x.Product == nil {
		x.Product = &expr.Product{ID: x.API.ID, Name: x.API.Name}
	}
	if x.Subscription == nil {
		x.Subscription = &expr.Subscription{ID: who, Name: who, Key: who, PrimaryKey: who, SecondaryKey: who}
	}
	if x.User == nil {
		x.User = &expr.User{ID: who, Email: who, FirstName: who, LastName: who}
	}
	return t.text(r)
}

// client identifies a client by its address; for IPv6 by its /64 network,
// because a client controls all addresses in that.
func (r *run) client() string {
	a := r.x.Request.Client.Unmap()
	if a.Is6() {
		return netip.PrefixFrom(a, 64).Masked().String()
	}
	return a.String()
}
