package access

import (
	"slices"
	"strings"
	"testing"

	"meridian/admin/api"
)

func TestDeviceSecretIsSentInTheFormFirst(t *testing.T) {
	f := newFixture(t)
	f.plan.Access.SignIn.DeviceClient.Secret = "secret"
	metadata := f.responses["/.well-known/openid-configuration"]
	metadata["token_endpoint_auth_methods_supported"] = []string{"client_secret_basic", "client_secret_post"}
	for _, want := range []string{"secret", ""} {
		_, err := f.BeginLogin(t.Context(), api.LoginRequest{})
		f.mu.Lock()
		if f.basicOnly = true; err != nil || f.formSecret != want {
			t.Errorf("got %q in the form, %v, want %q", f.formSecret, err, want)
		}
		f.mu.Unlock()
	}
}

func TestManyGroupsAndMissingGroups(t *testing.T) {
	f := newFixture(t)
	f.respond("/me", object{"sub": "1"})
	many := append(slices.Repeat([]string{strings.Repeat("g", 36)}, 2000), "sre")
	for want, groups := range map[api.Role][]string{api.Admin: many, api.Viewer: nil} {
		got, err := f.finish(f.grant(object{"groups": groups, "hd": "example.com"}))
		if got.Session.Role != want || strings.Contains(got.Warning, "no groups claim") != (groups == nil) {
			t.Errorf("got %+v, %v, want %s, and a warning only without groups", got, err, want)
		}
	}
}

func TestRefusedSessionIsIdentifiedWithoutARole(t *testing.T) {
	f := newFixture(t)
	session := f.signIn(nil)
	f.edit(testAccess, "")
	for bearer, want := range map[string]string{session: api.SessionID(session), session + "x": ""} {
		if p, err := f.Authenticate(t.Context(), bearer); err == nil || p.Role != "" || p.Session != want {
			t.Errorf("got %+v, %v, want an error and the session %q", p, err, want)
		}
	}
}

func TestRunOfAPipeline(t *testing.T) {
	f := newFixture(t)
	p, err := f.Authenticate(t.Context(), f.token(pipelineClaims(), object{"actor": "bob", "run_id": "7"}))
	if want := ` actor="bob" run_id="7"`; p.Run != want {
		t.Errorf("got %q, %v, want %q", p.Run, err, want)
	}
}
