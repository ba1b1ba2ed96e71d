package outlier

import "time"

// Delegate is a part of a peer that can avoid failures itself, such as a pool in a location.
type Delegate interface {
	// Handles reports whether it deals with the cause of a failed or slow request. It is called
	// from any goroutine with a lock held, and must not block.
	Handles(now time.Time) bool
}

// SetDelegate sets the request's Delegate, which may be nil. A failure that it handles appears in
// the Totals, but does not count against the peer.
func (r *Request) SetDelegate(d Delegate) {
	if g := r.group; g != nil && r.delegate != d {
		g.mu.Lock()
		r.delegate = d
		g.mu.Unlock()
	}
}

func (r *Request) delegated(now time.Time) bool { return r.delegate != nil && r.delegate.Handles(now) }
