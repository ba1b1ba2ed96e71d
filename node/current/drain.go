package current

import "time"

const (
	// shortTTL is the largest TTL that a stopping gateway waits for even if no requests arrive.
	shortTTL = time.Minute
	// hopelessTTL is too long to be worth waiting for. A node stops after five minutes, when more than
	// nine in ten of the cached answers are still valid.
	hopelessTTL = time.Hour
)

// DrainTTLs says for which TTLs a stopping gateway waits.
type DrainTTLs struct {
	Always    time.Duration
	WhileUsed time.Duration // only while requests arrive; at least Always
}

// add includes the TTL of a profile that returns locations. Any team can set a long one, so it
// delays a restart only as far as that helps its clients, unless the profile is shared.
func (d *DrainTTLs) add(ttl time.Duration, shared bool) {
	if shared || ttl <= shortTTL {
		d.Always = max(d.Always, ttl)
	}
	if shared || ttl < hopelessTTL {
		d.WhileUsed = max(d.WhileUsed, ttl)
	}
}
