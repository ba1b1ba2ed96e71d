package steering

import "time"

// minFollowTime is how long Java keeps an address, whatever its TTL. Browsers keep it for longer.
const minFollowTime = 30 * time.Second

// FollowTime returns the time within which most clients follow a change of an answer with the given
// TTL. Timers that wait for clients count in this unit, so that a short TTL does not make them unstable.
func FollowTime(ttl time.Duration) time.Duration { return max(ttl, minFollowTime) }
