package configs

import (
	"cmp"
	"maps"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"

	"golang.org/x/net/http/httpguts"

	"meridian/configs/netparse"
	"meridian/configs/yamldoc"
	"meridian/gateway/clientrules"
	"meridian/gateway/pipeline"
	"meridian/gateway/policy"
	"meridian/routing"
)

const defaultAuthTimeout = 10 * time.Second

// apiRules is a compiled APIRulesDocument, which may include apiDefaults.
type apiRules struct {
	filters, auth []policy.Switch
	copied        []string    // the headers that auth sets
	request       http.Header // see headerRules
	client        clientrules.Rules
	timeout       time.Duration
}

// clientRules returns nil if there are none, so that such an API costs nothing.
func (r *apiRules) clientRules() *clientrules.Rules {
	if len(r.client.Headers) == 0 && r.client.MaxBody == 0 && !r.client.Compress {
		return nil
	}
	return new(r.client)
}

// addRules returns inherited together with the keys of d.
func (c *apiCompiler) addRules(inherited apiRules, d *APIRulesDocument, scope policy.Scope, p *yamldoc.Path) apiRules {
	out := inherited
	out.filters = slices.Concat(out.filters,
		c.addressFilter(d.Deny, "forbid", p.Key("deny")), c.addressFilter(d.Allow, "allow", p.Key("allow")))
	if d.Allow != nil && len(d.Allow) == 0 {
		c.r.Fail(p.Key("allow"), "must list at least one address or network; to allow all clients, remove the key")
	}
	if d.ForwardAuth != nil {
		out.auth = slices.Concat(out.auth, c.forwardAuth(d.ForwardAuth, scope, p.Key("forwardAuth")))
		for _, name := range d.ForwardAuth.CopyHeaders {
			out.copied = append(slices.Clip(out.copied), http.CanonicalHeaderKey(name))
		}
	}
	out.request = c.headerRules(out.request, &d.RequestHeaders, p.Key("requestHeaders"))
	if host := out.request.Get("Host"); !httpguts.ValidHostHeader(host) {
		c.r.Fail(p.Key("requestHeaders"), "%s must be a host name", yamldoc.Quote(host))
	}
	out.client.Headers = c.headerRules(out.client.Headers, &d.ResponseHeaders, p.Key("responseHeaders"))
	if d.MaxBodySize != "" {
		out.client.MaxBody = d.MaxBodySize.Bytes()
	}
	if d.Timeout != nil {
		out.timeout = time.Duration(*d.Timeout)
		c.r.CheckDuration(out.timeout, time.Millisecond, time.Hour, p.Key("timeout"))
	}
	out.client.Compress = yamldoc.Or(d.Compress, out.client.Compress)
	return out
}

// rulesOf returns the rules of an API, including those of apiDefaults.
func (c *apiCompiler) rulesOf(d *APIDocument, p *yamldoc.Path) apiRules {
	inherited := c.defaults
	if d.SkipEnclosing { // its backend may still trust the copied headers
		inherited.request = c.headerRules(inherited.request, &HeaderRulesDocument{Remove: inherited.copied}, p)
		inherited.filters, inherited.auth, inherited.copied = nil, nil, nil
	}
	out := c.addRules(inherited, &d.APIRulesDocument, policy.ScopeAPI, p)
	out.request = maps.Clone(out.request)
	maps.DeleteFunc(out.request, func(name string, values []string) bool { // forwardAuth has removed the client's
		return values == nil && slices.Contains(out.copied, name)
	})
	return out
}

func (c *apiCompiler) addressFilter(networks []string, action string, p *yamldoc.Path) []policy.Switch {
	e := policy.Literal{Name: "ip-filter", Attributes: map[string]string{"action": action}}
	for i, text := range networks {
		if n, err := netparse.Network(text); c.r.Check(p.Item(i), err) {
			limits := map[string]string{"from": n.Addr().String(), "to": routing.LastAddr(n).String()}
			e.Children = append(e.Children, policy.Literal{Name: "address-range", Attributes: limits})
		}
	}
	if e.Children == nil {
		return nil
	}
	return []policy.Switch{c.elementSwitch(e, p)}
}

func (c *apiCompiler) forwardAuth(d *ForwardAuthDocument, scope policy.Scope, p *yamldoc.Path) []policy.Switch {
	o := policy.ForwardAuth{Timeout: time.Duration(yamldoc.Or(d.Timeout, yamldoc.Duration(defaultAuthTimeout)))}
	c.r.CheckDuration(o.Timeout, time.Millisecond, time.Minute, p.Key("timeout"))
	c.r.Distinct(d.CopyHeaders, p.Key("copyHeaders"))
	for i, name := range d.CopyHeaders {
		o.CopyHeaders = append(o.CopyHeaders, c.editableHeader(name, p.Key("copyHeaders").Item(i)))
	}
	base, query, _ := strings.Cut(d.URL, "?")
	u, err := netparse.BackendURL(base)
	if _, badQuery := url.ParseQuery(query); err != nil || badQuery != nil || strings.ContainsAny(query, "# ") {
		c.r.Fail(p.Key("url"), "%s must be a URL such as http://auth.internal/verify, without credentials or a fragment",
			netparse.QuoteURL(d.URL))
		return nil
	}
	u.RawQuery, o.URL = query, u
	needs := policy.Dependency{Kind: policy.NeedsHost, Name: u.Hostname(), At: c.r.Problem(p.Key("url"), "")}
	c.out.Dependencies = append(c.out.Dependencies, needs)
	return []policy.Switch{c.placed(policy.NewForwardAuthSwitch(o, scope, c.out.Policies), p)}
}

// headerRules returns inherited with the new value of each header, which is nil for one that is removed.
func (c *apiCompiler) headerRules(inherited http.Header, d *HeaderRulesDocument, p *yamldoc.Path) http.Header {
	if len(d.Set)+len(d.Remove) == 0 {
		return inherited
	}
	out, own := http.Header{}, map[string]bool{}
	maps.Copy(out, inherited)
	add := func(name string, values []string, at *yamldoc.Path) {
		if name = c.editableHeader(name, at); own[name] {
			c.r.Fail(at, "%s is listed twice", yamldoc.Quote(name))
		}
		out[name], own[name] = values, true
	}
	for _, name := range slices.Sorted(maps.Keys(d.Set)) {
		value, at := strings.TrimSpace(d.Set[name]), p.Key("set").Key(name)
		if !httpguts.ValidHeaderFieldValue(value) {
			c.r.Fail(at, "%s must be one line of printable characters", yamldoc.Quote(value))
		}
		c.refuseVariables(value, at)
		add(name, []string{value}, at)
	}
	for i, name := range d.Remove {
		add(name, nil, p.Key("remove").Item(i))
	}
	return out
}

// refuseVariables rejects a value that was copied from nginx, because it would be sent as it is.
func (c *apiCompiler) refuseVariables(text string, p *yamldoc.Path) {
	if !strings.Contains(text, "$") {
		return
	}
	if name := regexp.MustCompile(`\$([a-z]+_[a-z_]+|host|scheme|uri|args|\d)\b`).FindString(text); name != "" {
		c.r.Fail(p, "%s looks like a variable of nginx, but this value is plain text; to compute a value, use a policy file", name)
	}
}

// editableHeader checks the name of a header, and returns it in canonical form.
func (c *apiCompiler) editableHeader(name string, p *yamldoc.Path) string {
	framing := []string{"Connection", "Content-Encoding", "Content-Length", "Keep-Alive", "Te", "Trailer", "Transfer-Encoding", "Upgrade"}
	switch out := http.CanonicalHeaderKey(name); {
	case !httpguts.ValidHeaderFieldName(name):
		c.r.Fail(p, "%s must be a header name such as X-Env", yamldoc.Quote(name))
	case slices.Contains(framing, out) || strings.HasPrefix(out, "Meridian-"):
		c.r.Fail(p, "%s cannot be changed, because the gateway needs it to transfer the message", yamldoc.Quote(name))
	default:
		return out
	}
	return name
}

// redirectSwitch also sets api.Redirect.
func (c *apiCompiler) redirectSwitch(d *APIDocument, api *pipeline.API, p *yamldoc.Path) policy.Switch {
	at, status := p.Key("redirect"), cmp.Or(d.Redirect.Status, http.StatusPermanentRedirect)
	if d.Backend+d.ServiceURL != "" {
		c.r.Fail(at, "cannot be combined with backend or serviceUrl, because all requests are redirected")
	}
	if !slices.Contains([]int{301, 302, 303, 307, 308}, status) {
		c.r.Fail(at.Key("status"), "%d must be 301, 302, 303, 307 or 308", status)
	}
	c.refuseVariables(d.Redirect.To, at.Key("to"))
	u, err := netparse.BackendURL(d.Redirect.To)
	if !c.r.Check(at.Key("to"), err) {
		u = &url.URL{}
	}
	api.Redirect = u
	return c.placed(policy.NewRedirectSwitch(u.String(), status), at)
}
