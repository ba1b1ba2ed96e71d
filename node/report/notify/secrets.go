package notify

import (
	"errors"
	"net/url"
	"strings"

	"meridian/configs"
	"meridian/internal/redact"
	"meridian/internal/text/textfile"
)

// parseSigningKeys parses the space-separated keys that sign webhook messages.
func parseSigningKeys(text string) ([][]byte, error) {
	var out [][]byte
	for word := range strings.FieldsSeq(text) {
		key := textfile.ParseKey(word, 24, 32, 48, 64)
		if key == nil {
			return nil, errors.New("the receiver's secret is not a valid signing key; it must be 24, 32, 48 or 64 bytes, encoded as base64 or hexadecimal")
		}
		out = append(out, key)
	}
	return out, nil
}

// minSecretLength is the length from which a part of a URL is treated as a secret.
const minSecretLength = 8

// credentialsOf returns a receiver's URL and keys, which servers often repeat in their responses. The
// node's redactor does not know them if they are written in the plan.
func credentialsOf(to *configs.Notification) *redact.Set {
	secrets := append(strings.Fields(to.Key), to.URL, to.Key)
	var set redact.Set
	if u, err := url.Parse(to.URL); err == nil {
		secrets = append(secrets, u.RequestURI(), u.Path, u.RawQuery)
		secrets = append(secrets, strings.Split(u.Path, "/")...)
		for _, values := range u.Query() {
			secrets = append(secrets, values...)
		}
		password, _ := u.User.Password()
		set.Add(password)
	}
	for _, s := range secrets {
		if len(s) >= minSecretLength {
			set.Add(s)
		}
	}
	return &set
}
