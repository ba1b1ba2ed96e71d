package stats

import (
	"net/netip"
	"testing"
	"time"
)

func TestOpenRequestsAreNotFresh(t *testing.T) {
	var p Profile
	p.MarkOpen(time.Now().Add(-time.Minute))
	for _, took := range []time.Duration{5 * time.Second, time.Hour} {
		p.CountResult(&Request{Status: 200, Took: took}, "/", netip.Addr{})
	}
	if r := p.results.get(""); r.Counts().Succeeded != 2 || r.FreshCounts().Succeeded != 1 {
		t.Errorf("got %+v and %+v, want one of two successes to be fresh", r.Counts(), r.FreshCounts())
	}
}
