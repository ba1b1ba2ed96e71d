package snapshot

import "time"

// hopelessTTL is too long for a stopping gateway to wait for. A node stops after five minutes, when
// more than nine in ten of the cached answers are still valid.
const hopelessTTL = time.Hour

// drainTTL returns how long a stopping gateway waits for the clients of a profile. One service must
// not delay every restart in vain, so a hopeless TTL counts only if the profile is shared.
func drainTTL(ttl time.Duration, shared bool) time.Duration {
	if shared || ttl < hopelessTTL {
		return ttl
	}
	return 0
}
