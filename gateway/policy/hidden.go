package policy

import (
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"html"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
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

// credential reports whether a header field contains credentials.
func credential(name string) bool {
	switch strings.ToLower(name) {
	case "authorization", "proxy-authorization", "cookie", "set-cookie", "api-key", "x-api-key",
		"ocp-apim-subscription-key", "x-functions-key":
		return true
	}
	return false
}

// Minimum lengths of what is masked: shorter strings would occur everywhere.
const (
	leastHidden = 3 // bytes of a secret
	leastPiece  = 4 // base64 digits that depend on the secret only
	leastCookie = 8 // bytes of one value in a credential that has several
)

// hidden is the set of strings to mask in a trace, in all encodings that
// policies may use. Its zero value masks nothing.
type hidden struct {
	words  []string // longest first
	pieces []string // base64 digits, for a secret anywhere in the encoded data
	names  []string // quoted names of variables and fields that were computed from a secret
}

// add masks a secret, also in the encodings of URLs, JSON, XML, hexadecimal
// digits and base64.
func (h *hidden) add(secret string) {
	if len(secret) < leastHidden || slices.Contains(h.words, secret) {
		return
	}
	text, _ := json.Marshal(secret) // a string always marshals
	digits := hex.EncodeToString([]byte(secret))
	for _, word := range []string{
		secret, strings.ToLower(secret), strings.ToUpper(secret), url.QueryEscape(secret), url.PathEscape(secret),
		html.EscapeString(secret), string(text[1 : len(text)-1]), digits, strings.ToUpper(digits),
	} {
		if !slices.Contains(h.words, word) {
			h.words = append(h.words, word)
		}
	}
	slices.SortStableFunc(h.words, func(a, b string) int { return len(b) - len(a) })
	for before := range 3 {
		h.piece(before, secret)
	}
}

// piece masks the base64 encoding of a secret that starts at the given byte offset
// within a three-byte group.
func (h *hidden) piece(before int, secret string) {
	all := base64.StdEncoding.EncodeToString(append(make([]byte, before), secret...))
	its := all[(8*before+5)/6 : 8*(before+len(secret))/6]
	for _, one := range []string{its, strings.NewReplacer("+", "-", "/", "_").Replace(its)} {
		if len(one) >= leastPiece && !slices.Contains(h.pieces, one) {
			h.pieces = append(h.pieces, one)
		}
	}
}

// made masks the result of an expression that uses a secret. Very short results
// and booleans are masked only in place, not wherever they occur.
func (h *hidden) made(value string) {
	if _, err := strconv.ParseBool(value); err != nil && len(value) > leastHidden {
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
	for _, word := range h.words {
		s = strings.ReplaceAll(s, word, mask)
	}
	for _, piece := range h.pieces {
		s = cover(s, piece)
	}
	return s
}

const mask = "***"

// cover masks a piece of base64 and the digit on each side of it, which hold the
// remaining bits of its first and last byte.
func cover(s, piece string) string {
	for from := 0; ; {
		at := strings.Index(s[from:], piece)
		if at < 0 {
			return s
		}
		start, end := from+at, from+at+len(piece)
		if start > 0 && inBase64(s[start-1]) {
			start--
		}
		if end < len(s) && inBase64(s[end]) {
			end++
		}
		s, from = s[:start]+mask+s[end:], start+len(mask)
	}
}

func inBase64(c byte) bool {
	return 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || '0' <= c && c <= '9' || c == '+' || c == '/' || c == '-' || c == '_'
}
