package certificates

import (
	"context"
	"math/rand/v2"
	"time"

	"meridian/configs"
)

// askEvery is how often an authority is asked when to renew, unless it says how often.
const askEvery = 6 * time.Hour

// ask asks the authority when to renew a certificate (RFC 9773): it may be sooner than
// it first suggested, as after a revocation.
func (c *Certificates) ask(p *configs.Certificates, host string) {
	ctx, cancel := context.WithTimeout(c.Running(), requestTimeout)
	defer cancel()
	a := newAuthority(p, c.Version)
	defer a.http.CloseIdleConnections()
	it, task := c.item(host), "renewal of "+host
	info, err := a.GetRenewalInfo(ctx, it.cert.Leaf)
	wait := askEvery + rand.N(askEvery/10)
	if err == nil && info.RetryAfter != nil {
		wait = min(max(time.Until(*info.RetryAfter), time.Minute), 24*time.Hour)
	}
	c.postpone(task, time.Now().Add(wait))
	if err != nil { // not supported, or unreachable: the time that is known stays
		c.Log.Debug("renewal time not received", "host", host, "error", err)
		return
	}
	if w := info.SuggestedWindow; !it.RenewAt.Before(w.Start) && !it.RenewAt.After(w.End) {
		return
	}
	at, suggested := suggestion(it.cert.Leaf, &info)
	if !suggested {
		return
	}
	if _, err := c.change(host, func(it *item) { it.RenewAt = at }); err != nil {
		c.Log.Warn("renewal time not stored", "host", host, "error", err)
		return
	}
	c.Log.Info("renewal time changed", "host", host, "renew_at", at, "explanation", info.ExplanationURL)
}
