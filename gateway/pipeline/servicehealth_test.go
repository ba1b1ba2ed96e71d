package pipeline

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"meridian/gateway/backend"
)

func TestSecondServiceKeepsTheFirstUnhealthy(t *testing.T) {
	s := regionalStage(t, false)
	s.config.APIs = []API{{Name: "www", Backend: "pool-us"}}
	s.apply()
	if s.healthyWithout("us") {
		t.Fatal("the gateway is healthy without its backend")
	}
	s.config.APIs = append(s.config.APIs, API{Name: "pay", Path: "pay", Backend: "pool-eu"})
	s.config.Services = []Service{{Key: "www", APIs: []int{0}}, {Key: "pay", APIs: []int{1}}}
	s.apply()
	if got := s.UnhealthyServices(); got != "" {
		t.Errorf("got %q before the first observation, want no list", got)
	}
	s.Observe(time.Now())
	if got := s.UnhealthyServices(); got != "www" {
		t.Errorf("got %q unhealthy, want www", got)
	}
}

func TestExclusiveServiceFollowsItsOwnBackends(t *testing.T) {
	const delay = time.Minute
	s := regionalStage(t, true)
	s.backend("unprobed", says(http.StatusOK, "unprobed"), func(*backend.Backend) {})
	s.config.APIs = []API{{Name: "www", Backend: "pool-us"}, {Name: "more", Path: "more", Backend: "unprobed"}}
	exclusive := &Exclusive{Profile: "www", Locations: []string{"us", "eu"}, Delay: delay}
	s.config.Services = []Service{{Key: "key", APIs: []int{0, 1}, Exclusive: exclusive}}
	s.apply()
	now := time.Now()
	expect := func(result backend.Probe, duration time.Duration, want string) {
		t.Helper()
		s.BackendState().Probed(map[string]backend.Probe{"us": result})
		s.Observe(now)
		now = now.Add(duration)
		s.Observe(now)
		got := fmt.Sprint(s.UnhealthyServices(), " ", s.Readiness("www", now), " ", s.AwaitedBackends(now))
		if got != want {
			t.Errorf("%+v for %v: got the unhealthy services, readiness and awaited backends %q, want %q",
				result, duration, got, want)
		}
	}
	up, down := backend.Probe{At: now}, backend.Probe{Failing: true}
	expect(backend.Probe{}, 2*delay, "none not probed []")
	expect(down, delay-time.Second, "none broken [us]")
	expect(up, time.Second, "none ready []")
	expect(down, delay, "key broken [us]")
	expect(up, shareFor, "none ready []")
	s.SetCutOff([]string{"www"})
	expect(up, 0, "key ready []")
	s.SetCutOff(nil)
	expect(up, 0, "none ready []")
}

func TestExclusiveServiceNeedsABackendOfItsOwn(t *testing.T) {
	for backends, want := range map[[2]string]string{
		{"pool-eu", "eu"}:       "key broken",
		{"pool-eu", "unprobed"}: "none ready",
		{"pool-jp", "pool-eu"}:  "none ready", // jp is not a location of the profile
	} {
		s := regionalStage(t, true)
		s.backend("unprobed", says(http.StatusOK, "unprobed"), func(*backend.Backend) {})
		s.config.APIs = []API{{Name: "www", Backend: backends[0]}, {Name: "more", Path: "more", Backend: backends[1]}}
		exclusive := &Exclusive{Profile: "www", Locations: []string{"us", "eu"}, Delay: time.Minute}
		s.config.Services = []Service{{Key: "key", APIs: []int{0, 1}, Exclusive: exclusive}}
		s.apply()
		now := time.Now()
		s.BackendState().Probed(map[string]backend.Probe{"jp": {At: now}})
		s.Observe(now)
		if got := fmt.Sprint(s.UnhealthyServices(), " ", s.Readiness("www", now)); got != want {
			t.Errorf("with %v: got the unhealthy services and readiness %q, want %q", backends, got, want)
		}
	}
}
