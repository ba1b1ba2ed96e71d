package certificates

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/mholt/acmez/v3/acme"

	"meridian/configs"
	"meridian/dnswire"
	"meridian/node/replica"
)

const (
	// attemptTime is how long one attempt may take in all.
	attemptTime = 10 * time.Minute
	// challengeLifetime is how long a TXT record stays if nobody deletes it.
	challengeLifetime = 2 * attemptTime
)

// attempt goes on with the certificate for a host until it is there, and records
// how that ended.
func (c *Certificates) attempt(p *configs.Certificates, host string) {
	ctx, cancel := context.WithTimeout(c.Running(), attemptTime)
	defer cancel()
	a := newAuthority(p, c.Version)
	defer a.http.CloseIdleConnections()
	err := c.obtain(ctx, a, p, host)
	switch {
	case err == nil:
		c.orders.WithLabelValues(resultDone).Inc()
	case c.Running().Err() == nil: // else the next node goes on where this one stopped
		c.fail(a, p, host, err)
	}
}

// obtain takes the steps of an order that are left (RFC 8555 §7.1).
func (c *Certificates) obtain(ctx context.Context, a *authority, p *configs.Certificates, host string) error {
	at, err := c.place(ctx, host)
	if err != nil {
		return err
	}
	if err := c.register(ctx, a, p); err != nil {
		return err
	}
	begun, placed, err := c.begin(ctx, a, p, host)
	if err != nil {
		return err
	}
	if placed.Status == acme.StatusPending {
		for _, url := range placed.Authorizations {
			if err := c.prove(ctx, a, url, at); err != nil {
				return err
			}
		}
		if placed, err = a.GetOrder(ctx, a.account, placed); err != nil {
			return fmt.Errorf("reading the order: %w", err)
		}
	}
	if placed.Status != acme.StatusValid {
		csr, err := request(host, begun.Key)
		if err != nil {
			return err
		}
		if placed, err = a.FinalizeOrder(ctx, a.account, placed, csr); err != nil {
			return fmt.Errorf("finishing the order: %w", err)
		}
	}
	chains, err := a.GetCertificateChain(ctx, a.account, placed.Certificate)
	if err != nil {
		return fmt.Errorf("fetching the certificate: %w", err)
	}
	return c.keep(host, begun, &chains[0])
}

// begin returns the order for a host: the one that was begun, or a new one, which is
// kept before anything is done with it.
func (c *Certificates) begin(ctx context.Context, a *authority, p *configs.Certificates, host string) (*order, acme.Order, error) {
	it := c.item(host)
	if o := it.Order; o != nil && o.Terms == termsOf(p) {
		placed, err := a.GetOrder(ctx, a.account, acme.Order{Location: o.URL})
		if err != nil {
			return nil, placed, fmt.Errorf("reading the order: %w", err)
		}
		c.Log.Info("certificate order resumed", "host", host, "status", placed.Status)
		return o, placed, nil
	}
	key, err := newKey(p.KeyType)
	if err != nil {
		return nil, acme.Order{}, err
	}
	wanted := acme.Order{Identifiers: []acme.Identifier{{Type: "dns", Value: host}}, Profile: p.Profile}
	if it.cert != nil && it.Terms.Directory == p.Directory {
		wanted.Replaces, _ = acme.ARIUniqueIdentifier(it.cert.Leaf) // without it the order is one like any other
	}
	placed, err := a.NewOrder(ctx, a.account, wanted)
	var refused acme.Problem
	if wanted.Replaces != "" && errors.As(err, &refused) && !transient(err) { // as it was replaced already, or by another account
		wanted.Replaces = ""
		placed, err = a.NewOrder(ctx, a.account, wanted)
	}
	if err != nil {
		return nil, placed, fmt.Errorf("placing the order: %w", err)
	}
	begun := &order{URL: placed.Location, Key: key, Terms: termsOf(p), Node: c.members.Replicas.Id()}
	if _, err = c.change(host, func(it *item) { it.Order = begun }); err != nil {
		return nil, placed, err
	}
	c.Log.Info("certificate order placed", "host", host, "directory", p.Directory)
	return begun, placed, nil
}

// prove shows the authority that the name is ours, by a TXT record (RFC 8555 §8.4).
func (c *Certificates) prove(ctx context.Context, a *authority, url string, at dnswire.Name) error {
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
		return fmt.Errorf("the authority accepts no TXT record (dns-01) for %s", authorization.IdentifierValue())
	}
	challenge := authorization.Challenges[i]
	text := challenge.DNS01KeyAuthorization()
	if err := c.challenges.Set(ctx, at, text, time.Now().Add(challengeLifetime)); err != nil {
		return fmt.Errorf("setting the TXT record %s: %w", at, err)
	}
	defer func() {
		if err := c.challenges.Delete(context.WithoutCancel(ctx), at, text); err != nil {
			c.Log.Warn("txt record not deleted", "name", string(at), "error", err)
		}
	}()
	if challenge.Status == acme.StatusPending { // else another node has asked for the check
		if _, err := a.InitiateChallenge(ctx, a.account, challenge); err != nil {
			return fmt.Errorf("having %s checked: %w", at, err)
		}
	}
	if _, err := a.PollAuthorization(ctx, a.account, authorization); err != nil {
		return fmt.Errorf("having %s checked: %w", at, err)
	}
	return nil
}

// keep puts a new certificate into service, at all nodes.
func (c *Certificates) keep(host string, o *order, issued *acme.Certificate) error {
	cert, err := tls.X509KeyPair(issued.ChainPEM, []byte(o.Key))
	if err != nil {
		return fmt.Errorf("reading the certificate for %s: %w", host, err)
	}
	if !slices.Contains(cert.Leaf.DNSNames, host) {
		return fmt.Errorf("the authority gave a certificate for %.200q, not for %s", cert.Leaf.DNSNames, host)
	}
	renewal := renewAt(cert.Leaf, issued.RenewalInfo)
	_, err = c.change(host, func(it *item) {
		*it = item{Host: host, Chain: string(issued.ChainPEM), Key: o.Key, Terms: o.Terms, RenewAt: renewal}
	})
	if err != nil {
		return err
	}
	c.Log.Info("certificate issued", "host", host, "not_after", cert.Leaf.NotAfter, "renew_at", renewal)
	c.Journal.Event("certificate_issued", "certificate/"+host, "a new certificate for %s is valid until %s", host, cert.Leaf.NotAfter.UTC().Format(time.RFC3339))
	return nil
}

// fail records a failed attempt, and when the next one may be.
func (c *Certificates) fail(a *authority, p *configs.Certificates, host string, err error) {
	c.orders.WithLabelValues(resultFailed).Inc()
	now := time.Now()
	var unset *aliasError
	if errors.As(err, &unset) { // no authority was asked: it costs nothing to look again
		c.postpone(host, now.Add(aliasEvery))
		if c.item(host).Error == err.Error() {
			return
		}
	}
	if refused, ok := errors.AsType[acme.Problem](err); ok && refused.Type == acme.ProblemTypeAccountDoesNotExist {
		err = errors.Join(err, c.forget(p))
	}
	next, kept := c.change(host, func(it *item) {
		if it.Error = replica.Cut(err.Error(), maxError); unset != nil {
			return
		}
		it.Failed++
		it.Settings = settingsOf(p)
		it.Retry = later(now.Add(pause(it.Failed, it.left(now))), a.http.until)
		if it.Order != nil && !transient(err) {
			it.Order = nil
		} else if it.Order != nil {
			o := *it.Order
			o.Node, it.Order = "", &o
		}
	})
	if kept != nil {
		c.postpone(host, now.Add(firstPause))
		c.Log.Error("certificate state not stored", "host", host, "error", kept)
		return
	}
	if unset != nil {
		c.Log.Warn("challenge cname record not found", "host", host, "name", string(unset.name), "target", string(unset.want))
		return
	}
	c.Log.Warn("certificate not obtained", "host", host, "attempts", next.Failed, "retry_at", next.Retry, "error", err)
	if next.Failed <= 1 {
		c.Journal.Event("certificate_failed", "certificate/"+host, "no new certificate for %s yet, it is tried again: %s", host, next.Error)
	}
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
