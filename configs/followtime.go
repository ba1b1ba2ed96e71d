package configs

import (
	"time"

	"meridian/routing"
)

const maxClientCacheTime = 10 * time.Minute

// checkClientCacheTime checks the key of that name in the section at p.
func (c *compiler) checkClientCacheTime(d Duration, p *path) {
	c.durationOr(d, 0, time.Second, maxClientCacheTime, p.key("clientCacheTime"))
}

func (c *compiler) setClientCacheTime(name routing.ProfileName, given time.Duration) {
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
