package configs

import (
	"encoding/base64"
	"slices"
	"strings"

	"golang.org/x/net/http/httpguts"

	"meridian/configs/yamldoc"
	"meridian/dnsserver/dnsconfig"
	"meridian/healthprobe"
	"meridian/internal/network/dnswire"
)

// placeholder is the value of every secret whose value is not available.
const placeholder = "placeholder"

// namedValuePattern matches a reference to a named value.
const namedValuePattern = `\{\{([^{}]{1,256})\}\}`

// secretCompiler resolves the secrets, named values and certificates that other entries refer to.
type secretCompiler struct {
	*compiler
	namedValues  map[string]string   // value of each named value
	namedSecrets map[string]string   // secret name of each named value that is a secret
	used         []string            // secrets used by the backend that is being compiled
	references   int                 // counts the uses of secrets, named values, certificates and files
	caBundles    map[string]caBundle // by file name
}

// expand replaces each {{name}} in text with the named value.
func (c *secretCompiler) expand(text string, p *yamldoc.Path) string {
	if !strings.Contains(text, "{{") {
		return text
	}
	c.references++
	return c.pattern(namedValuePattern).ReplaceAllStringFunc(text, func(mark string) string {
		name := strings.TrimSpace(mark[2 : len(mark)-2])
		value, known := c.namedValues[name]
		if !known {
			c.r.Fail(p, "unknown named value %s; define it under namedValues", yamldoc.Quote(name))
		}
		if secret := c.namedSecrets[name]; secret != "" {
			c.used = append(c.used, secret)
		}
		return value
	})
}

// value returns the value of a secret, and records the place of the reference.
func (c *secretCompiler) value(name string, p *yamldoc.Path) string {
	const maxPlaces = 16
	if name == "" {
		return ""
	}
	c.references++
	if !c.pattern(`^[a-zA-Z0-9][a-zA-Z0-9._-]{0,63}$`).MatchString(name) {
		c.r.Fail(p, "secret name %s must be 1 to 64 letters, digits, dots, dashes and underscores, and must start with a letter or digit", yamldoc.Quote(name))
		return ""
	}
	if at, known := slices.BinarySearch(c.out.Secrets, name); !known {
		c.out.Secrets = slices.Insert(c.out.Secrets, at, name)
	}
	places := c.out.SecretPlaces[name]
	if place := p.String(); len(places) < maxPlaces && !slices.Contains(places, place) {
		c.out.SecretPlaces[name] = append(places, place)
	}
	if c.options.Secret == nil {
		if len(c.out.Secrets) == 1 {
			c.r.Warn(p, "secrets can only be looked up on a running node; assuming that %s and all other secrets exist", yamldoc.Quote(name))
		}
		return placeholder
	}
	value, ok := c.options.Secret(name)
	if !ok {
		c.r.Fail(p, "secret %s does not exist; create it first with: meridian secret set %s", yamldoc.Quote(name), name)
		return placeholder
	}
	return value
}

// compileNamedValues compiles the namedValues of the document.
func (c *secretCompiler) compileNamedValues() {
	c.namedValues, c.namedSecrets = map[string]string{}, map[string]string{}
	legal := c.pattern(`^[a-zA-Z0-9._-]+$`)
	taken := map[string]int{}
	for i := range c.doc.NamedValues {
		d, p := &c.doc.NamedValues[i], yamldoc.Top("namedValues").Item(i)
		if d.Name == "" {
			continue
		}
		if !legal.MatchString(d.Name) {
			c.r.Fail(p.Key("name"), "%s must contain only letters, digits, dots, dashes and underscores", yamldoc.Quote(d.Name))
		}
		c.r.Unique(taken, lower(d.Name), i, p.Key("name"), "%s is already the name of namedValues[%d]; names must be unique", yamldoc.Quote(d.Name))
		if d.Secret != "" {
			if d.Value != nil {
				c.r.Fail(p, "value and secret cannot both be set")
			}
			c.namedSecrets[d.Name] = d.Secret
			c.namedValues[d.Name] = c.value(d.Secret, p.Key("secret"))
			continue
		}
		if d.Value == nil && !c.r.HasErrorWithin(p) {
			c.r.Fail(p, "either value or secret must be set")
		}
		c.namedValues[d.Name] = yamldoc.Or(d.Value, "")
	}
}

// valuesIn looks up the named values that a header or the send key of a probe refers to.
func (c *secretCompiler) valuesIn(text string) (values []healthprobe.NamedValue, unknown []string) {
	if !strings.Contains(text, "{{") {
		return nil, nil
	}
	c.references++
	references := c.pattern(namedValuePattern).FindAllString(text, -1)
	slices.Sort(references)
	for _, reference := range slices.Compact(references) {
		name := strings.TrimSpace(strings.Trim(reference, "{}"))
		value, known := c.namedValues[name]
		if !known {
			unknown = append(unknown, name)
			continue
		}
		secret := c.namedSecrets[name]
		v := healthprobe.NamedValue{Reference: reference, Secret: secret != "", Missing: c.isPlaceholder(secret, value)}
		if !v.Missing {
			v.Text = value
		}
		values = append(values, v)
	}
	return values, unknown
}

// probeValues returns the named values of one check.
func (c *secretCompiler) probeValues(send string, headers []healthprobe.Header) []healthprobe.NamedValue {
	out, _ := c.valuesIn(send)
	for _, h := range headers {
		values, _ := c.valuesIn(h.Value)
		for _, v := range values {
			if httpguts.ValidHeaderFieldValue(v.Text) && !slices.Contains(out, v) {
				out = append(out, v)
			}
		}
	}
	return out
}

// checkHeaderValues validates the named values in a probe's header. It reports only warnings,
// because earlier releases accept any text.
// An undefined name in a header is sent literally, whereas it is an error in the text of send.
func (c *secretCompiler) checkHeaderValues(text string, p *yamldoc.Path) {
	values, unknown := c.valuesIn(text)
	for _, name := range unknown {
		c.r.Warn(p, "unknown named value %s, so the reference is sent literally; define it under namedValues",
			yamldoc.Quote(name))
	}
	for _, v := range values {
		if !httpguts.ValidHeaderFieldValue(v.Text) {
			c.r.Warn(p, "the value of %s contains line breaks or control characters, so the reference is sent literally",
				yamldoc.Quote(v.Reference))
		}
	}
}

// credential returns a credential that is given either in plain text (under key) or as
// a secret. Error messages never include the value.
func (c *secretCompiler) credential(value, secret, key string, p *yamldoc.Path) string {
	if secret == "" {
		value = c.expand(value, p)
	} else {
		if value != "" {
			c.r.Fail(p, "%s and secret cannot both be set", key)
		}
		c.used = append(c.used, secret)
		value = c.value(secret, p.Key("secret"))
	}
	if !httpguts.ValidHeaderFieldValue(value) || strings.ContainsAny(value, "\r\n") {
		c.r.Fail(p, "the value must not contain line breaks or control characters")
		return ""
	}
	return value
}

// minTSIGKey is the minimum length of a TSIG key in bytes. Shorter keys could be
// guessed.
const minTSIGKey = 16

// updates converts the keys of DNS updates.
func (c *secretCompiler) updates() {
	taken := map[string]int{}
	for i := range c.doc.Updates {
		d, p := &c.doc.Updates[i], yamldoc.Top("updates").Item(i)
		key := dnsconfig.Key{Name: yamldoc.Parsed(c.r, d.Key, p.Key("key"), dnswire.ParseHostName)}
		c.r.Unique(taken, string(key.Name), i, p.Key("key"), "%s is already the key name of updates[%d]; key names must be unique", yamldoc.Quote(d.Key))
		value := c.value(d.Secret, p.Key("secret"))
		if c.options.Secret != nil && (c.options.Missing == nil || !c.options.Missing(d.Secret)) {
			if raw, err := base64.StdEncoding.DecodeString(value); err != nil || len(raw) < minTSIGKey {
				c.r.Fail(p.Key("secret"), "secret %s is not a valid TSIG key; it must hold at least %d bytes in base64, as generated by tsig-keygen", yamldoc.Quote(d.Secret), minTSIGKey)
			}
			key.Secret = value
		}
		names := d.Names
		if len(names) == 0 {
			names = []string{"_acme-challenge.*"}
		}
		key.Names = yamldoc.ParseEach(c.r, names, p.Key("names"), dnswire.ParsePattern)
		c.out.UpdateKeys = append(c.out.UpdateKeys, key)
	}
}
