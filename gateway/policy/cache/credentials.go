package cache

import (
	"maps"
	"net/http"
	"slices"
	"strings"
	"unicode/utf8"
)

// IsCredential reports whether a header or query parameter may identify a user. It errs on
// the side of yes, because that only costs a cache miss.
// User-Agent is exempt, although its name contains "user".
func IsCredential(name string, values []string) bool {
	// A JWT begins with eyJ.
	hasToken := func(v string) bool { return strings.Contains(v, "eyJ") || strings.Contains(v, "Bearer ") }
	if isCommon(name) { // saves reading the name
		return name != "User-Agent" && slices.ContainsFunc(values, hasToken)
	}
	lower := appendLower(make([]byte, 0, 64), name)
	if string(lower) == "user-agent" || string(lower) == "sec-fetch-user" {
		return false
	}
	return hasCredentialWord(lower) || slices.ContainsFunc(values, hasToken)
}

// hasCredentialWord reports whether a lower-case name contains a word that suggests a credential. It
// reads the name only once, because it runs for every header of every request.
func hasCredentialWord(name []byte) bool {
	for ; len(name) >= len("key"); name = name[1:] {
		if startsWithCredentialWord(name) {
			return true
		}
	}
	return false
}

func startsWithCredentialWord(name []byte) bool {
	switch name[0] {
	case 'a':
		return startsWithAny(name, "account", "assertion", "auth")
	case 'c':
		return startsWithAny(name, "cert", "client-id", "cookie", "credential")
	case 'e':
		return startsWithAny(name, "email")
	case 'i':
		return startsWithAny(name, "identity")
	case 'j':
		return startsWithAny(name, "jwt")
	case 'k':
		return startsWithAny(name, "key")
	case 'p':
		return startsWithAny(name, "password", "principal")
	case 's':
		return startsWithAny(name, "secret", "session", "signature")
	case 't':
		return startsWithAny(name, "tenant", "token")
	case 'u':
		return startsWithAny(name, "user")
	}
	return false
}

func startsWithAny(name []byte, words ...string) bool {
	for _, word := range words {
		if len(name) >= len(word) && name[1] == word[1] && string(name[:len(word)]) == word { // most differ at index 1
			return true
		}
	}
	return false
}

// appendLower is like strings.ToLower, but does not allocate for ASCII.
func appendLower(b []byte, s string) []byte {
	for i := range len(s) {
		c := s[i]
		if c >= utf8.RuneSelf {
			return append(b, strings.ToLower(s[i:])...)
		}
		if 'A' <= c && c <= 'Z' {
			c += 'a' - 'A'
		}
		b = append(b, c)
	}
	return b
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
	return isCommon(name) || strings.HasPrefix(name, "Sec-") || strings.HasPrefix(name, "X-B3-") || IsTracing(name)
}

// isCommon lists the most frequent routine headers. Only User-Agent may contain a credential word.
func isCommon(name string) bool {
	switch name {
	case "Accept", "Accept-Charset", "Accept-Encoding", "Accept-Language", "Cache-Control", "Connection",
		"Content-Length", "Dnt", "If-Modified-Since", "If-None-Match", "If-Range", "Origin", "Pragma", "Priority",
		"Range", "Referer", "Te", "Upgrade-Insecure-Requests", "User-Agent",
		"Sec-Ch-Ua", "Sec-Ch-Ua-Mobile", "Sec-Ch-Ua-Platform", "Sec-Fetch-Dest", "Sec-Fetch-Mode", "Sec-Fetch-Site",
		"Cdn-Loop", "Forwarded", "Via", "X-Forwarded-For", "X-Forwarded-Port", "X-Forwarded-Proto", "X-Real-Ip",
		"B3", "Cf-Connecting-Ip", "Cf-Ray", "Sentry-Trace", "X-Amz-Cf-Id", "X-Azure-Ref", "X-Cloud-Trace-Context":
		return true
	}
	return false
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
