package notify

import (
	"errors"
	"net/url"
	"slices"
	"strings"

	"meridian/configs"
	"meridian/internal/text/textfile"
)

// keysOf reads the keys that sign messages.
func keysOf(text string) ([][]byte, error) {
	var out [][]byte
	for _, word := range strings.Fields(text) {
		key := textfile.ParseKey(word, 24, 32, 48, 64)
		if key == nil {
			return nil, errors.New("its secret is no key that can sign: want 24, 32, 48 or 64 octets in base64 or hexadecimal digits")
		}
		out = append(out, key)
	}
	return out, nil
}

// hiddenError is an error with a text that has no secrets.
type hiddenError struct {
	text string
	err  error
}

func (e *hiddenError) Error() string { return e.text }

func (e *hiddenError) Unwrap() error { return e.err }

// shortest is the least length of a part of a URL that is taken for a secret.
const shortest = 8

// hide cuts from a text what only a receiver and the service may know: servers repeat in
// their answers what they were sent.
func hide(to *configs.Notification, text string) string {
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
	slices.SortFunc(secrets, func(a, b string) int { return len(b) - len(a) }) // else parts of the longer ones would stay
	for _, s := range secrets {
		if len(s) >= shortest {
			text = strings.ReplaceAll(text, s, "…")
		}
	}
	return text
}
