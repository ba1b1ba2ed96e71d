package record

import (
	"context"
	"net/http"
	"time"

	"meridian/routing/outlier"
)

// Repeater is the gateway's part in the second attempt of a request. Apart from EndRepeat, its methods may be
// called from another goroutine while the request waits for its first attempt.
type Repeater interface {
	// StallAfter returns how long the first attempt may take before it counts as stalled.
	StallAfter() time.Duration
	// BeginRepeat reports whether the request may have a second attempt. EndRepeat must then be called.
	// needed says that the pool member has evidence of its own.
	BeginRepeat(stalled, needed bool) bool
	// RepeatElsewhere sends the client's original request to another location. The response is nil if it
	// has failed.
	RepeatElsewhere(ctx context.Context, f Failover) (res *http.Response, sent bool)
	// EndRepeat records the outcome. If a relayed attempt is used, the caller must stop with ErrRelayed.
	EndRepeat(*Repeat)
}

// Repeat describes a second attempt.
type Repeat struct {
	Region   string         // of the backend of the first attempt
	Status   int            // of the first attempt; 0 if it had no response
	Stalled  bool           // the first attempt had not ended when the second began
	Relayed  bool           // the second attempt went to another location
	Result   outlier.Result // of the second attempt; Ignored if it was not sent
	Response *http.Response // nil unless the client gets it
}
