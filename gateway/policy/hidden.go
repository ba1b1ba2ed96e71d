package policy

import (
	"encoding/base64"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"meridian/internal/redact"
)

// Veil masks secrets that no trace may show: secret named values, results of
// expressions that use them, and the client's credentials. It does so only
// while Trace is set.
func (x *Exchange) Veil(s string) string {
	if x.veil == nil {
		return s
	}
	return x.veil(s)
}

// mayContainSecret reports whether a literal or the code of an expression has any part of a secret
// named value. Parsing can have trimmed the value, changed its white space or decoded its entities.
func (t *term) mayContainSecret() bool {
	for _, secret := range t.src.secrets {
		for word := range strings.FieldsFuncSeq(secret, func(r rune) bool { return r <= ' ' || strings.ContainsRune(`&;<>"'`, r) }) {
			if strings.Contains(t.literal, word) || strings.Contains(t.code, word) {
				return true
			}
		}
	}
	return false
}

// credential reports whether a header field contains credentials.
func credential(name string) bool {
	switch strings.ToLower(name) {
	case "authorization", "proxy-authorization", "cookie", "set-cookie", "api-key", "x-api-key",
		"ocp-apim-subscription-key", "x-functions-key":
		return true
	}
	return false
}

// leastCookie is the length from which one value of a credential with several is masked.
// Shorter strings would occur everywhere.
const leastCookie = 8

const mask = redact.Mask

// hidden is the set of strings to mask in a trace. Its zero value masks nothing.
type hidden struct {
	set   *redact.Set // nil while it is empty, as for every request that is not traced
	names []string    // quoted names of variables and fields that were computed from a secret
}

func (h *hidden) add(secret string) {
	if h.set == nil {
		h.set = &redact.Set{}
	}
	h.set.Add(secret)
}

// made masks the result of an expression that uses a secret. Very short results
// and booleans are masked only in place, not wherever they occur.
func (h *hidden) made(value string) {
	if _, err := strconv.ParseBool(value); err != nil && len(value) > redact.ShortestMatch {
		h.add(value)
	}
}

// name marks a variable or header as secret, so that the results of expressions that
// read it are masked.
func (h *hidden) name(name string) { h.names = append(h.names, strconv.Quote(name)) }

// mentions reports whether an expression reads a variable or header that is marked as
// secret.
func (h *hidden) mentions(expression string) bool {
	return slices.ContainsFunc(h.names, func(name string) bool { return strings.Contains(expression, name) })
}

// credentials masks the credentials of a request.
func (h *hidden) credentials(fields http.Header) {
	for name, values := range fields {
		if !credential(name) {
			continue
		}
		h.name(name)
		for _, value := range values {
			h.add(value)
			h.parts(value)
		}
	}
}

// parts masks the components of a credential: the token after its scheme, user
// and password, the values of cookies.
func (h *hidden) parts(value string) {
	if scheme, token, ok := strings.Cut(value, " "); ok {
		h.add(token)
		if plain, err := base64.StdEncoding.DecodeString(token); err == nil && strings.EqualFold(scheme, "basic") {
			h.add(string(plain))
			_, password, _ := strings.Cut(string(plain), ":")
			h.add(password)
		}
	}
	for pair := range strings.SplitSeq(value, ";") {
		if _, one, ok := strings.Cut(pair, "="); ok && len(one) >= leastCookie {
			h.add(one)
		}
	}
}

// veil masks all hidden strings in s.
func (h *hidden) veil(s string) string {
	if h.set == nil {
		return s
	}
	return h.set.Replace(s)
}
