package cache

import (
	"slices"
	"strings"
)

// IsCredential reports whether a header or query parameter may identify a user. It errs on
// the side of yes, because that only costs a cache miss.
// User-Agent is exempt, although its name contains "user".
func IsCredential(name string, values []string) bool {
	name = strings.ToLower(name)
	if name == "user-agent" || name == "sec-fetch-user" {
		return false
	}
	return containsAny(name, "auth", "cookie", "key", "token", "jwt", "session", "secret", "password", "credential", "signature",
		"cert", "assertion", "principal", "identity", "user", "email", "account", "tenant", "client-id") ||
		slices.ContainsFunc(values, func(v string) bool { return containsAny(v, "eyJ", "Bearer ") }) // a JWT begins with eyJ
}

// IsTracing reports whether a header only identifies a request in logs and traces.
func IsTracing(name string) bool {
	return containsAny(strings.ReplaceAll(strings.ToLower(name), "-", ""), "requestid", "correlationid", "traceid", "traceparent", "tracestate")
}
