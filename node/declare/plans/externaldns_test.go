package plans

import (
	"fmt"
	"strings"
	"testing"

	"meridian/admin/api"
	"meridian/configs"
	"meridian/node/nodetest"
)

func withProfiles(profiles ...string) api.Bundle {
	if profiles == nil {
		return api.Bundle{Document: nodetest.Header}
	}
	return api.Bundle{Document: nodetest.Header + "profiles:\n- " + strings.Join(profiles, "\n- ") + "\n"}
}

func weightedProfile(name string, endpoints ...string) string {
	return fmt.Sprintf("{name: %s, trafficRoutingMethod: Weighted, endpoints: [%s]}", name, strings.Join(endpoints, ","))
}

const (
	ownEndpoint = "{name: own, target: 192.0.2.1}"
	oldEndpoint = "{name: external-dns.us, target: 192.0.2.2}"
	newEndpoint = "{name: external-dns.us, target: 192.0.2.3}"
)

func TestDocumentsKeepExternalDNS(t *testing.T) {
	type list = []string
	own, shop := weightedProfile("www", ownEndpoint), weightedProfile("shop", newEndpoint)
	mixed := weightedProfile("shop", newEndpoint, ownEndpoint)
	for name, c := range map[string]struct{ active, document, want list }{
		"newer name":           {list{shop}, list{own}, list{own, shop}},
		"own endpoint stays":   {nil, list{mixed}, list{weightedProfile("shop", ownEndpoint)}},
		"no profiles":          {list{own, shop}, nil, list{shop}},
		"deleted name":         {nil, list{shop}, nil},
		"older address":        {list{shop, own}, list{weightedProfile("shop", oldEndpoint), own}, list{shop, own}},
		"own endpoint added":   {list{shop}, list{"{name: shop, endpoints: [" + ownEndpoint + "]}"}, list{mixed}},
		"own endpoint removed": {list{mixed}, list{shop}, list{shop}},
	} {
		t.Run(name, func(t *testing.T) {
			must := func(b *configs.Bundle, err error) *configs.Bundle {
				if err != nil || b.Err() != nil {
					t.Fatal(err, b)
				}
				return b
			}
			load := func(profiles list) *configs.Bundle { return must(parseBundle(withProfiles(profiles...))) }
			active, given, want := load(c.active), load(c.document), load(c.want)
			for _, b := range []*configs.Bundle{given, must(given.Successor("service.json", given.Document, nil))} {
				got := must(b.KeepExternalDNS(active))
				if got.Hash != want.Hash || must(b.KeepExternalDNS(got)).Hash != got.Hash {
					t.Errorf("got %s, want %s, also when applied again", got.Document, want.Document)
				}
			}
			if got := want.HashWithoutExternalDNS() == active.HashWithoutExternalDNS(); got != (want.Hash == active.Hash) {
				t.Errorf("equal to the active plan: got %t, want %t", got, !got)
			}
		})
	}
}

func TestErrorPositionsBesideExternalDNS(t *testing.T) {
	n := startNode(t, t.TempDir(), withProfiles(weightedProfile("shop", newEndpoint)).Document, fromAPI)
	bad := withProfiles(weightedProfile("gone", oldEndpoint), weightedProfile("www", "{name: a, location: nowhere}"))
	_, err := n.Editor.PutPlan(t.Context(), bad, "", terms())
	wantError(t, err, api.Invalid, fmt.Sprintf("service.yaml:%d:", strings.Count(bad.Document, "\n")))
	if _, err := n.Status.CompileDraft(withProfiles(weightedProfile("www", "{name: a, profile: shop}"))); err != nil {
		t.Errorf("got %v, want a draft that can nest a profile of ExternalDNS", err)
	}
}
