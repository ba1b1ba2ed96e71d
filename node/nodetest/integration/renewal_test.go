package integration

import (
	"testing"

	"meridian/admin/api"
	"meridian/internal/storage/secret"
)

// TestUnusableSecret checks that a replicated secret that is invalid in a request is reported for
// as long as the plan references it.
func TestUnusableSecret(t *testing.T) {
	t.Parallel()
	w := newNodeDir(t, plain("192.0.2.1"))
	s := startGatewayNode(t, w, "", nil)
	set := func(value string) {
		t.Helper()
		must[api.Change](t)(s.Node.Declare.Secrets.Put(t.Context(), secret.Secret{}, "partner", []byte(value), operatorTerms()))
	}
	reported := func() bool {
		t.Helper()
		return problem(must[api.Status](t)(s.Node.API.Views.Status(t.Context())), "plan_not_renewed") != ""
	}
	set("one")
	w.write(t, "service.yaml", plain("192.0.2.1")+`
backends: [{name: b, url: "http://192.0.2.40", credentials: {header: {x-key: [{secret: partner}]}}}]
`)
	must[api.AnswerChanges](t)(s.Declare.Plans.Loader.Reload(t.Context()))
	set("two\nlines")
	if !reported() {
		t.Fatal("a value that cannot be used is not reported")
	}
	set("one")
	if reported() {
		t.Error("told of although the value before is back")
	}
	set("two\nlines")
	w.write(t, "service.yaml", plain("192.0.2.1"))
	must[api.AnswerChanges](t)(s.Declare.Plans.Loader.Reload(t.Context()))
	if reported() {
		t.Error("told of although the plan names the secret no more")
	}
}
