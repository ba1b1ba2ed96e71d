package configs

import (
	"slices"
	"strings"
)

// placeholder is the value of every secret whose value is not available.
const placeholder = "placeholder"

// namedValuePattern matches a reference to a named value.
const namedValuePattern = `\{\{([^{}]{1,256})\}\}`

// expandNamedValues replaces each {{name}} in text with the named value.
func (c *compiler) expandNamedValues(text string, p *path) string {
	if !strings.Contains(text, "{{") {
		return text
	}
	c.references++
	return c.pattern(namedValuePattern).ReplaceAllStringFunc(text, func(mark string) string {
		name := strings.TrimSpace(mark[2 : len(mark)-2])
		value, known := c.namedValues[name]
		if !known {
			c.r.fail(p, "unknown named value %s; define it under namedValues", quote(name))
		}
		if secret := c.namedSecrets[name]; secret != "" {
			c.usedSecrets = append(c.usedSecrets, secret)
		}
		return value
	})
}

// secret returns the value of a secret, and records the place of the reference.
func (c *compiler) secret(name string, p *path) string {
	const maxPlaces = 16
	if name == "" {
		return ""
	}
	c.references++
	if !c.pattern(`^[a-zA-Z0-9][a-zA-Z0-9._-]{0,63}$`).MatchString(name) {
		c.r.fail(p, "secret name %s must be 1 to 64 letters, digits, dots, dashes and underscores, and must start with a letter or digit", quote(name))
		return ""
	}
	if at, known := slices.BinarySearch(c.out.Secrets, name); !known {
		c.out.Secrets = slices.Insert(c.out.Secrets, at, name)
	}
	if c.out.SecretPlaces == nil {
		c.out.SecretPlaces = map[string][]string{}
	}
	places := c.out.SecretPlaces[name]
	if place := p.String(); len(places) < maxPlaces && !slices.Contains(places, place) {
		c.out.SecretPlaces[name] = append(places, place)
	}
	if c.options.Secret == nil {
		if len(c.out.Secrets) == 1 {
			c.r.warn(p, "secrets can only be looked up on a running node; assuming that %s and all other secrets exist", quote(name))
		}
		return placeholder
	}
	value, ok := c.options.Secret(name)
	if !ok {
		c.r.fail(p, "secret %s does not exist; create it first with: meridian secret set %s", quote(name), name)
		return placeholder
	}
	return value
}

// compileNamedValues compiles the namedValues of the document.
func (c *compiler) compileNamedValues() {
	legal := c.pattern(`^[a-zA-Z0-9._-]+$`)
	taken := map[string]int{}
	for i := range c.doc.NamedValues {
		d, p := &c.doc.NamedValues[i], top("namedValues").item(i)
		if d.Name == "" {
			continue
		}
		if !legal.MatchString(d.Name) {
			c.r.fail(p.key("name"), "%s must contain only letters, digits, dots, dashes and underscores", quote(d.Name))
		}
		c.r.unique(taken, lower(d.Name), i, p.key("name"), "%s is already the name of namedValues[%d]; names must be unique", quote(d.Name))
		if d.Secret != "" {
			if d.Value != nil {
				c.r.fail(p, "value and secret cannot both be set")
			}
			c.namedSecrets[d.Name] = d.Secret
			c.namedValues[d.Name] = c.secret(d.Secret, p.key("secret"))
			continue
		}
		if d.Value == nil && !c.r.hasErrorWithin(p) {
			c.r.fail(p, "either value or secret must be set")
		}
		c.namedValues[d.Name] = orDefault(d.Value, "")
	}
}
