package cluster

import (
	"context"
)

// HasTwinAt reports whether another process with this node's identity accepts streams at the
// addresses of p. It may be called before Start.
func (c *Cluster) HasTwinAt(ctx context.Context, p Peer) bool {
	s, self := c.streams, c.o.Identity.ID()
	raw, err := s.router.dial(ctx, p.Streams, p.LoadBalancer, forwardRequest{forwardStream, self})
	if err != nil {
		return false
	}
	defer raw.Close()
	conn, err := s.auth.client(ctx, raw, self, callProtocol)
	return err == nil && !s.auth.isSelf(conn)
}
