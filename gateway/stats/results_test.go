package stats

import (
	"net/netip"
	"testing"
	"time"

	"meridian/internal/success"
)

func TestResults(t *testing.T) {
	good, failed := success.Counts{Succeeded: 1}, success.Counts{Failed: 1}
	rejected, doubtful := success.Counts{Rejected: 1}, success.Counts{Doubtful: 1}
	for name, tt := range map[string]struct {
		request     Request
		path        string
		want, fresh success.Counts
	}{
		"success":           {Request{Status: 304}, "/new", good, good},
		"redirect":          {Request{Status: 302}, "/new", good, doubtful},
		"interrupted":       {Request{Status: 200, Failed: true}, "/new", failed, failed},
		"known path":        {Request{Status: 403}, "/v2/users/7", rejected, rejected},
		"other path":        {Request{Status: 403}, "/.env", doubtful, doubtful},
		"missing page":      {Request{Status: 404}, "/v1/orders", rejected, rejected},
		"scanner":           {Request{Status: 404}, "/v1/.env", doubtful, doubtful},
		"rate limit":        {Request{Status: 429, Limited: true}, "/v1", doubtful, doubtful},
		"client gave up":    {Request{Took: time.Second}, "/v1", rejected, rejected},
		"client left early": {path: "/v1"},
		"counted by a peer": {request: Request{Status: 200, Outcome: OutcomeRelayed}},
		"older stream":      {request: Request{Status: 101, Took: time.Hour}, want: good},
	} {
		p := New().Profile("www")
		p.CountResult(&Request{Status: 200, HandledIn: "elsewhere"}, "/v1/orders", netip.Addr{})
		p.MarkOpen(time.Now())
		p.CountResult(&tt.request, tt.path, netip.Addr{})
		if got := p.resultsIn(""); got.Counts() != tt.want || got.FreshCounts() != tt.fresh {
			t.Errorf("%s: got %+v and %+v, want %+v and %+v", name, got.Counts(), got.FreshCounts(), tt.want, tt.fresh)
		}
	}
}

func TestResultsOfAnAPI(t *testing.T) {
	p := &Profile{}
	for _, r := range []Request{
		{MatchedAPI: "busy", Status: 200},
		{MatchedAPI: "small", Status: 301},
		{MatchedAPI: "small", Status: 502, Failed: true},
		{MatchedAPI: "small", Status: 200, Outcome: OutcomeRelayed},
	} {
		p.CountAPIs([]string{"small", "busy"})
		p.CountResult(&r, "/", netip.Addr{})
	}
	counts, details := p.API("small").Counts(), p.API("small").Details()
	if counts.Succeeded != 1 || counts.Failed != 1 || details != (Details{Redirects: 1, Relayed: 1, LastError: 502}) {
		t.Errorf("got %+v and %+v, want a redirect, a failure and a relay", counts, details)
	}
}
