package stats

import (
	"fmt"
	"net/netip"
	"testing"
	"time"

	"meridian/internal/success"
	"meridian/routing/outlier"
)

func classified(r Request) *Request {
	if r.Result = outlier.ResultOf(r.Status); r.Failed {
		r.Result = outlier.Failed
	} else if r.Status == 0 {
		r.Result = outlier.Cancelled
	} else if r.Status == 499 && r.Sent > 0 { // the end of a gRPC stream
		r.Result = outlier.Succeeded
	}
	return &r
}

func TestTrialBlamesOneURLButNotOneClient(t *testing.T) {
	p := &Profile{}
	p.CountResult(classified(Request{Status: 500, Failed: true, Confined: outlier.OneURL}), "/", netip.Addr{})
	p.CountResult(classified(Request{Status: 429, Limited: true, Confined: outlier.OneClient}), "/", netip.Addr{})
	if got := p.results.get(""); got.TrialCounts() != (success.Counts{Failed: 1}) || got.Details() != (Details{OneClient: 1, LastError: 500}) {
		t.Errorf("got %+v and %+v, want only the failure", got.TrialCounts(), got.Details())
	}
}

func TestMissingPageAmongTitles(t *testing.T) {
	p := &Profile{}
	for i := range 200 {
		p.CountResult(classified(Request{Status: 200}), fmt.Sprintf("/title-%c%c", 'a'+i/26, 'a'+i%26), netip.Addr{})
	}
	p.CountResult(classified(Request{Status: 404}), "/another-title", netip.Addr{})
	if got := p.results.get("").Counts(); got.Rejected != 1 {
		t.Errorf("got %+v, want a rejection", got)
	}
}

func TestResults(t *testing.T) {
	good, failed := success.Counts{Succeeded: 1}, success.Counts{Failed: 1}
	rejected, doubtful := success.Counts{Rejected: 1}, success.Counts{Doubtful: 1}
	for name, tt := range map[string]struct {
		request     Request
		path        string
		want, fresh success.Counts
	}{
		"success":                {Request{Status: 304}, "/new", good, good},
		"redirect":               {Request{Status: 302}, "/new", good, doubtful},
		"interrupted":            {Request{Status: 200, Failed: true}, "/new", failed, failed},
		"known path":             {Request{Status: 403}, "/v2/users/7", rejected, rejected},
		"other path":             {Request{Status: 403}, "/.env", doubtful, doubtful},
		"missing page":           {Request{Status: 404}, "/v1/orders", rejected, rejected},
		"scanner":                {Request{Status: 404}, "/.env", doubtful, doubtful},
		"missing title":          {Request{Status: 404}, "/v1/some-title", rejected, rejected},
		"one client is rejected": {request: Request{Status: 403, Confined: outlier.OneClient}, path: "/v1", fresh: doubtful},
		"one client fails":       {request: Request{Status: 500, Failed: true, Confined: outlier.OneClient}, fresh: failed},
		"one URL fails":          {Request{Status: 500, Failed: true, Confined: outlier.OneURL}, "/v1", doubtful, failed},
		"end of a gRPC stream":   {Request{Status: 499, Sent: 1}, "/v1", good, good},
		"rate limit":             {Request{Status: 429, Limited: true}, "/v1", doubtful, doubtful},
		"client gave up":         {Request{Took: time.Second}, "/v1", rejected, rejected},
		"client left early":      {path: "/v1"},
		"counted by a peer":      {request: Request{Status: 200, Outcome: OutcomeRelayed}},
		"older stream":           {request: Request{Status: 101, Took: time.Hour}, want: good},
	} {
		p := New().Profile("www")
		p.CountResult(&Request{Status: 200, HandledIn: "elsewhere"}, "/v1/orders", netip.Addr{})
		p.MarkOpen(time.Now())
		p.CountResult(classified(tt.request), tt.path, netip.Addr{})
		if got := p.results.get(""); got.Counts() != tt.want || got.FreshCounts() != tt.fresh {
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
		p.CountResult(classified(r), "/", netip.Addr{})
	}
	counts, details := p.API("small").Counts(), p.API("small").Details()
	if counts.Succeeded != 1 || counts.Failed != 1 || details != (Details{Redirects: 1, Relayed: 1, LastError: 502}) {
		t.Errorf("got %+v and %+v, want a redirect, a failure and a relay", counts, details)
	}
}
