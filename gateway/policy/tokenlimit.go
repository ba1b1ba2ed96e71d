package policy

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"golang.org/x/net/http/httpguts"

	"meridian/gateway/policy/llm"
	"meridian/gateway/policy/quota"
)

// tokenLimitKind is <llm-token-limit> or its synonym <azure-openai-token-limit>.
func tokenLimitKind(name string) kind {
	attributes := []attr{
		{name: "counter-key", required: true, code: true, client: true, refers: RefKey},
		{name: "tokens-per-minute", code: true, want: wantNumber, min: 1, max: 1 << 30},
		{name: "token-quota", code: true, want: wantNumber, min: 1, max: maxQuota},
		{name: "token-quota-period", code: true, want: wantChoice, choices: quota.CalendarPeriods()},
		{name: "estimate-prompt-tokens", code: true, want: wantBool},
	}
	for _, output := range tokenOutputs() {
		attributes = append(attributes, attr{name: output + "-header-name", want: wantName}, attr{name: output + "-variable-name", want: wantName})
	}
	return kind{name: name, in: in(inbound), attributes: attributes, compile: compileTokenLimit}
}

// tokenOutputs lists the numbers that a token limit can write to a header or a variable.
// The number retry-after is the seconds to wait after a rejection, and its header defaults to
// Retry-After.
func tokenOutputs() []string {
	return []string{"retry-after", "remaining-tokens", "remaining-quota-tokens", "tokens-consumed"}
}

type tokenLimit struct{ t terms }

func compileTokenLimit(c *compiler, e *element, t terms) runner {
	hasRate, hasQuota := t["tokens-per-minute"] != nil, t["token-quota"] != nil
	switch {
	case hasQuota != (t["token-quota-period"] != nil):
		c.refuse(e.src, e.at, "<%s> must have both token-quota and token-quota-period, or neither", e.name)
	case !hasRate && !hasQuota:
		c.refuse(e.src, e.at, "<%s> must have tokens-per-minute, token-quota or both", e.name)
	}
	for _, output := range tokenOutputs() {
		if h := t[output+"-header-name"]; h != nil && !httpguts.ValidHeaderFieldName(h.literal) {
			c.refuse(h.src, h.at, "%s is %q, which is not a valid header name", h.attr.name, h.literal)
		}
	}
	c.limitsRate, c.usesQuotas = c.limitsRate || hasRate, c.usesQuotas || hasQuota
	c.flow = rateFlow(t)
	return (&tokenLimit{t}).run
}

// tokenBudget is the rate or the quota of a token limit, for one key.
// A rate covers the last minute, and is kept with the rate limit counters, which are not saved to disk.
// A quota is kept with the quota counters, so it survives a restart.
type tokenBudget struct {
	key    string
	limit  int
	period string // of a quota; empty for a rate
	output string // prefix of the attributes that report what is left

	protected bool // see terms.counterKey
}

func (o *tokenLimit) budgets(r *run) (out []tokenBudget) {
	key, protected := o.t.counterKey(r)
	if n := o.t["token-quota"].number(r, 0); n > 0 {
		period := o.t["token-quota-period"].choice(r, "")
		// Quota counters are shared by all regions, so the region is part of the key.
		regional := strings.Join([]string{"token-quota", r.x.Deployment.Region, period, key}, "\x00")
		out = append(out, tokenBudget{key: regional, limit: n, period: period, output: "remaining-quota-tokens", protected: protected})
	}
	if n := o.t["tokens-per-minute"].number(r, 0); n > 0 {
		out = append(out, tokenBudget{key: "tokens\x00" + key, limit: n, output: "remaining-tokens", protected: protected})
	}
	return out
}

// balance returns the tokens that have not been charged, and when n will be available.
func (b tokenBudget) balance(r *run, n int) (left int, wait time.Duration) {
	counters, now := r.x.Services.Counters, r.now()
	if b.period == "" {
		return counters.Rates.Balance(b.key, b.limit, time.Minute, n, now)
	}
	window := quota.Calendar(b.period, now)
	charged := counters.Quotas.Used(window.ID(b.key).Protected(b.protected))
	refunded := counters.Quotas.Used(b.refunds(window))
	return int(max(int64(b.limit)-max(charged-refunded, 0), 0)), window.End.Sub(now)
}

// remaining returns the tokens that are neither charged nor held by running requests.
func (b tokenBudget) remaining(r *run) int {
	left, _ := b.balance(r, 0)
	return max(left-r.x.Services.Counters.InFlight.Held(b.key), 0)
}

func (b tokenBudget) charge(r *run, n int) {
	if counters, now := r.x.Services.Counters, r.now(); b.period == "" {
		counters.Rates.Charge(b.key, b.limit, time.Minute, n, now)
		if b.protected {
			counters.Rates.Protect(b.key, time.Minute)
		}
	} else {
		counters.Quotas.Add(quota.Calendar(b.period, now).ID(b.key).Protected(b.protected), int64(n), int64(b.limit))
	}
}

// admit reports whether the estimate fits. If so, it is held until the real usage is charged.
// Completions are never reserved. Without estimate-prompt-tokens, a streaming request reserves as much of
// its prompt as fits, and is rejected only if no tokens are free.
func (b tokenBudget) admit(r *run, u *tokenUsage, estimate int) bool {
	left, _ := b.balance(r, 0)
	if r.x.Trace != nil {
		r.note(fmt.Sprintf("%d of %d tokens remain (%s), and %d are needed for the prompt", max(left, 0), b.limit, cmp.Or(b.period, "per minute"), estimate))
	}
	if u.budgets[b.key] {
		return left >= max(estimate, 1)
	}
	release, ok := r.hold(b.key, estimate, left)
	if ok {
		u.budgets[b.key], u.holds = true, append(u.holds, release)
		if b.period != "" {
			u.quotas = append(u.quotas, b)
		}
		u.consumers = append(u.consumers, func(prompt, completion int) {
			b.charge(r, prompt+completion)
			release()
		})
	}
	return ok
}

func (o *tokenLimit) run(_ context.Context, r *run) error {
	budgets := o.budgets(r)
	u, err := r.meterTokens()
	if err != nil {
		return err
	}
	estimate, mustFit := 0, o.t["estimate-prompt-tokens"].isTrue(r, false)
	if request := u.request.Usage(); request.Stream || mustFit && !llm.OnlyCounts(r.x.Request.HTTP.URL.Path) {
		estimate = request.Prompt
	}
	setVariables := func() { o.report(r, budgets, "-variable-name", r.keep) }
	defer setVariables()
	r.keep(o.t["tokens-consumed-variable-name"], estimate)
	u.afterAttempt = append(u.afterAttempt, setVariables)
	r.afterResponse(func(context.Context) {
		u.releaseIfUnused()
		o.report(r, budgets, "-header-name", r.announce)
	})
	for _, b := range budgets {
		needed := estimate
		if !mustFit && estimate > 0 { // a stream reserves its prompt, but is not refused for its size
			needed = min(estimate, b.remaining(r))
		}
		if !b.admit(r, u, needed) {
			u.releaseIfUnused()
			return o.refuse(r, b, needed)
		}
	}
	return nil
}

// report writes the remaining and consumed tokens to the headers or to the variables.
// In inbound, the variable for tokens-consumed holds the estimated prompt, if estimate-prompt-tokens is set.
// The header also has only the estimated prompt if the response is not buffered.
func (o *tokenLimit) report(r *run, budgets []tokenBudget, suffix string, write func(*term, int)) {
	for _, b := range budgets {
		if name := o.t[b.output+suffix]; name != nil {
			write(name, b.remaining(r))
		}
	}
	if len(r.tokens.attempts) > 0 {
		prompt, completion := r.tokens.total()
		write(o.t["tokens-consumed"+suffix], prompt+completion)
	}
}

// refuse returns the rejection of a request. If tokens of the rate remain but the prompt does not fit, its
// reason is TokenLimitExceededAfterPrompt.
func (o *tokenLimit) refuse(r *run, b tokenBudget, estimate int) error {
	held := r.x.Services.Counters.InFlight.Held(b.key)
	left, after := b.balance(r, held+max(estimate, 1))
	wait := seconds(after)
	r.keep(o.t["retry-after-variable-name"], wait)
	f := &Failure{
		Reason: ReasonTokenRate, Refusal: "token_limit", Status: http.StatusTooManyRequests, Header: http.Header{},
		Message: fmt.Sprintf("Token limit is exceeded. Try again in %d seconds.", wait),
	}
	f.Header.Set(cmp.Or(o.t["retry-after-header-name"].constant(), "Retry-After"), strconv.Itoa(wait))
	if b.period != "" {
		f.Reason, f.Refusal, f.Status = ReasonTokenQuota, "token_quota", http.StatusForbidden
		f.Message = "Token quota is exceeded. Try again in " + spelledOut(wait) + "."
	} else if left > held {
		f.Reason = ReasonTokenPrompt
	}
	if estimate > b.limit { // waiting does not help
		f.Message = fmt.Sprintf("Token limit is exceeded. The prompt has about %d tokens, but the limit is %d.", estimate, b.limit)
	}
	return f
}

// spelledOut formats a number of seconds like "21 minutes and 33 seconds".
func spelledOut(s int) string {
	var parts []string
	units := []string{"day", "hour", "minute", "second"}
	for i, n := range []int{s / 86400, s / 3600 % 24, s / 60 % 60, s % 60} {
		if n == 1 {
			parts = append(parts, "1 "+units[i])
		} else if n > 1 {
			parts = append(parts, fmt.Sprintf("%d %ss", n, units[i]))
		}
	}
	return list(parts)
}
