package integration

import (
	"fmt"
	"net/http"
	"net/netip"
	"strings"
	"testing"

	"meridian/admin/api"
	"meridian/internal/catalogue"
	"meridian/internal/testing/kubetest"
)

// TestPlanThatWouldBreakAnAPI edits the file of a gateway whose API has traffic.
func TestPlanThatWouldBreakAnAPI(t *testing.T) {
	t.Parallel()
	k := kubetest.New(t)
	deploy := func(name string) (url string) {
		pod := startBackendAt(t, "127.0.0.1:0", name, http.StatusOK)
		k.Put("services", "shop", name, `{"spec":{"ports":[{"port":80}]}}`)
		k.Put("endpointslices", "shop", name, fmt.Sprintf(`{"metadata":{"labels":{"kubernetes.io/service-name":%q}},"addressType":"IPv4",
			"ports":[{"port":%d}],"endpoints":[{"addresses":["127.0.0.1"]}]}`, name, netip.MustParseAddrPort(pod.Listener.Addr().String()).Port()))
		return pod.URL
	}
	document := func(service, api string) string {
		return head + fmt.Sprintf(`
locations: [{name: West US 2, primary: true}]
backends: [{name: web, url: "http://%s", resolve: kubernetes}]
apis: [{name: a, path: /, %s}]
`, service, api)
	}
	const web = "backend: web"
	pod, refusedPod := deploy("old"), startBackendAt(t, "127.0.0.2:0", "refused", http.StatusOK)
	w, lines := newNodeDir(t, document("old.shop", web)), `, backends: {allow: [127.0.0.1/32], kubeconfig: "`+k.Kubeconfig+`"}`
	s := startGatewayNode(t, w, lines, nil)
	s.want(t, "/", http.StatusOK, "old")
	for want, text := range map[string]string{
		"does not exist":       document("new.shop", web),
		"has no TCP port 81":   document("old.shop:81", web),
		"host typo.gtm.test":   document("old.shop", `serviceUrl: "http://typo.gtm.test"`),
		"127.0.0.2 is refused": document("old.shop", `serviceUrl: "`+refusedPod.URL+`"`),
		"the signing keys":     document("old.shop", web+`, jwt: {audience: a, issuer: "`+pod+`"}`),
	} {
		if got := must[api.PlanCheck](t)(s.Declare.Plans.Status.CheckPlan(t.Context(), api.Bundle{Document: text}, api.ChangeOptions{})); got.OK ||
			!strings.Contains(fmt.Sprint(got.Rules), want) {
			t.Errorf("got rules %q and problems %v, want %q", got.Rules, got.Problems, want)
		}
	}

	if err := s.Shutdown(t.Context()); err != nil {
		t.Fatal(err)
	}
	w.write(t, "service.yaml", document("new.shop", web))
	s = startGatewayNode(t, w, lines, nil)
	s.want(t, "/", http.StatusOK, "old")
	deploy("new")
	wait(t, "the held file to be applied", func() bool {
		_, body, _, _ := s.get("/")
		return strings.Contains(body, "new")
	})

	broken, terms := api.Bundle{Document: document("gone.shop", web)}, operatorTerms()
	w.write(t, "service.yaml", broken.Document)
	_, err := s.Declare.Plans.Editor.PutPlan(t.Context(), broken, "", terms)
	wantRefusal(t, "without a bypass", err, api.Conflict, catalogue.CheckDependencies)
	terms.Bypass = []string{catalogue.CheckDependencies}
	must[api.Change](t)(s.Declare.Plans.Editor.PutPlan(t.Context(), broken, "", terms))
}
