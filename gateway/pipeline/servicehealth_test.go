package pipeline

import (
	"testing"
	"time"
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
