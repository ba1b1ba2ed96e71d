package configs

import (
	"net/http"
	"time"

	"golang.org/x/net/http/httpguts"

	"meridian/gateway/backend"
)

// balancing compiles the balancing method of a pool whose members accept the given kind
// of traffic.
func (c *compiler) balancing(d *PoolDocument, kind backend.Kind, out *backend.Pool, p *path) {
	if d.Balance != "roundRobin" {
		out.Balance = backend.Balance(d.Balance)
	}
	out.HashHeader = http.CanonicalHeaderKey(d.HashHeader)
	switch at := p.key("hashHeader"); {
	case d.HashHeader == "":
	case out.Balance != backend.Hash:
		c.r.fail(at, "requires balance: hash")
	case kind != backend.Requests:
		c.r.fail(at, "requires members with http or https urls, but the members of this pool accept %s; remove it to hash the client's address", kind)
	case !httpguts.ValidHeaderFieldName(d.HashHeader):
		c.r.fail(at, "%s is not a valid header name; use letters, digits, dashes and underscores", quote(d.HashHeader))
	case out.HashHeader == "Host":
		c.r.fail(at, "%s is replaced with the backend's host; use X-Forwarded-Host to hash the host that the client requested", quote(d.HashHeader))
	}
}

// closeAfter compiles the closeConnectionsAfter key of a backend. It returns nil if the
// key is not set.
func (c *compiler) closeAfter(d *Duration, p *path) *time.Duration {
	if d == nil {
		return nil
	}
	return new(c.durationOr(*d, 0, 0, 24*time.Hour, p))
}
