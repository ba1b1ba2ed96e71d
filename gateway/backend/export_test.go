package backend

import (
	"context"
	"net/http"
	"net/netip"
	"time"
)

// SweepOnce runs the background maintenance.
func (b *Backends) SweepOnce(ctx context.Context) { b.sweepOnce(ctx) }

// Explain is like ExplainRequest, for a request without headers from an unknown client.
func (t *Target) Explain(now time.Time) Explanation {
	return t.ExplainRequest(&http.Request{}, netip.Addr{}, now)
}
