package integration

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"meridian/admin/api"
	"meridian/internal/catalogue"
	"meridian/internal/network/dnswire"
	"meridian/internal/testing/longtest"
)

// TestRemovingWhatHasTraffic: a plan is held if it removes something that has had
// traffic at any node, even if that node has restarted since.
func TestRemovingWhatHasTraffic(t *testing.T) {
	longtest.MarkUnlessRace(t)
	t.Parallel()
	const (
		idle    = "  - {name: idle, path: /idle}\n"
		page    = "  - {name: page, path: /page}\n"
		shop    = "  - {name: shop, trafficRoutingMethod: Priority, endpoints: [{name: a, target: 192.0.2.1, alwaysServe: Enabled}]}\n"
		asking  = "  asked TXT a\n"
		unasked = "  unasked TXT b\n"
	)
	whole := ownGateways + shop + "apis:\n  - {name: rest, path: /rest}\n" + idle + page + "records: |\n" + asking + unasked + "  rest TXT c\n"
	list := withGateways(threeRegions()[:2])
	for _, r := range list {
		r.lines = []string{"planSource: api"}
	}
	c := startRegions(t, whole, list)
	us, eu := list[0], list[1]
	without := func(terms api.ChangeOptions, lines ...string) (api.Change, error) {
		text := whole
		for _, line := range lines {
			text = strings.Replace(text, line, "", 1)
		}
		us.awaitNoSuspects(t)
		return us.Declare.Plans.Editor.PutPlan(t.Context(), api.Bundle{Document: text}, "", terms)
	}
	wait(t, "a request that eu serves itself", func() bool {
		_, body, _ := eu.visit(t, "contoso.gtm.test")
		return body == eu.name
	})
	ask(t, eu.Node, "asked.gtm.test.", must[uint16](t)(dnswire.ParseType("TXT")))
	ask(t, us.Node, "shop.gtm.test.", dnswire.TypeA)
	must[api.ResolveResult](t)(us.API.Views.Resolve(t.Context(), api.ResolveRequest{Name: "unasked", Type: "TXT"})) // an operator's question is no traffic
	c.down(t, us)
	c.up(t, us)
	c.awaitReachable(t)
	wait(t, "the other node's traffic", func() bool {
		check := must[api.PlanCheck](t)(us.Declare.Plans.Status.CheckPlan(t.Context(), api.Bundle{Document: strings.Replace(whole, page, "", 1)}, api.ChangeOptions{}))
		return strings.Contains(strings.Join(check.Rules, ""), "API page, which had traffic")
	})
	for line, want := range map[string]string{page: "API page", shop: "name shop.gtm.test", asking: "TXT record asked.gtm.test"} {
		_, err := without(operatorTerms(), line, idle)
		wantRefusal(t, want, err, api.Conflict, "removes "+want+", which had traffic")
	}

	terms := operatorTerms()
	terms.DryRun = true
	dry := must[api.Change](t)(without(terms, page))
	if !slices.Equal(dry.Answers.Gateway, []string{"- API page"}) || !strings.Contains(dry.Answers.Text, "- API page") {
		t.Errorf("dry run: got %+v, want the API that is removed", dry.Answers)
	}
	if notes := fmt.Sprint(dry.Findings); !strings.Contains(notes, "would be held by "+catalogue.CheckLiveTraffic) {
		t.Errorf("dry run: got notes %q, want the rule that would hold the plan", notes)
	}
	if _, err := without(operatorTerms(), idle, unasked); err != nil {
		t.Errorf("removing what has no traffic: got %v", err)
	}
	terms = operatorTerms()
	terms.Bypass = []string{catalogue.CheckLiveTraffic}
	if _, err := without(terms, idle, unasked, page); err != nil {
		t.Errorf("bypassed: got %v", err)
	}
	c.down(t, eu)
	if _, err := without(operatorTerms(), idle, unasked, page, "  - {name: rest, path: /rest}\n", "apis:\n"); err != nil {
		t.Errorf("removing what has no traffic, after a node was shut down: got %v", err)
	}
}

// TestStartWithHalfADocument: a single node that restarts with a truncated document
// keeps serving the names that had traffic.
func TestStartWithHalfADocument(t *testing.T) {
	t.Parallel()
	w := newNodeDir(t, plain("192.0.2.1"))
	n := w.start(t, nil)
	addrs(t, n, "shop.gtm.test.")
	stop(t, n)
	w.write(t, "service.yaml", head)
	n = w.start(t, nil)
	if got := addrs(t, n, "shop.gtm.test."); got != "192.0.2.1" || !strings.Contains(statusOf(t, n, "plan_held"), catalogue.CheckLiveTraffic) {
		t.Errorf("got answer %q and status %q, want the saved plan served and the document held", got, statusOf(t, n, "plan_held"))
	}
	w.write(t, "service.yaml", head+"safety: {allowRemoval: [name/shop.gtm.test]}\n")
	must[api.AnswerChanges](t)(n.Declare.Plans.Loader.Reload(t.Context()))
}

// TestRemovalDuringOutage: a node that does not reply holds a removal only if no
// other node could have seen the traffic.
func TestRemovalDuringOutage(t *testing.T) {
	t.Parallel()
	const apis, record = "apis: [{name: page, path: /page}]\n", "records: unasked TXT b\n"
	list := threeRegions()[:2]
	withGateways(list[1:])
	list[0].lines = []string{"planSource: api"}
	c := startRegions(t, ownGateways+apis+record, list)
	us := list[0]
	c.down(t, list[1])
	_, err := us.Declare.Plans.Editor.PutPlan(t.Context(), api.Bundle{Document: ownGateways + record}, "", noWait())
	wantRefusal(t, "removing an API without any gateway", err, api.Conflict, "API page, whose traffic is unknown")
	if _, err := us.Declare.Plans.Editor.PutPlan(t.Context(), api.Bundle{Document: ownGateways + apis}, "", noWait()); err != nil {
		t.Errorf("removing a record that no running name server was asked for: got %v", err)
	}
}
