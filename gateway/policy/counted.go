package policy

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"time"
)

// callLimit identifies a rate limit or a quota that has counted a request. The numbers are
// part of it, because another region may apply a stricter limit to the same key.
type callLimit struct {
	quota  bool
	key    string
	calls  int64
	period time.Duration
}

// maxCounted keeps the relay header small. Further limits count a relayed request twice.
const maxCounted = 64

func (l callLimit) id() string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%t %d %d %s", l.quota, l.calls, l.period, l.key))
	return hex.EncodeToString(sum[:8])
}

// Counted returns the IDs of the limits that have counted the call so far. A gateway that
// takes over the request passes them in CountedElsewhere.
func (x *Exchange) Counted() (ids []string) {
	for _, l := range x.counted[:min(len(x.counted), maxCounted)] {
		ids = append(ids, l.id())
	}
	return append(ids, slices.Repeat([]string{retryID}, x.retries)...)
}

// retryID stands in the result of Counted for each retry so far, so that a relay does not restart the count.
const retryID = "retry"

func (x *Exchange) retriesElsewhere() int {
	if i := slices.Index(x.CountedElsewhere, retryID); i >= 0 {
		return len(x.CountedElsewhere) - i
	}
	return 0
}

func (x *Exchange) countedElsewhere(l callLimit) bool {
	return len(x.CountedElsewhere) > 0 && slices.Contains(x.CountedElsewhere, l.id())
}
