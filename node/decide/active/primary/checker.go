package primary

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	"meridian/configs"
	"meridian/healthprobe"
	"meridian/node/base/lifecycle"
	"meridian/node/state/election"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

const (
	interval     = 500 * time.Millisecond
	timeout      = 2 * time.Second
	passLifetime = 5 * time.Second // if no HTTP response follows
	failureDelay = 10 * time.Second
)

// Options configures a Checker. All fields are required.
type Options struct {
	Location routing.LocationName
	Prober   healthprobe.Prober
	Group    *lifecycle.Group
	Changed  func() // called when Checks may have changed, but never by Follow; must not block
}

// Checker probes the URLs that apply to this node. It is safe for concurrent use.
type Checker struct {
	opts Options

	mu      sync.Mutex
	service *configs.Service
	checks  map[routing.ProfileName][]*check
}

// check is the state of one URL.
type check struct {
	target    healthprobe.Target
	stop      context.CancelFunc
	passUntil time.Time
	isPrimary bool      // it was the last URL of its location to pass, and has not reported a replica since
	failure   string    // empty if the last probe got status 200 or 503
	failedAt  time.Time // the first of the consecutive failures
}

// New returns a Checker, which is idle until Follow gets a plan with checks.
func New(o Options) *Checker { return &Checker{opts: o} }

// Follow starts and stops probes to match the plan of l, which may be nil.
func (c *Checker) Follow(l *snapshot.Live) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if l == nil {
		return
	}
	for profile, list := range c.checks { // a silent primary no longer matters once another location is active
		for _, k := range list {
			active := l.Active[profile].Location
			k.isPrimary = k.isPrimary && (k.failure == "" || active == "" || active == k.target.Location)
		}
	}
	if l.Service == c.service {
		return
	}
	next := map[routing.ProfileName][]*check{}
	for profile, list := range l.Service.PrimaryChecks {
		for i := range list {
			if !list[i].LocalOnly || list[i].Location == c.opts.Location {
				next[profile] = append(next[profile], c.keepOrStart(list[i].Target, c.checks[profile]))
			}
		}
	}
	for profile, list := range c.checks {
		for _, old := range list {
			if !slices.Contains(next[profile], old) {
				old.stop()
			}
		}
	}
	c.service, c.checks = l.Service, next
}

// keepOrStart returns the running check of t. A new one has its location's result until its first probe ends.
func (c *Checker) keepOrStart(t healthprobe.Target, running []*check) *check {
	t.Check.Timeout = timeout
	var passUntil time.Time
	for _, old := range running {
		if reflect.DeepEqual(old.target, t) {
			return old
		}
		if old.target.Location == t.Location && old.passUntil.After(passUntil) {
			passUntil = old.passUntil
		}
	}
	ctx, stop := context.WithCancel(c.opts.Group.Context())
	k := &check{target: t, stop: stop, passUntil: passUntil, failure: "not probed yet", failedAt: time.Now()}
	c.opts.Group.Go(func() { c.run(ctx, k) })
	return k
}

// run is the only writer of k.passUntil, so it can read that without the lock.
func (c *Checker) run(ctx context.Context, k *check) {
	expiry := time.AfterFunc(time.Until(k.passUntil), c.opts.Changed)
	defer expiry.Stop()
	for first, tick := true, time.Tick(interval); ctx.Err() == nil; first = false {
		r := c.opts.Prober.Probe(ctx, k.target)
		if c.record(k, &r, first) {
			c.opts.Changed()
		}
		if r.OK() {
			expiry.Reset(time.Until(k.passUntil))
		}
		select {
		case <-tick:
		case <-ctx.Done():
		}
	}
}

func (c *Checker) record(k *check, r *healthprobe.Result, first bool) (changed bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	now, before := time.Now(), k.passUntil
	status := r.Status
	if status == http.StatusOK && !r.OK() && r.Reason != healthprobe.ReasonBody {
		status = 0 // the body did not arrive, which does not show that the database is a replica
	}
	if r.OK() {
		k.passUntil = r.At.Add(passLifetime)
	} else if status != 0 || first {
		k.passUntil = time.Time{}
	}
	if k.failure == "" {
		k.failedAt = now
	}
	if k.failure = ""; status != http.StatusOK && status != http.StatusServiceUnavailable {
		k.failure = fmt.Sprintf("%s port %d: %s", k.target.Host, k.target.Check.Port, cmp.Or(r.Detail, string(r.Reason)))
	}
	c.trackPrimary(k, r.OK())
	return now.Before(before) != now.Before(k.passUntil)
}

// trackPrimary sets isPrimary after a probe of k.
func (c *Checker) trackPrimary(k *check, passed bool) {
	for _, list := range c.checks {
		if passed && slices.Contains(list, k) {
			for _, other := range list {
				other.isPrimary = other.isPrimary && other.target.Location != k.target.Location
			}
		}
	}
	k.isPrimary = passed || k.isPrimary && k.failure != ""
}

// Checks returns the results of the locations that this node probes.
func (c *Checker) Checks(profile routing.ProfileName) election.Checks {
	c.mu.Lock()
	defer c.mu.Unlock()
	var primary, replica, unchecked []routing.LocationName
	for _, k := range c.checks[profile] {
		if time.Now().Before(k.passUntil) {
			primary = append(primary, k.target.Location)
		}
	}
	for _, k := range c.checks[profile] {
		if failure, _ := c.failure(profile, k.target.Location); failure != "" {
			unchecked = append(unchecked, k.target.Location)
		} else if !slices.Contains(primary, k.target.Location) {
			replica = append(replica, k.target.Location)
		}
	}
	return election.Checks{
		Primary: election.LocationsOf(primary...), Replica: election.LocationsOf(replica...),
		Unchecked: election.LocationsOf(unchecked...),
	}
}

// Failure returns the reasons if no URL of this node's location returns 200 or 503, or else "". Replicas
// are ignored while the primary does not respond. lasting is true if that has been so for longer than a restart takes.
func (c *Checker) Failure(profile routing.ProfileName) (text string, lasting bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.failure(profile, c.opts.Location)
}

func (c *Checker) failure(profile routing.ProfileName, at routing.LocationName) (text string, lasting bool) {
	var reasons []string
	lasting = true
	primarySilent := slices.ContainsFunc(c.checks[profile], func(k *check) bool {
		return k.target.Location == at && k.isPrimary && k.reason() != ""
	})
	for _, k := range c.checks[profile] {
		if k.target.Location == at && (k.isPrimary || !primarySilent) {
			reason := k.reason()
			if reason == "" {
				return "", false
			}
			reasons = append(reasons, reason)
			lasting = lasting && k.failure != "" && time.Since(k.failedAt) >= failureDelay
		}
	}
	return strings.Join(reasons, "; "), lasting && len(reasons) > 0
}

// reason is like k.failure, but includes a pass that has expired while this process was suspended.
// That does not show that the database has become a replica.
func (k *check) reason() string {
	if k.failure == "" && k.isPrimary && !time.Now().Before(k.passUntil) {
		return "not probed recently"
	}
	return k.failure
}
