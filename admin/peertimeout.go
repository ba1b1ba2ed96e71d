package admin

import (
	"context"
	"time"
)

// PeerTimeout is the query parameter of read operations that collect data from other
// nodes. It lets a client choose a fast response over a complete one.
type PeerTimeout struct {
	Millis int `query:"peerTimeoutMs" minimum:"0" maximum:"10000" doc:"Maximum time to wait for other nodes, in milliseconds. A node that replies later is treated as unreachable. The value can only shorten the default timeout; 0 keeps it"`
}

// limit applies the timeout to ctx. When it expires, sources return the data that they have.
func (p PeerTimeout) limit(ctx context.Context) (context.Context, context.CancelFunc) {
	if p.Millis == 0 {
		return context.WithCancel(ctx)
	}
	return context.WithTimeout(ctx, time.Duration(p.Millis)*time.Millisecond)
}
