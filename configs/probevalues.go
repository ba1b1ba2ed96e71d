package configs

import (
	"slices"
	"strings"

	"golang.org/x/net/http/httpguts"

	"meridian/healthprobe"
)

// valuesIn looks up the named values that a header or the send key of a probe refers to.
func (c *compiler) valuesIn(text string) (values []healthprobe.NamedValue, unknown []string) {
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
func (c *compiler) probeValues(send string, headers []healthprobe.Header) []healthprobe.NamedValue {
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
func (c *compiler) checkHeaderValues(text string, p *path) {
	values, unknown := c.valuesIn(text)
	for _, name := range unknown {
		c.r.warn(p, "unknown named value %s, so the reference is sent literally; define it under namedValues", quote(name))
	}
	for _, v := range values {
		if !httpguts.ValidHeaderFieldValue(v.Text) {
			c.r.warn(p, "the value of %s contains line breaks or control characters, so the reference is sent literally",
				quote(v.Reference))
		}
	}
}
