package certificates

import (
	"context"
	"crypto/x509"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/mholt/acmez/v3/acme"

	"meridian/configs"
)

const (
	// firstPause and longestPause bound the time between two attempts. Authorities
	// take about five failed checks of a name in an hour.
	firstPause, longestPause = 2 * time.Minute, 6 * time.Hour
	// aliasEvery is how often a missing CNAME record is looked up.
	aliasEvery = 15 * time.Second
	// maxError is the most bytes of an error that are kept.
	maxError = 512
)

// due reports whether a certificate has to be ordered now.
func (it *item) due(p *configs.Certificates, now time.Time) bool {
	if it.Settings == settingsOf(p) && now.Before(it.Retry) {
		return false
	}
	return it.needsRenewal(p, now)
}

// needsRenewal reports whether a new certificate is needed, even if the next attempt
// has to wait after a failure.
func (it *item) needsRenewal(p *configs.Certificates, now time.Time) bool {
	return it.cert == nil || it.Terms != termsOf(p) || !now.Before(it.RenewAt)
}

// requestRenewal makes the certificate due and ends the pause after a failure.
func (it *item) requestRenewal(now time.Time) {
	it.RenewAt, it.Retry, it.Failed, it.Error = now, time.Time{}, 0, ""
}

// clockSkew is how far the clock of the node that took a request may be ahead.
const clockSkew = time.Minute

// reschedule applies a renewal time that the authority suggested for leaf. A renewal
// that is already due is never postponed, because an operator may have requested it.
// It reports whether the time changed.
func (it *item) reschedule(leaf *x509.Certificate, at, now time.Time) bool {
	if it.cert == nil || !it.cert.Leaf.Equal(leaf) || at.After(it.RenewAt) && it.RenewAt.Before(now.Add(clockSkew)) {
		return false
	}
	it.RenewAt = at
	return true
}

// left is how long the certificate in use is valid; 0: there is none.
func (it *item) left(now time.Time) time.Duration {
	if it.cert == nil {
		return 0
	}
	return max(0, it.cert.Leaf.NotAfter.Sub(now))
}

// settingsOf identifies what failures may depend on: with others the next attempt
// need not wait.
func settingsOf(p *configs.Certificates) string {
	return fmt.Sprintf("%s %s %t %s %s %s %d", p.Directory, p.Email, p.TermsAgreed, p.KeyID, p.KeyType, p.Profile, len(p.Roots))
}

// pause returns how long to wait after a number of failures in a row: twice as long
// each time, but never more than a quarter of what is left of the certificate.
func pause(failed int, left time.Duration) time.Duration {
	d := min(firstPause<<min(failed-1, 10), longestPause)
	if left > 0 {
		d = min(d, max(left/4, firstPause))
	}
	return d + rand.N(d/4+1)
}

// renewAt returns when to renew a certificate: when the authority suggests, else after
// two thirds of its life, or up to a twentieth of it earlier, so that not all are due
// at once.
func renewAt(leaf *x509.Certificate, info *acme.RenewalInfo) time.Time {
	if at, suggested := suggestion(leaf, info); suggested {
		return at
	}
	life := leaf.NotAfter.Sub(leaf.NotBefore)
	return leaf.NotBefore.Add(life*2/3 - rand.N(life/20+1))
}

// suggestion returns a time in the window that an authority suggests (RFC 9773). One of
// half the certificate's life or more suggests nothing, and neither does one that is
// over before the certificate is valid, or ends after it.
func suggestion(leaf *x509.Certificate, info *acme.RenewalInfo) (at time.Time, suggested bool) {
	if info == nil || !info.HasWindow() {
		return at, false
	}
	w, life := info.SuggestedWindow, leaf.NotAfter.Sub(leaf.NotBefore)
	suggested = w.End.Sub(w.Start) < life/2 && w.End.After(leaf.NotBefore) && !w.End.After(leaf.NotAfter)
	return info.SelectedTime, suggested
}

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
	if it.cert == nil {
		return
	}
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
	// The record is checked again, since it may have changed during the request.
	leaf, changed := it.cert.Leaf, false
	if _, err := c.change(host, func(it *item) { changed = it.reschedule(leaf, at, time.Now()) }); err != nil {
		c.Log.Warn("renewal time not stored", "host", host, "error", err)
		return
	}
	if changed {
		c.Log.Info("renewal time changed", "host", host, "renew_at", at, "explanation", info.ExplanationURL)
	}
}
