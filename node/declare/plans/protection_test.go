package plans

import (
	"fmt"
	"strings"
	"testing"

	"meridian/admin/api"
	"meridian/internal/catalogue"
	"meridian/node/base/planhead"
)

func (n *testNode) activeVersion() string {
	return planhead.ShowVersion(n.o.Publisher.Load().Version).Text
}

func openAPI() string {
	return document("192.0.2.1") + "apis:\n- name: all\n  path: /\n  serviceUrl: http://192.0.2.9\n"
}

func TestRollbackThatOpensIsHeld(t *testing.T) {
	for added, want := range map[string]string{
		"  jwt: {issuer: 'https://login.test', audience: a}":                                    "API all would lose its jwt check",
		"- {name: pay, path: /pay, serviceUrl: 'http://192.0.2.9', subscriptionRequired: true}": "API pay would go to API all",
	} {
		n := startNode(t, t.TempDir(), openAPI(), fromAPI)
		n.mustLoad(t, openAPI()+added+"\n")
		_, err := n.Editor.RollbackPlan(t.Context(), api.PreviousPlan, terms())
		wantError(t, err, api.Conflict, want)
		confirmed := terms()
		confirmed.Bypass = []string{catalogue.CheckProtection}
		if _, err := n.Editor.RollbackPlan(t.Context(), api.PreviousPlan, confirmed); err != nil {
			t.Errorf("%s: with the bypass: %v", added, err)
		}
	}
}

func TestFileConfirmsOneOpening(t *testing.T) {
	protected := openAPI() + "  subscriptionRequired: true\n"
	n := startNode(t, t.TempDir(), protected, nil)
	confirmation := fmt.Sprintf("safety: {allowOpening: %q}\n", n.activeVersion())
	n.Stop(t)
	n = startNode(t, n.dir, openAPI(), nil)
	if l := n.o.Publisher.Load(); !l.Service.APIs[0].SubscriptionRequired || !strings.Contains(l.Rejected, n.activeVersion()) {
		t.Fatalf("after a restart, got the rejection %q, want the saved plan and the version to confirm", l.Rejected)
	}
	n.mustLoad(t, openAPI()+confirmation)
	n.mustLoad(t, protected+confirmation)
	n.writeFile(t, openAPI()+confirmation)
	if _, err := n.Loader.Reload(t.Context()); err == nil || !strings.Contains(err.Error(), "its subscription key") {
		t.Errorf("with a confirmation that was used before, got %v, want the plan held", err)
	}
}

func TestAdviceConfirmsAnOpening(t *testing.T) {
	n := startNode(t, t.TempDir(), openAPI(), nil)
	n.mustLoad(t, openAPI()+"  subscriptionRequired: true\n")
	first := n.Status.history.Entries()[0].Version()
	const want = " --bypass protection. That lets more clients in: API all would lose its subscription key"
	if got := n.Status.compareSuperseded(first).confirmation; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
