package plans

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"meridian/admin/api"
)

// edit sends changes that are given as JSON objects.
func (n *testNode) edit(t *testing.T, changes string) (api.Change, error) {
	t.Helper()
	var e api.ResourceEdit
	if err := json.Unmarshal([]byte("["+changes+"]"), &e.Changes); err != nil {
		t.Error(err)
	}
	return n.Editor.EditResources(t.Context(), e, terms())
}

func TestConcurrentEditsAllSucceed(t *testing.T) {
	n := startNode(t, t.TempDir(), document("192.0.2.1"), fromAPI)
	first, _ := n.Editor.Resource(t.Context(), "endpoint", "shop/a")
	var all sync.WaitGroup
	for i := range 10 {
		all.Go(func() {
			if _, err := n.edit(t, fmt.Sprintf(`{"action":"create","kind":"endpoint","name":"shop/e%d","value":{"target":"192.0.2.1%[1]d"}}`, i)); err != nil {
				t.Error(err)
			}
		})
	}
	all.Wait()
	if got, _ := n.Editor.Resources(t.Context(), "endpoint", "shop"); len(got) != 11 {
		t.Errorf("got %d endpoints, want 11", len(got))
	}
	replace := `{"action":"put","kind":"endpoint","name":"shop/a","ifMatch":"` + first.ETag + `","value":{"target":"192.0.2.2"}}`
	c, err := n.edit(t, replace)
	if now, _ := n.Editor.Resource(t.Context(), "endpoint", "shop/a"); err != nil || c.ETag != now.ETag {
		t.Errorf("got ETag %q and error %v, want %q", c.ETag, err, now.ETag)
	}
	_, err = n.edit(t, replace)
	wantError(t, err, api.Precondition, "no longer has the ETag")
}

func TestRefusedEditChangesNothing(t *testing.T) {
	n := startNode(t, t.TempDir(), document("192.0.2.1"), fromAPI)
	for _, tt := range []struct {
		change string
		kind   api.Kind
		want   string
	}{
		{`"create","kind":"profile","name":"SHOP"`, api.Precondition, "already exists"},
		{`"put","kind":"api","name":"x","ifMatch":"*"`, api.Precondition, "is not in the plan"},
		{`"delete","kind":"endpoint","name":"x/a"`, api.NotFound, `profile "x"`},
		{`"put","kind":"profile","name":"x","value":{"name":"shop"}`, api.Invalid, "does not match"},
		{`"update","kind":"endpoint","name":"shop/a","set":[{"key":"weight","value":0}]`, api.Invalid, `endpoint "shop/a": weight: `},
		{`"put","kind":"api","name":"x","value":{"backend":"y"}`, api.Invalid, `API "x": backend: `},
		{`"put","kind":"recordSet","name":"shop:A","value":{"values":["192.0.2.9"]}`, api.Invalid, "conflicts with the profile"},
	} {
		_, err := n.edit(t, `{"action":"update","kind":"profile","name":"shop","set":[{"key":"ttl","value":7}]},{"action":`+tt.change+`}`)
		if wantError(t, err, tt.kind, tt.want); strings.Contains(fmt.Sprint(err), "service.json") {
			t.Errorf("got %v, want no position", err)
		}
	}
	n.wantActive(t, 1, "192.0.2.1")
}

func TestFirstEndpointOfGatewayProfile(t *testing.T) {
	const plan = `name: www
zone: gtm.test
nameServers: [{name: ns1.example.net}]
locations:
  - {name: West US 2, gateways: [{name: a, addresses: [192.0.2.1]}]}
  - {name: Japan East, id: jp, gateways: [{name: b, addresses: [192.0.2.2]}]}
  - {name: West Europe, virtualNetworkType: Internal, internalNetworks: [10.0.0.0/8]}
profiles: [{name: www, trafficRoutingMethod: Weighted}]
`
	for _, tt := range []struct{ change, want string }{
		{`"create","name":"www/x","value":{"target":"192.0.2.3"}`, "www/westus2 www/jp www/x"},
		{`"put","name":"www/westus2","value":{"location":"westus2","weight":5}`, "www/westus2 www/jp"},
		{`"create","name":"www/x","set":[{"key":"target","value":"192.0.2.3"}]`, "www/westus2 www/jp www/x"},
	} {
		n := startNode(t, t.TempDir(), plan, fromAPI)
		if _, err := n.edit(t, `{"kind":"endpoint","action":`+tt.change+`}`); err != nil {
			t.Errorf("%s: %v", tt.change, err)
		}
		var names []string
		all, _ := n.Editor.Resources(t.Context(), "endpoint", "www")
		for _, r := range all {
			names = append(names, r.Name)
		}
		if got := strings.Join(names, " "); got != tt.want {
			t.Errorf("%s: got %s, want %s", tt.change, got, tt.want)
		}
	}
}

func TestLocationEdits(t *testing.T) {
	n := startNode(t, t.TempDir(), document("192.0.2.1")+"locations: [{name: West US 2, primary: true, sku: {capacity: 1}}]", fromAPI)
	for _, tt := range []struct {
		edit api.PlanEdit
		want string // in the error or the document
	}{
		{api.PlanEdit{Add: &api.LocationOrder{Name: "Japan East", ID: "jp", Capacity: 2}}, `{"name":"Japan East","id":"jp","disableGateway":true,"sku":{"capacity":2}}`},
		{api.PlanEdit{Add: &api.LocationOrder{Name: "WestUS2"}}, "already exists"},
		{api.PlanEdit{Scale: "jp", To: 7}, `"capacity":7`},
		{api.PlanEdit{Scale: "jp", To: 513}, `location "Japan East": sku.capacity: `},
		{api.PlanEdit{Remove: "westus2", Now: true}, "is the primary location"},
		{api.PlanEdit{Remove: "jp", Now: true}, `"capacity":1}}]`},
	} {
		if _, err := n.Editor.EditPlan(t.Context(), tt.edit, "", terms()); err != nil {
			wantError(t, err, api.Invalid, tt.want)
		} else if got := string(n.publisher.Load().Bundle.Document); !strings.Contains(got, tt.want) {
			t.Errorf("got %s, want %s", got, tt.want)
		}
	}
}

func TestIncludedFilesAreWatched(t *testing.T) {
	n := startNode(t, t.TempDir(), document("192.0.2.1")+"include: [team-*.yaml]", nil)
	team := filepath.Join(n.dir, "team-a.yaml")
	for _, text := range []string{"{", "namedValues: [{name: a, value: included}]"} {
		os.WriteFile(team, []byte(text), 0o600)
		if !slices.Contains(n.file.files(), team) {
			t.Errorf("got watched files %v, want %s", n.file.files(), team)
		}
		n.Loader.Reload(t.Context())
	}
	n.wantActive(t, 2, "included")
}
