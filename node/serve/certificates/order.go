package certificates

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/mholt/acmez/v3/acme"

	"meridian/configs"
	"meridian/internal/backoff"
	"meridian/internal/catalogue"
	"meridian/internal/network/dnswire"
)

const (
	// attemptTimeout limits the total duration of one attempt.
	attemptTimeout = 10 * time.Minute
	// challengeLifetime is how long a TXT record stays if nobody deletes it.
	challengeLifetime = 2 * attemptTimeout
	// maxPollInterval is the longest delay between two polls of an order that is being
	// processed.
	maxPollInterval = 30 * time.Second
)

// errUnusable marks errors after which resuming the order cannot succeed.
var errUnusable = errors.New("the order cannot be completed")

// attempt tries once to obtain a certificate for a host, and records the result.
func (c *Certificates) attempt(p *configs.Certificates, host string) {
	ctx, cancel := context.WithTimeout(c.group.Context(), attemptTimeout)
	defer cancel()
	a := newAuthority(p, &c.opts)
	defer a.http.CloseIdleConnections()
	at, err := c.resolveChallengeName(ctx, host)
	var before *delegation // observed at the start, so that a change during the attempt is not missed
	var observing sync.WaitGroup
	if err == nil {
		observing.Go(func() { before = c.observeDelegation(ctx, c.zoneOf(at)) })
		err = c.obtain(ctx, a, p, host, at)
	}
	if !errors.Is(err, errNotValidated) {
		cancel()
	}
	observing.Wait()
	switch {
	case err == nil:
		c.orders.WithLabelValues(resultDone).Inc()
	case c.group.Context().Err() == nil: // if this node is stopping, the next one resumes the order
		c.recordFailure(a, p, host, before, err)
	}
}

// obtain executes the remaining steps of an order (RFC 8555 §7.1). at is the name of its challenge.
func (c *Certificates) obtain(ctx context.Context, a *authority, p *configs.Certificates, host string, at dnswire.Name) error {
	if err := c.register(ctx, a, p); err != nil {
		return err
	}
	begun, placed, err := c.placeOrder(ctx, a, p, host)
	if err != nil {
		return err
	}
	if placed.Status == acme.StatusPending {
		for _, url := range placed.Authorizations {
			if err := c.solveChallenge(ctx, a, url, at); err != nil {
				return err
			}
		}
		if placed, err = a.GetOrder(ctx, a.account, placed); err != nil {
			return fmt.Errorf("reading the order: %w", err)
		}
	}
	if placed, err = a.finalize(ctx, placed, host, begun.Key); err != nil {
		return fmt.Errorf("finalizing the order: %w", err)
	}
	chains, err := a.GetCertificateChain(ctx, a.account, placed.Certificate)
	if err != nil {
		return fmt.Errorf("fetching the certificate: %w", err)
	}
	return c.install(host, begun, &chains[0])
}

// submitted reports whether the authority has accepted the signing request of an order.
func submitted(o acme.Order) bool {
	return o.Status == acme.StatusProcessing || o.Status == acme.StatusValid
}

// finalize submits the signing request unless the authority already has it, and waits
// until the certificate is issued.
func (a *authority) finalize(ctx context.Context, o acme.Order, host, key string) (acme.Order, error) {
	if !submitted(o) {
		csr, err := newCSR(host, key)
		if err != nil {
			return o, err
		}
		finished, refusal := a.FinalizeOrder(ctx, a.account, o, csr)
		if !a.rejected(refusal) {
			return finished, refusal
		}
		// The client repeats the request after a 5xx. If the first one did reach the
		// authority, the second is refused although the certificate is being issued.
		if o, err = a.GetOrder(ctx, a.account, o); err != nil {
			return o, err
		}
		if !submitted(o) {
			return o, fmt.Errorf("%w: %w", errUnusable, refusal)
		}
	}
	for polls := 0; o.Status == acme.StatusProcessing; polls++ {
		if !backoff.Sleep(ctx.Done(), backoff.Delay(a.PollInterval, maxPollInterval, polls)) {
			return o, ctx.Err()
		}
		var err error
		if o, err = a.GetOrder(ctx, a.account, o); err != nil {
			return o, err
		}
	}
	if o.Status != acme.StatusValid {
		return o, fmt.Errorf("%w: its status is %.40q (%v)", errUnusable, o.Status, o.Error) //nolint:errorlint // it may be nil, and must not make the error look temporary
	}
	return o, nil
}

// placeOrder resumes the pending order for a host, or places a new one. A new order is
// stored before it is used.
func (c *Certificates) placeOrder(ctx context.Context, a *authority, p *configs.Certificates, host string) (*order, acme.Order, error) {
	it := c.record(host)
	if o := it.Order; o != nil && o.Terms == orderSettingsOf(p) {
		placed, err := a.GetOrder(ctx, a.account, acme.Order{Location: o.URL})
		if err != nil {
			return nil, placed, fmt.Errorf("reading the order: %w", err)
		}
		if resumable(placed, time.Now()) {
			c.log.Info("certificate order resumed", "host", host, "status", placed.Status)
			return o, placed, nil
		}
	}
	key, err := newKey(p.KeyType)
	if err != nil {
		return nil, acme.Order{}, err
	}
	wanted := acme.Order{Identifiers: []acme.Identifier{{Type: "dns", Value: host}}, Profile: p.Profile}
	if it.cert != nil && it.Terms.Directory == p.Directory {
		wanted.Replaces, _ = acme.ARIUniqueIdentifier(it.cert.Leaf) // optional, so the error is ignored
	}
	placed, err := a.NewOrder(ctx, a.account, wanted)
	if wanted.Replaces != "" && a.rejected(err) { // for example, it was already replaced or belongs to another account
		wanted.Replaces = ""
		placed, err = a.NewOrder(ctx, a.account, wanted)
	}
	if err != nil {
		return nil, placed, fmt.Errorf("placing the order: %w", err)
	}
	begun := &order{URL: placed.Location, Key: key, Terms: orderSettingsOf(p), Node: c.sealed.Any.ID()}
	if _, err = c.update(host, func(it *hostRecord) { it.Order = begun }); err != nil {
		return nil, placed, err
	}
	c.log.Info("certificate order placed", "host", host, "directory", p.Directory)
	return begun, placed, nil
}

// resumable reports whether an order can still lead to a certificate.
func resumable(o acme.Order, now time.Time) bool {
	expired := !o.Expires.IsZero() && now.After(o.Expires)
	return o.Status == acme.StatusValid || o.Status != acme.StatusInvalid && !expired
}

// solveChallenge proves control of a host by publishing a TXT record (RFC 8555 §8.4).
func (c *Certificates) solveChallenge(ctx context.Context, a *authority, url string, at dnswire.Name) error {
	authorization, err := a.GetAuthorization(ctx, a.account, url)
	if err != nil {
		return fmt.Errorf("reading the authorization: %w", err)
	}
	if authorization.Status != acme.StatusPending {
		_, err := a.PollAuthorization(ctx, a.account, authorization)
		return err
	}
	i := slices.IndexFunc(authorization.Challenges, func(ch acme.Challenge) bool { return ch.Type == acme.ChallengeTypeDNS01 })
	if i < 0 {
		return fmt.Errorf("the certificate authority does not offer a dns-01 challenge for %s", authorization.IdentifierValue())
	}
	challenge := authorization.Challenges[i]
	text := challenge.DNS01KeyAuthorization()
	if err := c.opts.Challenges.Set(ctx, at, text, time.Now().Add(challengeLifetime)); err != nil {
		return fmt.Errorf("%w %s: %w", errNotPublished, at, err)
	}
	defer func() {
		if err := c.opts.Challenges.Delete(context.WithoutCancel(ctx), at, text); err != nil {
			c.log.Warn("txt record not deleted", "name", string(at), "error", err)
		}
	}()
	if challenge.Status == acme.StatusPending { // otherwise another node has already requested validation
		if _, err := a.InitiateChallenge(ctx, a.account, challenge); err != nil {
			return fmt.Errorf("requesting validation of %s: %w", at, err)
		}
	}
	if _, err := a.PollAuthorization(ctx, a.account, authorization); err != nil {
		return fmt.Errorf("%w %s: %w", errNotValidated, at, err)
	}
	return nil
}

// install checks a new certificate and distributes it to all nodes.
func (c *Certificates) install(host string, o *order, issued *acme.Certificate) error {
	cert, err := tls.X509KeyPair(issued.ChainPEM, []byte(o.Key))
	if err != nil {
		return fmt.Errorf("%w: reading the certificate for %s: %w", errUnusable, host, err)
	}
	if !slices.Contains(cert.Leaf.DNSNames, host) {
		return fmt.Errorf("%w: the certificate authority issued a certificate for %.200q instead of %s", errUnusable, cert.Leaf.DNSNames, host)
	}
	if time.Now().After(cert.Leaf.NotAfter) { // a short-lived one can expire during an outage of the authority
		return fmt.Errorf("%w: its certificate expired at %s", errUnusable, cert.Leaf.NotAfter.UTC().Format(time.RFC3339))
	}
	renewal := renewAt(cert.Leaf, issued.RenewalInfo)
	_, err = c.update(host, func(it *hostRecord) {
		*it = hostRecord{Host: host, Chain: string(issued.ChainPEM), Key: o.Key, Terms: o.Terms, RenewAt: renewal}
	})
	if err != nil {
		return err
	}
	c.log.Info("certificate issued", "host", host, "not_after", cert.Leaf.NotAfter, "renew_at", renewal)
	c.event(catalogue.CertificateIssued, "certificate/"+host, "obtained a new certificate for %s, valid until %s", host, cert.Leaf.NotAfter.UTC().Format(time.RFC3339))
	return nil
}

// recordFailure stores a failed attempt and the time of the next one. The order and its
// key are retained unless the order has definitely failed, because its certificate may
// already have been issued.
func (c *Certificates) recordFailure(a *authority, p *configs.Certificates, host string, before *delegation, err error) {
	c.orders.WithLabelValues(resultFailed).Inc()
	now := time.Now()
	var unset *aliasError
	if errors.As(err, &unset) { // the authority was not contacted, so retrying soon is free
		c.postpone(host, now.Add(aliasRetryInterval))
		if c.record(host).Error == errorLine(err) {
			return
		}
	}
	lost := a.rejected(err) || errors.Is(err, errUnusable)
	if hasProblem(err, acme.ProblemTypeAccountDoesNotExist) {
		err = errors.Join(err, c.resetAccount(p))
	}
	f := failure{free: !a.http.posted || errors.Is(err, errNotPublished), notBefore: a.http.until}
	if lost && errors.Is(err, errNotValidated) {
		f.delegation = before
		if before.Absent {
			err = fmt.Errorf("the zone %s is not delegated yet, and the order is repeated when it is: %w", before.Zone, err)
		}
	}
	next, kept := c.update(host, func(it *hostRecord) {
		if it.Error = errorLine(err); unset != nil {
			return
		}
		it.Settings = settingsOf(p)
		it.scheduleRetry(f, now)
		if lost {
			it.Order = nil
		} else if it.Order != nil {
			o := *it.Order
			o.Node, it.Order = "", &o
		}
	})
	if kept != nil {
		c.postpone(host, now.Add(minBackoff))
		c.log.Error("certificate state not stored", "host", host, "error", kept)
		return
	}
	if unset != nil {
		c.log.Warn("challenge cname record not found", "host", host, "name", string(unset.name), "target", string(unset.want))
		return
	}
	c.log.Warn("certificate not obtained", "host", host, "attempts", next.Failed, "retry_at", next.Retry, "error", next.Error)
	if next.Failed <= 1 {
		c.event(catalogue.CertificateFailed, "certificate/"+host, "could not obtain a certificate for %s and will retry: %s", host, next.Error)
	}
}
