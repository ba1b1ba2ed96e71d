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

// TestReplacedPlansAreFreed has each team deploy once. Its objects must not keep that whole plan in memory.
func TestReplacedPlansAreFreed(t *testing.T) {
	t.Parallel()
	const team = "profiles: [{name: %[1]s}]\nbackends: [{name: %[1]s, url: 'http://127.0.0.1:9', probe: {path: /}}]\n" +
		"apis: [{name: %[1]s, hosts: [%[1]s.gtm.test], path: /, backend: %[1]s, policies: {file: %[1]s.xml}}]\n"
	const policy = `<policies><inbound><base /><set-header name="X-%s"><value>@(context.Request.Method)</value></set-header></inbound></policies>`
	const head = "name: contoso\nzone: gtm.test\nnameServers: [{name: ns1.example.net}]\nlocations: [{name: westus2}]\n"
	n := startGatewayNode(t, newNodeDir(t, head+"profiles: [{name: pay}]\n"), allowLoopback, nil)
	var freed []func() bool
	for i := range 12 {
		g := n.State.Publisher.Load().Generation
		service, bundle := weak.Make(g.Service), weak.Make(g.Bundle)
		freed = append(freed, func() bool { return service.Value() == nil && bundle.Value() == nil })
		if editor := n.Declare.Plans.Editor; i%4 == 3 {
			ttl := api.ResourceChange{Action: api.ActionUpdate, Kind: "profile", Name: "pay", Set: []api.Assignment{{Key: "ttl", Value: i}}}
			must[api.Change](t)(editor.EditResources(t.Context(), api.ResourceEdit{Changes: []api.ResourceChange{ttl}}, operatorTerms()))
		} else {
			name := fmt.Sprint("team", i)
			file := api.Bundle{Document: fmt.Sprintf(team, name), Files: []api.File{{Path: name + ".xml", Data: fmt.Appendf(nil, policy, name)}}}
			must[api.Change](t)(editor.PutPlan(t.Context(), file, "", operatorTerms()))
		}
	}
	waittest.Poller{Timeout: 30 * time.Second, Interval: 200 * time.Millisecond}.Until(t, "the replaced plans being freed", func() bool {
		runtime.GC()
		return !slices.ContainsFunc(freed[1:8], func(isFreed func() bool) bool { return !isFreed() })
	})
}
