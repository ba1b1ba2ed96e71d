package cache

import (
	"maps"
	"net/http"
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

// unknownHeaders stands for all headers that are not routine in the vary list of an index. A response
// with "Vary: *" is never stored, so the name is free.
const unknownHeaders = "*"

// isRoutine reports whether browsers, proxies or tracing add a header regardless of who the user is.
func isRoutine(name string) bool {
	switch name {
	case "Accept", "Accept-Charset", "Accept-Encoding", "Accept-Language", "Cache-Control", "Connection",
		"Content-Length", "Dnt", "If-Modified-Since", "If-None-Match", "If-Range", "Origin", "Pragma", "Priority",
		"Range", "Referer", "Te", "Upgrade-Insecure-Requests", "User-Agent",
		"Cdn-Loop", "Forwarded", "Via", "X-Forwarded-For", "X-Forwarded-Port", "X-Forwarded-Proto", "X-Real-Ip",
		"B3", "Cf-Connecting-Ip", "Cf-Ray", "Sentry-Trace", "X-Amz-Cf-Id", "X-Azure-Ref", "X-Cloud-Trace-Context":
		return true
	}
	return strings.HasPrefix(name, "Sec-") || strings.HasPrefix(name, "X-B3-") || IsTracing(name)
}

// digestOfUnknown hashes the headers that are not routine.
func digestOfUnknown(h http.Header) string {
	var parts []string
	for _, name := range slices.Sorted(maps.Keys(h)) {
		if !isRoutine(name) {
			parts = append(parts, name, strings.Join(h[name], "\n"))
		}
	}
	return digest(parts...)
}
