package redact

import (
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"unicode"
)

// MinLength is the length of the shortest value that AddWithParts and a Redactor mask. Shorter ones,
// such as "true" or "8080", occur in unrelated text.
const MinLength = 6

// minKeyLength is the length from which a part of a secret can be a key.
const minKeyLength = 10

// AddWithParts adds a secret and those parts of it that a message may quote alone: the host, path,
// query and password of a URL, and anything that looks like a key, as in a connection string.
func (s *Set) AddWithParts(secret string) {
	secret = strings.TrimSpace(secret)
	words := slices.DeleteFunc(strings.FieldsFunc(secret, isSeparator), func(word string) bool { return !looksLikeKey(word) })
	for _, word := range words {
		if len(word) > keyStart {
			s.add(pattern{text: word[:keyStart], word: true})
		}
	}
	for _, part := range slices.Concat([]string{secret}, urlParts(secret), words) {
		if len(part) >= MinLength {
			s.Add(part)
		}
	}
}

func isSeparator(r rune) bool {
	return unicode.IsSpace(r) || strings.ContainsRune(`/?&=;:@.,"'()[]{}<>…`, r)
}

// looksLikeKey tells keys from ordinary words and numbers, which must stay readable elsewhere.
func looksLikeKey(word string) bool {
	if len(word) < minKeyLength {
		return false
	}
	irregular := func(r rune) bool { return unicode.IsDigit(r) || unicode.IsUpper(r) }
	return len(word) >= 2*minKeyLength ||
		strings.ContainsFunc(word, unicode.IsLetter) && strings.ContainsFunc(word[1:], irregular)
}

func urlParts(text string) (parts []string) {
	u, err := url.Parse(text)
	if err != nil || u.Host == "" {
		return nil
	}
	if password, ok := u.User.Password(); ok {
		parts = append(parts, password)
	}
	if _, err := netip.ParseAddr(u.Hostname()); err != nil && strings.Contains(u.Hostname(), ".") {
		parts = append(parts, u.Hostname())
	}
	for _, part := range []string{u.Path, u.RawQuery} {
		if len(part) >= minKeyLength {
			parts = append(parts, part)
		}
	}
	for _, values := range u.Query() {
		parts = append(parts, slices.DeleteFunc(values, func(v string) bool { return !looksLikeKey(v) })...)
	}
	return parts
}

// IsCredential reports whether the name of an HTTP header suggests that its value is a credential.
func IsCredential(header string) bool {
	header = strings.ToLower(header)
	if strings.HasSuffix(header, "-authenticate") { // a challenge
		return false
	}
	words := []string{"auth", "cookie", "key", "token", "secret", "password", "credential", "signature"}
	return slices.ContainsFunc(words, func(word string) bool { return strings.Contains(header, word) })
}
