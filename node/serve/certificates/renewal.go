package certificates

import (
	"context"
	"crypto/x509"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/mholt/acmez/v3/acme"

	"meridian/configs"
	"meridian/internal/backoff"
)

const (
	// minBackoff and maxBackoff bound the delay between two attempts. Authorities typically
	// allow about five failed validations per name and hour.
	minBackoff, maxBackoff = 2 * time.Minute, 6 * time.Hour
	// aliasRetryInterval is how often a missing CNAME record is looked up.
	aliasRetryInterval = 15 * time.Second
	// maxError limits the length of a stored error, in bytes.
	maxError = 512
)

// due reports whether a certificate has to be ordered now.
func (it *hostRecord) due(p *configs.Certificates, now time.Time) bool {
	if it.Settings == settingsOf(p) && now.Before(it.Retry) {
		return false
	}
	return it.needsRenewal(p, now)
}

// needsRenewal reports whether a new certificate is needed, even if the next attempt
// has to wait after a failure.
func (it *hostRecord) needsRenewal(p *configs.Certificates, now time.Time) bool {
	return it.cert == nil || it.Terms != orderSettingsOf(p) || !now.Before(it.RenewAt)
}

// requestRenewal makes the certificate due and resets the backoff.
func (it *hostRecord) requestRenewal(now time.Time) {
	it.RenewAt, it.Retry, it.Failed, it.Error = now, time.Time{}, 0, ""
	it.Free, it.Delegation, it.Restarts = 0, nil, 0
}

// clockSkew is how far ahead the clock of the node that accepted a request may be.
const clockSkew = time.Minute

// reschedule applies a renewal time that the authority suggested for leaf. A renewal
// that is already due is never postponed, because an operator may have requested it.
// It reports whether the time changed.
func (it *hostRecord) reschedule(leaf *x509.Certificate, at, now time.Time) bool {
	if it.cert == nil || !it.cert.Leaf.Equal(leaf) || at.After(it.RenewAt) && it.RenewAt.Before(now.Add(clockSkew)) {
		return false
	}
	it.RenewAt = at
	return true
}

// validFor returns the remaining validity of the certificate, or 0 if there is none or
// it has expired.
func (it *hostRecord) validFor(now time.Time) time.Duration {
	if it.cert == nil {
		return 0
	}
	return max(0, it.cert.Leaf.NotAfter.Sub(now))
}

// settingsOf identifies the settings that can cause a failure. When they change, the
// next attempt does not wait for the backoff.
func settingsOf(p *configs.Certificates) string {
	return fmt.Sprintf("%s %s %t %s %s %s %d", p.Directory, p.Email, p.TermsAgreed, p.KeyID, p.KeyType, p.Profile, len(p.Roots))
}

// retryDelay returns the delay after the given number of consecutive failures. It doubles
// each time, but is limited to about a quarter of the certificate's remaining validity.
func retryDelay(failed int, left time.Duration) time.Duration {
	d := backoff.Delay(minBackoff, maxBackoff, failed-1)
	if left > 0 {
		d = min(d, max(left/4, minBackoff))
	}
	return d + rand.N(d/4+1)
}

// renewAt returns the time at which to renew a certificate. It uses the authority's
// suggestion if there is one. Otherwise it renews after two thirds of the lifetime,
// less a random part of up to a twentieth, so that renewals are spread out.
func renewAt(leaf *x509.Certificate, info *acme.RenewalInfo) time.Time {
	if at, suggested := suggestion(leaf, info); suggested {
		return at
	}
	life := leaf.NotAfter.Sub(leaf.NotBefore)
	return leaf.NotBefore.Add(life*2/3 - rand.N(life/20+1))
}

// suggestion returns a time in the renewal window that an authority suggests (RFC
// 9773). The window is ignored if it spans half of the certificate's lifetime or more,
// or if it ends outside the validity period.
func suggestion(leaf *x509.Certificate, info *acme.RenewalInfo) (at time.Time, suggested bool) {
	if info == nil || !info.HasWindow() {
		return at, false
	}
	w, life := info.SuggestedWindow, leaf.NotAfter.Sub(leaf.NotBefore)
	suggested = w.End.Sub(w.Start) < life/2 && w.End.After(leaf.NotBefore) && !w.End.After(leaf.NotAfter)
	return info.SelectedTime, suggested
}

// renewalInfoInterval is how often renewal information is fetched, unless the authority
// sends Retry-After.
const renewalInfoInterval = 6 * time.Hour

// fetchRenewalInfo updates a certificate's renewal time from the authority (RFC 9773).
// The time may move forward, for example after a revocation.
func (c *Certificates) fetchRenewalInfo(p *configs.Certificates, host string) {
	ctx, cancel := context.WithTimeout(c.group.Context(), requestTimeout)
	defer cancel()
	a := newAuthority(p, &c.opts)
	defer a.http.CloseIdleConnections()
	it, task := c.record(host), "renewal of "+host
	if it.cert == nil {
		return
	}
	info, err := a.GetRenewalInfo(ctx, it.cert.Leaf)
	wait := renewalInfoInterval + rand.N(renewalInfoInterval/10)
	if err == nil && info.RetryAfter != nil {
		wait = min(max(time.Until(*info.RetryAfter), time.Minute), 24*time.Hour)
	}
	c.postpone(task, time.Now().Add(wait))
	if err != nil { // unsupported or unreachable, so keep the current renewal time
		c.log.Debug("renewal time not received", "host", host, "error", err)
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
	if _, err := c.update(host, func(it *hostRecord) { changed = it.reschedule(leaf, at, time.Now()) }); err != nil {
		c.log.Warn("renewal time not stored", "host", host, "error", err)
		return
	}
	if changed {
		c.log.Info("renewal time changed", "host", host, "renew_at", at, "explanation", info.ExplanationURL)
	}
}
