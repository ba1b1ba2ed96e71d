package healthprobe

import (
	"errors"
	"fmt"
	"strings"

	"meridian/internal/redact"
)

// maxInserted limits the bytes that named values add to one request.
const maxInserted = 64 << 10

// NamedValue replaces a reference in a request. Checks keep the references, so that messages about
// their settings cannot quote a secret.
type NamedValue struct {
	Reference string // such as "{{token}}"
	Text      string
	Secret    bool
	Missing   bool // the secret is not available on this node
}

// expand inserts the named values into text.
func (c Check) expand(text string) string {
	if len(c.Values) == 0 {
		return text
	}
	var pairs []string
	for _, v := range c.Values {
		pairs = append(pairs, v.Reference, v.Text)
	}
	return strings.NewReplacer(pairs...).Replace(text)
}

// checkValues returns an error if this node cannot build the request.
func (c Check) checkValues() error {
	size := 0
	for _, v := range c.Values {
		if v.Missing {
			return fmt.Errorf("the secret of %s is not set, or this node cannot read it with node.secretsKeyFile", v.Reference)
		}
		size += strings.Count(c.Dialog.Send, v.Reference) * len(v.Text)
		for _, h := range c.Headers {
			size += strings.Count(h.Value, v.Reference) * len(v.Text)
		}
	}
	if size > maxInserted {
		return errors.New("the named values in the request exceed 64 KiB")
	}
	return nil
}

func secretsOf(parts []Target) (secrets []string) {
	for i := range parts {
		for _, v := range parts[i].Check.Values {
			if text := strings.TrimSpace(v.Text); v.Secret && text != "" {
				secrets = append(secrets, text)
			}
		}
	}
	return secrets
}

// mask hides the target's secrets in text that was sent or received. The node's redactor is not enough,
// because it ignores short secrets, and sees text only after it has been shortened.
func (x *exchange) mask(text string) string {
	if x.signature != "" {
		text = strings.ReplaceAll(text, x.signature, redact.Mask)
	}
	if len(x.secrets) == 0 || text == "" {
		return text
	}
	var set redact.Set
	for _, secret := range x.secrets {
		set.Add(secret)
		set.AddWithParts(secret)
	}
	text = set.Replace(text)
	for _, secret := range x.secrets {
		if len(secret) < redact.ShortestMatch {
			text = strings.ReplaceAll(text, secret, redact.Mask)
		}
		for n := min(len(secret), len(text)); n >= redact.ShortestMatch; n-- { // reading can stop inside an echo
			if before, found := strings.CutSuffix(text, secret[:n]); found {
				text = before + redact.Mask
				break
			}
		}
	}
	return text
}
