package integration

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"meridian/admin/api"
	"meridian/internal/catalogue"
	"meridian/internal/testing/longtest"
	"meridian/node"
	"meridian/node/state/snapshot"
)

const dnssecOn = "\ndnssec: {enabled: true}\n"

// neverWithoutKeys fails the test if a node publishes a committed plan before it has the keys.
func neverWithoutKeys(t *testing.T) func(*node.Options) {
	return func(o *node.Options) {
		o.Test.Published = func(_, l *snapshot.Live) {
			for _, z := range l.Service.Zones {
				if z.Signed && !l.Provisional() && l.ZoneKeys[z.Origin] == nil {
					t.Errorf("%s serves plan %d without a key for %s", o.Config.Name, l.Serial, z.Origin)
				}
			}
		}
	}
}

func TestDNSSECKeysPrecedeThePlan(t *testing.T) {
	longtest.MarkUnlessRace(t)
	t.Parallel()
	list := threeRegions()
	for _, r := range list {
		r.edit = neverWithoutKeys(t)
	}
	c := startRegions(t, threePlaces+dnssecOn, list)
	c.awaitReachable(t)
	list[0].files.write(t, "service.yaml", threePlaces+dnssecOn+"hostnames: [{name: shop.test, dns: zone}]\n")
	for _, r := range list {
		wait(t, "the second zone at "+r.name, func() bool { return r.seq() == 2 })
	}
	must[api.Change](t)(list[1].Declare.DNSSEC.StartRollover(t.Context(), "shop.test", operatorTerms()))
	wait(t, "the new key", func() bool { return must[api.DNSSEC](t)(list[0].Declare.DNSSEC.DNSSEC(t.Context())).Zones[1].Rollover })

	c.down(t, list...)
	list[0].files.write(t, "service.yaml", threePlaces)
	c.up(t, list[0])
	wait(t, "the unsigned plan to be held", func() bool { return hasEvent(list[0].Node, "plan_held", catalogue.CheckParentDS) })
}

func TestDNSSECOnStandaloneNode(t *testing.T) {
	t.Parallel()
	w := newNodeDir(t, plain("192.0.2.1")+dnssecOn)
	w.write(t, "secrets.key", randomKey())
	edit := func(o *node.Options) {
		neverWithoutKeys(t)(o)
		o.Config.SecretsKeyFile = w.path("secrets.key")
	}
	stop(t, w.start(t, edit))
	w.write(t, "service.yaml", plain("192.0.2.1"))
	n := w.start(t, edit)
	var got api.DNSSEC
	get(t, n, http.MethodGet, "/v1/dnssec", &got)
	if z := got.Zones[0]; z.State != "publishing" || len(z.Keys) != 1 || !hasEvent(n, "plan_held", catalogue.CheckParentDS) {
		t.Errorf("got %+v and events %v, want the zone still signed", z, kinds(n))
	}

	for _, body := range []string{`{"keys":[{"private":"c2VjcmV0"}]}`, `{"keys":[{"public":"c2VjcmV0","private":"c2VjcmV0"}]}`, `{"keys":"c2VjcmV0`} {
		response := must[*http.Response](t)(http.Post("http://"+n.AdminAddr()+"/v1/dnssec/keys", "application/json", strings.NewReader(body)))
		text, _ := io.ReadAll(response.Body)
		response.Body.Close()
		if code := response.StatusCode; code != 400 && code != 422 || strings.Contains(string(text), "c2VjcmV0") {
			t.Errorf("importing %s: got %d %s, want a validation error without the key", body, code, text)
		}
	}
}
