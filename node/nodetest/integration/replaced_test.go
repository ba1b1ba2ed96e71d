package integration

import (
	"fmt"
	"runtime"
	"slices"
	"testing"
	"time"
	"weak"

	"meridian/admin/api"
	"meridian/internal/testing/waittest"
)

// TestReplacedPlansAreFreed fails if each plan of a gateway keeps the previous one in memory.
func TestReplacedPlansAreFreed(t *testing.T) {
	t.Parallel()
	const team = "profiles: [{name: pay}]\nbackends: [{name: pay, url: 'http://127.0.0.1:9/v%d'}]\n" +
		"apis: [{name: pay, hosts: [pay.gtm.test], path: /, backend: pay}]\n"
	const head = "name: contoso\nzone: gtm.test\nnameServers: [{name: ns1.example.net}]\nlocations: [{name: westus2}]\n"
	n := startGatewayNode(t, newNodeDir(t, head+fmt.Sprintf(team, 0)), allowLoopback, nil)
	var freed []func() bool
	for i := range 12 {
		g := n.State.Publisher.Load().Generation
		service, bundle := weak.Make(g.Service), weak.Make(g.Bundle)
		freed = append(freed, func() bool { return service.Value() == nil && bundle.Value() == nil })
		if editor := n.Declare.Plans.Editor; i%4 == 3 {
			ttl := api.ResourceChange{Action: api.ActionUpdate, Kind: "profile", Name: "pay", Set: []api.Assignment{{Key: "ttl", Value: i}}}
			must[api.Change](t)(editor.EditResources(t.Context(), api.ResourceEdit{Changes: []api.ResourceChange{ttl}}, operatorTerms()))
		} else {
			must[api.Change](t)(editor.PutPlan(t.Context(), api.Bundle{Name: "pay.yaml", Document: fmt.Sprintf(team, i+1)}, "", operatorTerms()))
		}
	}
	// What has not changed since the first plan may still refer to it, and likewise for the latest plans.
	waittest.Poller{Timeout: 30 * time.Second, Interval: 200 * time.Millisecond}.Until(t, "the replaced plans being freed", func() bool {
		runtime.GC()
		return !slices.ContainsFunc(freed[1:8], func(isFreed func() bool) bool { return !isFreed() })
	})
}
