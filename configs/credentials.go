package configs

import (
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"golang.org/x/net/http/httpguts"

	"meridian/configs/yamldoc"
	"meridian/gateway/backend"
)

// credentials converts the credentials that are sent with every request to a
// backend.
func (c *backendCompiler) credentials(d *CredentialsDocument, p *yamldoc.Path) backend.Credentials {
	var out backend.Credentials
	if d == nil {
		return out
	}
	if len(d.Header) > 0 || d.Authorization != nil {
		out.Header = http.Header{}
	}
	for _, name := range slices.Sorted(maps.Keys(d.Header)) {
		at := p.Key("header").Key(name)
		c.headerName(name, at)
		if lower(name) == "host" {
			c.r.Fail(at, "the %s header cannot be set here because it is taken from the url", yamldoc.Quote(name))
		}
		key := http.CanonicalHeaderKey(name)
		if out.Header[key] != nil {
			c.r.Fail(at, "header %s is listed twice (header names are case-insensitive)", yamldoc.Quote(name))
		}
		out.Header[key] = c.credentialValues(d.Header[name], at)
	}
	if len(d.Query) > 0 {
		out.Query = url.Values{}
	}
	for _, name := range slices.Sorted(maps.Keys(d.Query)) {
		out.Query[name] = c.credentialValues(d.Query[name], p.Key("query").Key(name))
	}
	c.authorization(d.Authorization, &out, p.Key("authorization"))
	return out
}

func (c *backendCompiler) credentialValues(docs []CredentialDocument, p *yamldoc.Path) []string {
	if len(docs) == 0 && !c.r.HasErrorWithin(p) {
		c.r.Fail(p, "must have at least one value")
	}
	var out []string
	for i := range docs {
		at := p.Item(i)
		if docs[i] == (CredentialDocument{}) && !c.r.HasErrorWithin(at) {
			c.r.Fail(at, "either value or secret must be set")
		}
		out = append(out, c.secrets.credential(docs[i].Value, docs[i].Secret, "value", at))
	}
	return out
}

// authorization adds an Authorization header.
func (c *backendCompiler) authorization(d *AuthorizationDocument, out *backend.Credentials, p *yamldoc.Path) {
	if d == nil || d.Scheme == "" {
		return
	}
	if !httpguts.ValidHeaderFieldName(d.Scheme) {
		c.r.Fail(p.Key("scheme"), "%s must be an authentication scheme such as Bearer or Basic", yamldoc.Quote(d.Scheme))
	}
	if out.Header["Authorization"] != nil {
		c.r.Fail(p, "cannot be combined with an Authorization entry under header; remove one of them")
		return
	}
	out.Header["Authorization"] = []string{strings.TrimSpace(d.Scheme + " " + c.secrets.credential(d.Parameter, d.Secret, "parameter", p))}
}
