package outgoing

import (
	"net/url"
	"strings"

	"meridian/internal/redact"
)

// minSecretLength is the length from which a part of a URL is treated as a secret.
const minSecretLength = 8

// Credentials returns a webhook's URL and keys, which servers often repeat in their responses. The
// node's redactor does not know them if they are written in the plan.
func Credentials(address, keys string) *redact.Set {
	secrets := append(strings.Fields(keys), address, keys)
	var set redact.Set
	if u, err := url.Parse(address); err == nil {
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
