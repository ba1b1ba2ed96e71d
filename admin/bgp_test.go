package admin_test

import (
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"meridian/admin"
	"meridian/admin/api"
)

// fakeBGP counts the reports of the speaker, unless reports is nil.
type fakeBGP struct{ reports *atomic.Int32 }

func (b fakeBGP) NoteSpeaker(api.BGPSpeaker) {
	if b.reports != nil {
		b.reports.Add(1)
	}
}

func (fakeBGP) BGPRoutes() api.BGPRoutes {
	return api.BGPRoutes{Routes: []api.BGPRoute{
		{Name: "meridian_gateway", Address: "198.18.1.10", Kind: "gateway", Announce: true, Reason: "the node is ready"},
		{Name: "meridian_dns", Address: "2001:db8::53", Kind: "nameServer", Reason: "the node is stopping", Planned: true},
	}}
}

func TestWithdrawnRouteIsNotReady(t *testing.T) {
	f := start(t, func(o *admin.Options) {
		o.Sources.BGP, o.Authenticator, o.RequireAuth = fakeBGP{}, &fakeTokens{}, true
	})
	resp, body := f.get(t, "/readyz/bgp/meridian_dns")
	if resp.StatusCode != http.StatusServiceUnavailable || !strings.Contains(string(body), "the node is stopping") {
		t.Errorf("got %d %s, want 503 with the reason", resp.StatusCode, body)
	}
	if resp, body := f.get(t, "/v1/bgp/routes"); resp.StatusCode != http.StatusUnauthorized {
		t.Errorf("listing the routes without a token: got %d %s, want 401", resp.StatusCode, body)
	}
}

func TestReadingRoutesIsNoReport(t *testing.T) {
	var reports atomic.Int32
	f := start(t, func(o *admin.Options) { o.Sources.BGP = fakeBGP{&reports} })
	for _, path := range []string{"/readyz/bgp/meridian_gateway", "/v1/bgp/routes"} {
		if resp, body := f.get(t, path); resp.StatusCode != http.StatusOK || reports.Load() > 0 {
			t.Errorf("%s: got %d %s and %d reports, want 200 and none", path, resp.StatusCode, body, reports.Load())
		}
	}
}

func TestSpeakerReportsAreNotAudited(t *testing.T) {
	f := start(t, func(o *admin.Options) { o.Sources.BGP, o.Audit = fakeBGP{}, auditLog(t) })
	resp, body := f.send(t, "PUT", "/v1/bgp/speaker", `{"routes":{"meridian_dns":true}}`)
	if got := f.audit(t, "").Entries; resp.StatusCode != http.StatusOK || len(got) > 0 {
		t.Errorf("got %d %s and the entries %+v, want 200 and none", resp.StatusCode, body, got)
	}
}
