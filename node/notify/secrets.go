package notify

import (
	"errors"
	"net/url"
	"slices"
	"strings"

	"meridian/configs"
	"meridian/internal/text/textfile"
)

// parseSigningKeys parses the space-separated keys that sign webhook messages.
func parseSigningKeys(text string) ([][]byte, error) {
	var out [][]byte
	for _, word := range strings.Fields(text) {
		key := textfile.ParseKey(word, 24, 32, 48, 64)
		if key == nil {
			return nil, errors.New("the receiver's secret is not a valid signing key; it must be 24, 32, 48 or 64 bytes, encoded as base64 or hexadecimal")
		}
		out = append(out, key)
	}
	return out, nil
}

// redactedError wraps an error and replaces its text with one that contains no secrets.
type redactedError struct {
	text string
	err  error
}

func (e *redactedError) Error() string { return e.text }

func (e *redactedError) Unwrap() error { return e.err }

// minSecretLength is the length from which a part of a URL is treated as a secret.
const minSecretLength = 8

// redact removes a receiver's URL and keys from text. Servers often echo parts of the
// request in their responses.
func redact(to *configs.Notification, text string) string {
	secrets := []string{to.URL, to.Key}
	secrets = append(secrets, strings.Fields(to.Key)...)
	if u, err := url.Parse(to.URL); err == nil {
		secrets = append(secrets, u.RequestURI(), u.EscapedPath(), u.Path, u.RawQuery)
		secrets = append(secrets, strings.Split(u.EscapedPath(), "/")...)
		for _, values := range u.Query() {
			secrets = append(secrets, values...)
		}
		if password, _ := u.User.Password(); password != "" {
			text = strings.ReplaceAll(text, password, "…")
		}
	}
	slices.SortFunc(secrets, func(a, b string) int { return len(b) - len(a) }) // longest first, so that no part of a longer secret remains
	for _, s := range secrets {
		if len(s) >= minSecretLength {
			text = strings.ReplaceAll(text, s, "…")
		}
	}
	return text
}
