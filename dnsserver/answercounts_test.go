package dnsserver

import (
	"testing"

	"meridian/routing"
)

// TestAnswersCountForTheirLocation covers bound endpoints, and counts by profile across plans.
func TestAnswersCountForTheirLocation(t *testing.T) {
	www := routing.Profile{Name: "www", Endpoints: []routing.Endpoint{{Name: "eu", Target: routing.Target{Kind: routing.TargetLocation, Location: "eu"}}}}
	pay := routing.Profile{Name: "pay", Endpoints: []routing.Endpoint{{Name: "bound", Location: "eu", Bound: true}, {Name: "near", Location: "eu"}}}
	locations := []routing.Location{{Name: "us"}, {Name: "eu"}}
	c := newAnswerCounts(&routing.Plan{Locations: locations, Profiles: []routing.Profile{pay, www}}, nil)
	c.count(&c.shards[0], 1, &routing.AnswerSet{Location: 1})
	for _, e := range []routing.EndpointID{0, 0, 1} {
		c.count(&c.shards[1], 0, &routing.AnswerSet{Location: routing.NoLocation, Endpoints: []routing.EndpointID{e}})
	}
	v := &View{counts: newAnswerCounts(&routing.Plan{Locations: locations, Profiles: []routing.Profile{www, pay}}, &View{counts: c})}
	if got, want := [3]uint64{v.LocationAnswers()["eu"], v.ProfileAnswers(0)["eu"], v.ProfileAnswers(1)["eu"]}, [3]uint64{3, 1, 2}; got != want {
		t.Errorf("got %v answers in all, for www and for pay, want %v", got, want)
	}
}
