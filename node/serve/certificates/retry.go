package certificates

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	"meridian/internal/backoff"
	"meridian/internal/network/arrivals"
	"meridian/internal/network/dnswire"
)

const (
	// minFreeBackoff and maxFreeBackoff bound the delay after an attempt that used up none of
	// the authority's rate limits.
	minFreeBackoff, maxFreeBackoff = 2 * time.Second, 16 * time.Second
	// delegationInterval is how often a delegation is looked up while an order waits for it.
	delegationInterval = 5 * time.Second
	delegationTimeout  = 5 * time.Second
	// undelegatedBackoff is the least delay between two validations that are expected to fail.
	// They are still tried, because the authority may see another DNS than this node does.
	undelegatedBackoff = 15 * time.Minute
	// maxRestarts is how often a changed delegation starts the backoff again. Further changes
	// cause one attempt in each undelegatedBackoff, so that unstable DNS cannot exhaust the limits.
	maxRestarts = 3
)

// errNotPublished marks an attempt that ended before it requested a validation.
var errNotPublished = errors.New("setting the TXT record")

// errNotValidated marks an attempt in which the authority did not find the challenge.
var errNotValidated = errors.New("validating")

// LookupDelegation describes how a zone is currently delegated. Its result changes with the
// delegation, and is empty if there is none. It returns an error if nothing is known.
type LookupDelegation func(ctx context.Context, zone dnswire.Name) (string, error)

// delegation is the state of the zone with the challenge when a validation failed.
type delegation struct {
	Zone   dnswire.Name `json:"zone"`
	Seen   string       `json:"seen,omitempty"`   // the result of LookupDelegation
	Absent bool         `json:"absent,omitempty"` // the zone was known not to be delegated
	At     time.Time    `json:"at"`
}

// failure describes a failed attempt.
type failure struct {
	free       bool        // it used up none of the authority's rate limits
	delegation *delegation // nil unless a validation failed
	notBefore  time.Time   // from the authority's Retry-After
}

// zoneOf returns the most specific of our zones that contains a name.
func (c *Certificates) zoneOf(name dnswire.Name) (zone dnswire.Name) {
	for _, z := range slices.DeleteFunc(c.zones(), func(z dnswire.Name) bool { return !name.IsSubdomainOf(z) }) {
		if len(z) > len(zone) {
			zone = z
		}
	}
	return zone
}

func (c *Certificates) observeDelegation(ctx context.Context, zone dnswire.Name) *delegation {
	ctx, cancel := context.WithTimeout(ctx, delegationTimeout)
	defer cancel()
	seen, err := c.lookupDelegation(ctx, zone)
	return &delegation{Zone: zone, Seen: seen, Absent: err == nil && seen == "", At: time.Now()}
}

// scheduleRetry counts a failure and sets the time of the next attempt.
func (it *hostRecord) scheduleRetry(f failure, now time.Time) {
	it.Failed++
	left := it.validFor(now)
	var delay time.Duration
	if f.free && left == 0 { // a renewal is not urgent
		it.Free++
		delay = backoff.Delay(minFreeBackoff, maxFreeBackoff, it.Free-1)
		delay += rand.N(delay / 4)
	} else {
		delay = retryDelay(max(1, it.Failed-it.Free), left)
	}
	if f.delegation != nil && f.delegation.Absent && left == 0 {
		delay = max(delay, undelegatedBackoff)
	}
	it.Retry, it.Delegation = arrivals.Latest(now.Add(delay), f.notBefore), f.delegation
}

// retryFor makes the next attempt due if the delegation has changed since a validation
// failed. It reports whether it did.
func (it *hostRecord) retryFor(found *delegation) bool {
	before := it.Delegation
	if before == nil || found.Seen == "" || found.Seen == before.Seen {
		return false
	}
	if it.Restarts < maxRestarts {
		it.Failed, it.Free = 0, 0 // the authority's resolver may need a little longer than ours
	} else if found.At.Sub(before.At) < undelegatedBackoff {
		return false
	}
	it.Restarts++
	it.Retry, it.Delegation = time.Time{}, nil
	return true
}

// watchDelegation looks up a zone once for all hosts that wait for it, and ends their
// backoff if its delegation has changed.
func (c *Certificates) watchDelegation(task string, zone dnswire.Name) {
	found := c.observeDelegation(c.group.Context(), zone)
	c.postpone(task, time.Now().Add(delegationInterval))
	nodes := c.eligibleNodes()
	for _, it := range c.allRecords() {
		mine := len(nodes) > 0 && responsibleNode(it, nodes) == c.sealed.Any.ID()
		if trial := *it; !mine || it.Delegation == nil || it.Delegation.Zone != zone || !trial.retryFor(found) {
			continue
		}
		if _, err := c.update(it.Host, func(it *hostRecord) { it.retryFor(found) }); err != nil {
			c.log.Warn("certificate state not updated", "host", it.Host, "error", err)
			return
		}
		c.log.Info("delegation changed, ordering again", "host", it.Host, "zone", string(zone))
	}
}
