package configs

import (
	"time"

	"meridian/routing"
)

const maxClientCacheTime = 10 * time.Minute

// clientCacheTime converts and checks the key of that name.
func (c *compiler) clientCacheTime(name routing.ProfileName, d *ProfileDocument, p *path) {
	given := c.durationOr(d.ClientCacheTime, 0, time.Second, maxClientCacheTime, p.key("clientCacheTime"))
	if given == 0 {
		return
	}
	if c.out.ClientCacheTimes == nil {
		c.out.ClientCacheTimes = map[routing.ProfileName]time.Duration{}
	}
	c.out.ClientCacheTimes[name] = given
}

// FollowTime returns the time within which most clients follow a change of a profile's answer. Timers
// that wait for clients count in this unit, so that a short TTL does not make them unstable.
func (s *Service) FollowTime(id routing.ProfileID) time.Duration {
	p := &s.Plan.Profiles[id]
	return max(time.Duration(p.TTL)*time.Second, s.ClientCacheTimes[p.Name])
}
