package policy

import (
	"net/http"

	"meridian/gateway/policy/llm"
	"meridian/gateway/policy/quota"
)

// settleDeposit records what a background response was charged in advance, and returns the unused
// part to the quotas when a client fetches the result.
// The fetch must be in the same period and have the same key. Nothing is returned to tokens-per-minute or to
// metrics, so clients should set max_output_tokens no higher than they need.
//
// Quota counters only grow, so refunds have a counter of their own. Only the gateway that took a
// deposit refunds it, because several gateways could otherwise do so at the same time.
func (u *tokenUsage) settleDeposit(r *run, a *tokenAttempt) {
	used, quotas := a.response.Usage(), r.x.Services.Counters.Quotas
	if used.ID == "" {
		return
	}
	for _, b := range u.quotas {
		window := quota.Calendar(b.period, r.now())
		key := b.key + "\x00" + r.x.Deployment.InstanceID + "\x00" + used.ID
		deposit, settled := window.ID("deposit\x00"+key), window.ID("settled\x00"+key)
		switch method := r.x.Request.HTTP.Method; {
		case method == http.MethodPost && used.Pending:
			prompt, completion := a.tokens(u.request.Usage())
			quotas.Add(deposit, int64(prompt+completion), maxQuota)
		case method == http.MethodGet && hasFinalUsage(used):
			unused := quotas.Used(deposit) - int64(used.Prompt+used.Completion)
			// A full counter is evicted later than the deposit, so no refund is repeated.
			if unused > 0 && quotas.Take(settled, 1, 1) {
				quotas.Add(b.refunds(window), unused, int64(b.limit))
			}
		}
	}
}

// hasFinalUsage reports whether a background response has ended and states its usage.
func hasFinalUsage(u llm.Usage) bool { return u.Background && !u.Pending && u.Prompt > 0 }

// refunds returns the counter of the tokens that were returned to a quota.
func (b tokenBudget) refunds(w quota.Window) quota.ID {
	return w.ID("refunds\x00" + b.key).Protected(b.protected)
}
