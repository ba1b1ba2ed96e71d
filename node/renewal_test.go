package node

import (
	"testing"

	"meridian/admin/api"
)

// TestUnusableSecret: a value that no request can be sent with, as another node
// may take it, is tried once, and told of for as long as it counts.
func TestUnusableSecret(t *testing.T) {
	t.Parallel()
	w := newWorld(t, plain("192.0.2.1"))
	s := startServed(t, w, "", nil)
	set := func(value string) {
		t.Helper()
		must[api.Change](t)(s.Node.secrets.Put(t.Context(), "partner", []byte(value), asked()))
	}
	reported := func() bool {
		t.Helper()
		return problem(must[api.Status](t)(s.Node.views.Status(t.Context())), "plan_not_renewed") != ""
	}
	set("one")
	w.write(t, "service.yaml", plain("192.0.2.1")+`
backends: [{name: b, url: "http://192.0.2.40", credentials: {header: {x-key: [{secret: partner}]}}}]
`)
	must[api.AnswerChanges](t)(s.plans.Reload(t.Context()))
	set("two\nlines")
	first := s.plans.Outdated.Load()
	if first == nil || !reported() {
		t.Fatalf("a value that cannot be used: got %+v, want it told of", first)
	}
	if s.plans.SyncSecrets(t.Context()) || s.plans.Outdated.Load() != first {
		t.Error("the same value was tried again")
	}
	set("one")
	if reported() {
		t.Error("told of although the value before is back")
	}
	set("two\nlines")
	w.write(t, "service.yaml", plain("192.0.2.1"))
	must[api.AnswerChanges](t)(s.plans.Reload(t.Context()))
	if reported() {
		t.Error("told of although the plan names the secret no more")
	}
}
