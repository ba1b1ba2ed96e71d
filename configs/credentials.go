package configs

import (
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"golang.org/x/net/http/httpguts"

	"meridian/gateway/backend"
)

// credentials converts the credentials that are sent with every request to a
// backend.
func (c *compiler) credentials(d *CredentialsDocument, p *path) backend.Credentials {
	var out backend.Credentials
	if d == nil {
		return out
	}
	if len(d.Header) > 0 || d.Authorization != nil {
		out.Header = http.Header{}
	}
	for _, name := range slices.Sorted(maps.Keys(d.Header)) {
		at := p.key("header").key(name)
		c.headerName(name, at)
		if lower(name) == "host" {
			c.r.fail(at, "the %s header cannot be set here because it is taken from the url", quote(name))
		}
		key := http.CanonicalHeaderKey(name)
		if out.Header[key] != nil {
			c.r.fail(at, "header %s is listed twice (header names are case-insensitive)", quote(name))
		}
		out.Header[key] = c.credentialValues(d.Header[name], at)
	}
	if len(d.Query) > 0 {
		out.Query = url.Values{}
	}
	for _, name := range slices.Sorted(maps.Keys(d.Query)) {
		out.Query[name] = c.credentialValues(d.Query[name], p.key("query").key(name))
	}
	c.authorization(d.Authorization, &out, p.key("authorization"))
	return out
}

func (c *compiler) credentialValues(docs []CredentialDocument, p *path) []string {
	if len(docs) == 0 && !c.r.hasErrorWithin(p) {
		c.r.fail(p, "must have at least one value")
	}
	var out []string
	for i := range docs {
		at := p.item(i)
		if docs[i] == (CredentialDocument{}) && !c.r.hasErrorWithin(at) {
			c.r.fail(at, "either value or secret must be set")
		}
		out = append(out, c.credential(docs[i].Value, docs[i].Secret, "value", at))
	}
	return out
}

// authorization adds an Authorization header.
func (c *compiler) authorization(d *AuthorizationDocument, out *backend.Credentials, p *path) {
	if d == nil || d.Scheme == "" {
		return
	}
	if !httpguts.ValidHeaderFieldName(d.Scheme) {
		c.r.fail(p.key("scheme"), "%s must be an authentication scheme such as Bearer or Basic", quote(d.Scheme))
	}
	if out.Header["Authorization"] != nil {
		c.r.fail(p, "cannot be combined with an Authorization entry under header; remove one of them")
		return
	}
	out.Header["Authorization"] = []string{strings.TrimSpace(d.Scheme + " " + c.credential(d.Parameter, d.Secret, "parameter", p))}
}

// credential returns a credential that is given either in plain text (under key) or as
// a secret. Error messages never include the value.
func (c *compiler) credential(value, secret, key string, p *path) string {
	if secret == "" {
		value = c.expandNamedValues(value, p)
	} else {
		if value != "" {
			c.r.fail(p, "%s and secret cannot both be set", key)
		}
		c.usedSecrets = append(c.usedSecrets, secret)
		value = c.secret(secret, p.key("secret"))
	}
	if !httpguts.ValidHeaderFieldValue(value) || strings.ContainsAny(value, "\r\n") {
		c.r.fail(p, "the value must not contain line breaks or control characters")
		return ""
	}
	return value
}
