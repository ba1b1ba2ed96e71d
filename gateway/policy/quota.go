package policy

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"meridian/gateway/policy/quota"
)

const kilobyte = 1024

// quotaAttrs returns the attributes that define a quota.
func quotaAttrs(periodRequired bool) []attr {
	return []attr{
		{name: "calls", want: wantNumber, min: 1, max: maxQuota},
		{name: "bandwidth", want: wantNumber, min: 1, max: maxQuota},
		{name: "renewal-period", required: periodRequired, want: wantNumber, min: 0, max: math.MaxInt32},
	}
}

const maxQuota = min(1_000_000_000_000_000, math.MaxInt)

// quotaRule is a limit on calls, bytes or both. A limit of 0 does not apply.
type quotaRule struct {
	calls, bytes   int64
	period         int64 // seconds; 0 if the quota is never renewed
	origin         time.Time
	api, operation string // id or name; empty if the rule applies to all
}

// quotaRule compiles the attributes of quotaAttrs. The rule inherits the rest from outer.
func (c *compiler) quotaRule(e *element, t terms, outer quotaRule) quotaRule {
	c.usesQuotas = true
	if t["calls"] == nil && t["bandwidth"] == nil {
		c.refuse(e.src, e.at, "<%s> must have calls, bandwidth or both", e.name)
	}
	rule := outer
	rule.calls, rule.bytes = int64(t["calls"].number(nil, 0)), int64(t["bandwidth"].number(nil, 0))*kilobyte
	rule.period = int64(t["renewal-period"].number(nil, int(outer.period)))
	return rule
}

// quotaKind is <quota>, which limits each subscription.
// Periods begin at the subscription's start date, or at its creation if it has none. Nested limits apply in
// addition to the outer one, and inherit its period.
// Any document may contain it, whereas Azure allows it only in that of a product.
func quotaKind() kind {
	return kind{
		name: "quota", in: in(inbound), content: elements, once: true, attributes: quotaAttrs(true),
		compile: func(c *compiler, e *element, t terms) runner {
			if c.scope != ScopeProduct {
				c.warn(e.src, e.at, "<quota> does not limit requests without a subscription key; to limit those too, use <quota-by-key>")
			}
			return c.nestedQuotas(e, c.quotaRule(e, t, quotaRule{}), "api", "operation").run
		},
	}
}

// subscriptionQuota holds the rules of a <quota> and of the elements inside it.
type subscriptionQuota []quotaRule

// nestedQuotas returns the rule of e and those of its descendants, whose names are levels.
func (c *compiler) nestedQuotas(e *element, rule quotaRule, levels ...string) subscriptionQuota {
	rules := subscriptionQuota{rule}
	if len(levels) == 0 {
		c.holds(e, nothing)
		return rules
	}
	if !c.only(e, levels[0]) {
		return nil
	}
	for _, child := range e.children {
		t, ok := c.terms(child, append(quotaAttrs(false), attr{name: "name"}, attr{name: "id"}))
		if !ok || !c.room(child) {
			return nil
		}
		inner, name := c.quotaRule(child, t, rule), cmp.Or(t["id"].constant(), t["name"].constant())
		switch {
		case name == "":
			c.refuse(child.src, child.at, "<%s> must have an id or a name", child.name)
		case child.name == "api":
			inner.api = name
		default:
			inner.operation = name
		}
		rules = append(rules, c.nestedQuotas(child, inner, levels[1:]...)...)
	}
	return rules
}

func (rules subscriptionQuota) run(_ context.Context, r *run) error {
	s := r.x.Subscription
	if s == nil {
		return r.did("not counted, because the request has no subscription")
	}
	matches := func(want, id, name string) bool { return want == "" || want == id || want == name }
	var uses []*quotaUse
	for _, rule := range rules {
		if !matches(rule.api, r.x.API.ID, r.x.API.Name) || !matches(rule.operation, r.x.Operation.ID, r.x.Operation.Name) {
			continue
		}
		rule.origin = cmp.Or(s.StartDate, s.CreatedDate)
		u := r.useQuota(rule, strings.Join([]string{"subscription", r.place(), rule.api, rule.operation, s.ID}, "\x00"))
		u.protected = true
		if err := u.check(1); err != nil { // before any level has counted the request
			return err
		}
		uses = append(uses, u)
	}
	for _, u := range uses {
		if err := u.admit(1); err != nil {
			return err
		}
	}
	return nil
}

// quotaByKeyKind is <quota-by-key>. All scopes and APIs share the counter of a key.
// If increment-condition or increment-count reads the response or a variable, the call is counted after the
// response.
// Unlike in Azure, renewal-period may also be between 1 and 299 seconds.
// Periods are counted from first-period-start, which defaults to 0001-01-01T00:00:00Z. Each gateway starts
// a new period by its own clock.
func quotaByKeyKind() kind {
	return kind{
		name: "quota-by-key", in: in(inbound),
		attributes: append(quotaAttrs(true),
			attr{name: "counter-key", required: true, code: true, client: true, refers: RefKey},
			attr{name: "increment-condition", code: true, want: wantBool},
			attr{name: "increment-count", code: true, want: wantNumber, min: 0, max: 1 << 30},
			attr{name: "first-period-start"},
		),
		compile: compileQuotaByKey,
	}
}

type quotaByKey struct {
	t     terms
	rule  quotaRule
	later bool // the increment depends on the response
}

func compileQuotaByKey(c *compiler, e *element, t terms) runner {
	o := &quotaByKey{t: t, rule: c.quotaRule(e, t, quotaRule{}), later: t["increment-condition"].unsettled() || t["increment-count"].unsettled()}
	if start := t["first-period-start"]; start != nil {
		var err error
		if o.rule.origin, err = time.Parse(time.RFC3339, strings.TrimSpace(start.literal)); err != nil {
			c.refuse(start.src, start.at, "first-period-start is %q; it must be a time such as 2026-01-01T00:00:00Z", start.literal)
		}
	}
	return o.run
}

// increment returns whether the request is counted, and as how many calls.
func (t terms) increment(r *run) (calls int, counted bool) {
	if !t["increment-condition"].isTrue(r, true) {
		return 0, false
	}
	return t["increment-count"].number(r, 1), true
}

func (o *quotaByKey) run(_ context.Context, r *run) error {
	key, protected := o.t.counterKey(r)
	u := r.useQuota(o.rule, "key\x00"+key)
	u.protected = protected
	calls, counted := 1, true
	if !o.later {
		calls, counted = o.t.increment(r)
	}
	u.admitted = u.admitted && !o.later
	if err := u.check(int64(max(calls, 1))); err != nil || !counted || r.x.DryRun {
		return err
	}
	if !o.later {
		return u.admit(int64(calls))
	}
	// If the client disconnects first or an expression fails, the request counts as one call.
	count := func() { u.add(u.callsID, int64(calls), u.calls) }
	r.afterResponse(func(context.Context) {
		calls, counted = o.t.increment(r)
		u.exempt = !counted
		count()
	})
	r.afterBody(func(int64) { count() })
	u.countBytes()
	return nil
}

// quotaUse applies a rule to one request.
// Calls and bytes have separate counters, so a rule that limits both takes two entries of the table for
// each key.
type quotaUse struct {
	quotaRule
	r         *run
	store     *quota.Store
	key       string
	window    quota.Window
	callsID   quota.ID
	protected bool // the counters belong to a subscription
	exempt    bool // increment-condition was false after the response
	admitted  bool // another gateway has checked and counted the calls
}

func (r *run) useQuota(rule quotaRule, key string) *quotaUse {
	window := quota.Every(rule.period, rule.origin, r.now())
	u := &quotaUse{quotaRule: rule, r: r, store: r.x.Services.Counters.Quotas, key: key, window: window, callsID: window.ID("calls\x00" + key)}
	u.admitted = r.x.countedElsewhere(u.limit())
	return u
}

func (u *quotaUse) limit() callLimit {
	return callLimit{quota: true, key: u.key, calls: u.calls, period: time.Duration(u.period) * time.Second}
}

// bytesID returns the bandwidth counter of the current window. A transfer counts in the
// window in which it ends.
func (u *quotaUse) bytesID() quota.ID {
	return quota.Every(u.period, u.origin, u.r.now()).ID("bytes\x00" + u.key)
}

// check returns an error if the bandwidth is used up or n more calls do not fit.
func (u *quotaUse) check(n int64) error {
	if u.calls > 0 && !u.admitted && !u.fits(u.callsID, n, u.calls, "calls") {
		return u.exceeded("call volume")
	}
	if u.bytes > 0 && !u.fits(u.bytesID(), 1, u.bytes, "bytes") {
		return u.exceeded("bandwidth")
	}
	return nil
}

func (u *quotaUse) fits(id quota.ID, n, limit int64, unit string) bool {
	used := u.store.Used(id.Protected(u.protected)) - u.r.charges().quotas[id]
	if u.r.x.Trace != nil {
		u.r.note(fmt.Sprintf("%d of %d %s used", used, limit, unit))
	}
	return used+n <= limit
}

// admit counts n calls now, and the bytes when the request ends.
func (u *quotaUse) admit(n int64) error {
	if u.r.x.DryRun {
		return nil
	}
	if charged := u.r.charges().quotas; u.calls > 0 && !u.admitted && charged[u.callsID] == 0 {
		if !u.store.Take(u.callsID.Protected(u.protected), n, u.calls) {
			return u.exceeded("call volume")
		}
		charged[u.callsID] = n
	}
	u.r.x.counted = append(u.r.x.counted, u.limit())
	u.countBytes()
	return nil
}

// add adds n to a counter, unless the request has already been counted there.
func (u *quotaUse) add(id quota.ID, n, limit int64) {
	if charged := u.r.charges().quotas; limit > 0 && !u.exempt && !u.r.x.Relayed && charged[id] == 0 {
		charged[id] = n
		u.store.Add(id.Protected(u.protected), n, limit)
	}
}

// countBytes arranges for both bodies to be counted when the request ends. It does not
// trust Content-Length, with which a client could use up a shared quota without sending data.
func (u *quotaUse) countBytes() {
	if u.bytes == 0 {
		return
	}
	var received atomic.Int64
	u.r.observeRequest(func(p []byte) { received.Add(int64(len(p))) })
	u.r.afterBody(func(sent int64) { u.add(u.bytesID(), received.Load()+sent, u.bytes) })
}

func (u *quotaUse) exceeded(what string) error {
	f := &Failure{Reason: ReasonQuota, Refusal: "quota", Status: http.StatusForbidden, Message: "Out of " + what + " quota."}
	if u.period == 0 {
		return f
	}
	f.RetryAfter = max(u.window.End.Sub(u.r.now()), time.Second)
	s, days := seconds(f.RetryAfter), ""
	if s >= 86400 {
		days = fmt.Sprintf("%d.", s/86400) // as .NET formats a TimeSpan
	}
	f.Message += fmt.Sprintf(" Quota will be replenished in %s%02d:%02d:%02d.", days, s/3600%24, s/60%60, s%60)
	return f
}
