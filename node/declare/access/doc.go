// Package access turns identities from OpenID Connect providers into callers of the admin API.
//
//	person ───► signin.go ─► replicated session (sessions.go) ─┐
//	pipeline ─► identity token (workload.go) ──────────────────┴─► claims ─► rules.go ─► admin.Principal
//
// Package jwt validates all tokens. The rules of the active plan are applied to every request, so a
// change of the plan also affects the people who have signed in.
// Rules compare claim values case-sensitively, except for email.
//
// Only signing in needs the provider. Sessions and signing keys are replicated, so any node accepts
// them while the provider and the primary are lost. A node keeps nothing about an unfinished sign-in:
// the client holds the PKCE verifier, and the state, the nonce and the session's ID derive from it.
package access
