package plans

import (
	"strings"
	"testing"

	"meridian/admin/api"
)

func TestExpiringCallerGrantsNoAccess(t *testing.T) {
	const (
		admins  = "    - {claims: {sub: [a]}, role: admin}\n"
		viewers = "    - {claims: {sub: ['a*']}, role: viewer}\n"
		issuer  = "  - name: ci\n    issuer: https://ci.test\n    audience: m\n    rules:\n"
		access  = "access:\n  workloads:\n" + issuer + viewers + admins
	)
	replace := func(old, with string) string { return strings.Replace(access, old, with, 1) }
	for name, c := range map[string]struct {
		access  string
		refused bool
	}{
		"unchanged":     {access, false},
		"fewer rules":   {replace(admins, ""), false},
		"no providers":  {"", false},
		"hidden rule":   {replace(viewers, ""), true},
		"another rule":  {access + strings.Replace(admins, "[a]", "[b]", 1), true},
		"higher role":   {replace("viewer", "operator"), true},
		"another order": {replace(viewers+admins, admins+viewers), true},
		"other issuer":  {replace("ci.test", "own.test"), true},
		"other keys":    {replace("audience: m", "audience: m\n    jwksUrl: https://own.test/keys"), true},
		"new provider":  {access + strings.ReplaceAll(issuer, "ci", "own") + admins, true},
		"sign-in":       {access + "  signIn:\n    issuer: https://own.test\n    clientId: m\n    rules:\n" + admins, true},
	} {
		t.Run(name, func(t *testing.T) {
			n := startNode(t, t.TempDir(), document("192.0.2.1")+access, fromAPI)
			next, expiring := api.Bundle{Document: document("192.0.2.2") + c.access}, terms()
			expiring.Expiring = true
			_, err := n.Editor.PutPlan(t.Context(), next, "", expiring)
			if c.refused {
				wantError(t, err, api.NotPermitted, "can only remove rules and providers")
				_, err = n.Editor.PutPlan(t.Context(), next, "", terms())
			}
			if err != nil {
				t.Error(err)
			}
		})
	}
}
