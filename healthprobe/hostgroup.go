package healthprobe

import (
	"context"
	"crypto/sha256"
	"crypto/x509"
	"maps"
	"slices"
	"sync"
	"time"
)

// Services that check the status path of a gateway each send their own host name. Only the certificate can
// differ between them, and the gateway reports a version that changes with any of its certificates. Once a
// host has passed under the current version, it can use the probe of another host instead of a handshake of
// its own. That probe still opens a new connection.

// recheckHost is how often a host gets its own probe anyway, in case a proxy routes connections by server name.
const recheckHost = 5 * time.Minute

// groupHosts sets Target.HostGroup.
func groupHosts(targets []Target) {
	var key targetKey
	for i := range targets {
		t := targets[i]
		if t.AnyHost && t.Check.Protocol == HTTPS && t.Addr.IsValid() && t.Certificate == nil && len(t.Additional) == 0 {
			t.Check.Host = ""
			key = key[:0].texts("any host").probe(&t)
			sum := sha256.Sum256(key)
			targets[i].HostGroup = TargetID(sum[:])
		}
	}
}

// probeHost probes t, unless the probe of another host in its group shows what the result would be.
func (p *SharingProber) probeHost(ctx context.Context, t *Target) Result {
	if t.HostGroup == "" {
		return p.NetProber.Probe(ctx, *t)
	}
	send := func() Result {
		r := p.NetProber.Probe(ctx, *t)
		p.hosts.record(t, &r)
		return r
	}
	known := p.hosts.find(t)
	if !known.validAt(time.Now()) {
		return send()
	}
	r := p.share(ctx, t.HostGroup, t, send)
	switch {
	case !r.reused:
	case r.certificateVersion == known.version:
		r.certificates = known.chain
	case r.mayDependOnHost():
		return send()
	}
	return r
}

// mayDependOnHost reports whether another host name could have had a different result. A timeout applies to
// all hosts, because probing each of them afterwards would double the time to detect a hanging gateway.
func (r *Result) mayDependOnHost() bool {
	timedOut := r.Reason == ReasonTimeoutTLS || r.Reason == ReasonTimeoutHeaders || r.Reason == ReasonTimeoutBody
	return r.Answered && !timedOut && r.Reason != ReasonRefused && r.Reason != ReasonCanceled
}

// hostChecks remembers the certificates that the hosts of the groups have passed with.
type hostChecks struct {
	mu     sync.Mutex
	byHost map[hostKey]hostCheck
	pruned time.Time
}

type hostKey struct {
	group TargetID
	host  string
}

type hostCheck struct {
	version string
	seen    time.Time // when the first response with this version had arrived
	probed  time.Time // start of the latest probe
	chain   []*x509.Certificate
}

// validAt reports whether a handshake would still succeed if the version is the same. The certificates may
// change between a handshake and its response, so it takes a probe that began after the version was seen.
func (c *hostCheck) validAt(now time.Time) bool {
	expired := func(cert *x509.Certificate) bool { return now.After(cert.NotAfter) }
	return c.version != "" && !c.probed.Before(c.seen) && now.Sub(c.probed) < recheckHost &&
		!slices.ContainsFunc(c.chain, expired)
}

func (h *hostChecks) find(t *Target) hostCheck {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.byHost[hostKey{t.HostGroup, t.Check.Host}]
}

// record stores the result of a host's own probe.
func (h *hostChecks) record(t *Target, r *Result) {
	now, key := time.Now(), hostKey{t.HostGroup, t.Check.Host}
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.byHost == nil {
		h.byHost = map[hostKey]hostCheck{}
	}
	if now.Sub(h.pruned) > recheckHost {
		h.pruned = now
		maps.DeleteFunc(h.byHost, func(_ hostKey, c hostCheck) bool { return now.Sub(c.probed) > 2*MaxInterval })
	}
	if !r.mayDependOnHost() {
		return // the gateway has not responded, which says nothing about its certificates
	}
	c := h.byHost[key]
	if c.version != r.certificateVersion {
		c.version, c.seen = r.certificateVersion, now
	}
	c.probed, c.chain = r.At, r.certificates
	h.byHost[key] = c
}
