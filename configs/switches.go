package configs

import (
	"cmp"
	"net/netip"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/net/http/httpguts"

	"meridian/configs/netparse"
	"meridian/configs/yamldoc"
	"meridian/gateway/pipeline"
	"meridian/gateway/policy"
	"meridian/internal/text/duration"
)

// switches compiles the keys of an API that are policies, in the order in which they run. CORS is first so that
// browsers can read the rejections of the others.
func (c *apiCompiler) switches(d *APIDocument, api *pipeline.API, rules *apiRules, p *yamldoc.Path) (out []policy.Switch) {
	if d.CORS != nil {
		out = append(out, c.elementSwitch(c.corsElement(d.CORS, p.Key("cors")), p.Key("cors")))
	}
	out = append(out, rules.filters...)
	var credentials, limit []policy.Switch
	if d.JWT != nil {
		credentials = append(credentials, c.elementSwitch(c.jwtElement(d.JWT, p.Key("jwt")), p.Key("jwt")))
	}
	credentials = append(credentials, rules.auth...)
	if d.RateLimit != nil {
		limit = append(limit, c.placed(c.rateSwitch(d, p.Key("rateLimit")), p.Key("rateLimit")))
	}
	// A limit by address also counts requests with invalid credentials. Other limits must not, or
	// anyone could use up the requests of legitimate callers.
	if d.RateLimit != nil && d.RateLimit.By == policy.ByAddress {
		out = slices.Concat(out, limit, credentials)
	} else {
		out = slices.Concat(out, credentials, limit)
	}
	if d.Redirect != nil {
		return append(out, c.redirectSwitch(d, api, p))
	}
	if len(rules.request) > 0 {
		out = append(out, c.placed(policy.NewHeaderSwitch(rules.request), p.Key("requestHeaders")))
	}
	if d.Cache != nil {
		out = append(out, c.elementSwitch(c.cacheElement(d.Cache, p.Key("cache")), p.Key("cache")))
	}
	return out
}

// placed gives a switch the name and the position of its key.
func (c *apiCompiler) placed(s policy.Switch, p *yamldoc.Path) policy.Switch {
	at, key := c.r.Place(p), p.String()
	if _, own, ofAPI := strings.Cut(key, "]."); ofAPI {
		key = own
	}
	return s.At(key, filepath.Base(c.r.SourceOf(at).Name), at.Line, at.Column)
}

// elementSwitch compiles the element that a key stands for.
func (c *apiCompiler) elementSwitch(l policy.Literal, p *yamldoc.Path) policy.Switch {
	s, problems := policy.NewSwitch(l)
	for _, problem := range problems {
		if !problem.Warning && !c.r.HasErrorWithin(p) {
			c.r.Fail(p, "%s", problem.Message)
		}
	}
	return c.placed(s, p)
}

// listElement returns an element with one child for each value.
func listElement(name, item string, values []string) policy.Literal {
	out := policy.Literal{Name: name}
	for _, v := range values {
		out.Children = append(out.Children, policy.Literal{Name: item, Text: v})
	}
	return out
}

// secondsAttribute checks a duration and returns it in seconds, or "" if it is not set.
func (c *apiCompiler) secondsAttribute(d *yamldoc.Duration, most time.Duration, p *yamldoc.Path) string {
	if d == nil {
		return ""
	}
	c.checkWholeSeconds(time.Duration(*d), 0, most, p)
	return strconv.Itoa(int(time.Duration(*d) / time.Second))
}

func (c *apiCompiler) checkWholeSeconds(d, least, most time.Duration, p *yamldoc.Path) {
	c.r.CheckDuration(d, least, most, p)
	if d%time.Second != 0 {
		c.r.Fail(p, "%v must be a whole number of seconds", d)
	}
}

func (c *apiCompiler) jwtElement(d *JWTDocument, p *yamldoc.Path) policy.Literal {
	audiences := d.Audiences
	if d.Audience != "" {
		audiences = []string{d.Audience}
	}
	if (d.Audience == "") == (len(d.Audiences) == 0) && !c.r.HasErrorWithin(p) {
		c.r.Fail(p, "exactly one of audience and audiences must be set, so that tokens for other applications are rejected")
	}
	if d.Header != "" && !httpguts.ValidHeaderFieldName(d.Header) {
		c.r.Fail(p.Key("header"), "%s must be a header name such as X-Token", yamldoc.Quote(d.Header))
	}
	claims := policy.Literal{Name: "required-claims"}
	for _, claim := range d.Claims {
		e := listElement("claim", "value", claim.Values)
		e.Attributes = map[string]string{"name": claim.Name, "match": claim.Match}
		if claim.Name == "scope" || claim.Name == "scp" {
			e.Attributes["separator"] = " "
		}
		claims.Children = append(claims.Children, e)
	}
	return policy.Literal{
		Name: "validate-jwt",
		Attributes: map[string]string{
			"header-name": cmp.Or(d.Header, "Authorization"), "require-scheme": "Bearer",
			"clock-skew": c.secondsAttribute(d.ClockSkew, time.Hour, p.Key("clockSkew")),
		},
		Children: []policy.Literal{
			{Name: "openid-config", Attributes: map[string]string{"url": c.providerURL(d, p)}},
			listElement("issuers", "issuer", []string{d.Issuer}), listElement("audiences", "audience", audiences), claims,
		},
	}
}

// providerURL checks and returns the URL from which the signing keys are fetched.
func (c *apiCompiler) providerURL(d *JWTDocument, p *yamldoc.Path) string {
	given, out, at := d.JWKSURL, d.JWKSURL, p.Key("jwksUrl")
	if given == "" {
		given, out, at = d.Issuer, policy.DiscoveryURL(d.Issuer), p.Key("issuer")
		if strings.ContainsAny(given, "?#") || strings.Contains(given, "/.well-known/") {
			c.r.Fail(at, "%s must be the issuer itself, such as https://login.example.com, without a query or /.well-known/", netparse.QuoteURL(given))
		}
	}
	host, warning, err := policy.CheckProviderURL(given)
	if err != nil {
		c.r.Fail(at, "%s %v", netparse.QuoteURL(given), err)
	} else if warning != "" {
		c.r.Warn(at, "%s %s", netparse.QuoteURL(given), warning)
	}
	if err == nil && d.JWKSURL == "" && isInternalHost(host) {
		c.r.Warn(at, "%s is an internal address, and tokens are rejected if their iss claim has the provider's public one; "+
			"set issuer to that claim, and jwksUrl to the URL of the keys", netparse.QuoteURL(given))
	}
	needs := policy.Dependency{Kind: policy.NeedsHost, Name: host, At: c.r.Problem(at, "")}
	c.out.Dependencies = append(c.out.Dependencies, needs)
	return out
}

// isInternalHost reports whether a host can be reached only from a private network, as far as its
// name shows.
func isInternalHost(host string) bool {
	if a, err := netip.ParseAddr(host); err == nil {
		return a.IsPrivate() || !a.IsGlobalUnicast()
	}
	labels := strings.Split(strings.ToLower(strings.TrimSuffix(host, ".")), ".")
	internalDomains := []string{"internal", "local", "localhost", "svc", "consul", "lan"}
	return len(labels) == 1 || slices.Contains(internalDomains, labels[len(labels)-1])
}

func (c *apiCompiler) rateSwitch(api *APIDocument, p *yamldoc.Path) policy.Switch {
	d := api.RateLimit
	period := time.Duration(yamldoc.Or(d.Period, yamldoc.Duration(time.Minute)))
	c.checkWholeSeconds(period, time.Second, 5*time.Minute, p.Key("period"))
	if d.By == policy.BySubject && api.JWT == nil {
		c.r.Fail(p.Key("by"), "subject can only be used if the API also has the key jwt")
	}
	c.out.LimitsRate = true
	return policy.NewRateSwitch(api.Name, d.Calls, period, cmp.Or(d.By, policy.BySubscription))
}

func (c *apiCompiler) corsElement(d *CORSDocument, p *yamldoc.Path) policy.Literal {
	for i, origin := range d.Origins {
		if _, err := policy.ParseOrigin(origin); err != nil || origin != "*" && strings.Contains(origin, "*") {
			c.r.Fail(p.Key("origins").Item(i), "%s must be *, or a scheme and an exact host such as https://app.example.com", yamldoc.Quote(origin))
		}
	}
	if len(d.Origins) == 0 {
		c.r.Fail(p.Key("origins"), "must list at least one origin")
	}
	if d.Credentials && slices.Contains(d.Origins, "*") {
		c.r.Fail(p.Key("credentials"), "cannot be combined with the origin *, because browsers reject that; list the origins")
	}
	names := func(key, noun string, list []string, fallback ...string) []string {
		for i, name := range list {
			if !httpguts.ValidHeaderFieldName(name) {
				c.r.Fail(p.Key(key).Item(i), "%s must be the name of one %s, or *", yamldoc.Quote(name), noun)
			}
		}
		if len(list) == 0 {
			return fallback
		}
		return list
	}
	methods := listElement("allowed-methods", "method", names("methods", "method", d.Methods, "*"))
	for i := range methods.Children {
		methods.Children[i].Text = strings.ToUpper(methods.Children[i].Text)
	}
	methods.Attributes = map[string]string{"preflight-result-max-age": cmp.Or(c.secondsAttribute(d.MaxAge, 24*time.Hour, p.Key("maxAge")), "600")}
	return policy.Literal{
		Name:       "cors",
		Attributes: map[string]string{"allow-credentials": strconv.FormatBool(d.Credentials), "terminate-unmatched-request": "false"},
		Children: []policy.Literal{
			listElement("allowed-origins", "origin", d.Origins), methods,
			listElement("allowed-headers", "header", names("headers", "header", d.Headers, "*")),
			listElement("expose-headers", "header", names("exposeHeaders", "header", d.ExposeHeaders)),
		},
	}
}

func (c *apiCompiler) cacheElement(d *APICacheDocument, p *yamldoc.Path) policy.Literal {
	return policy.Literal{Name: "http-cache", Attributes: map[string]string{
		"default-ttl":    c.secondsAttribute(d.DefaultTTL, time.Duration(yamldoc.Or(d.MaxTTL, yamldoc.Duration(duration.Max))), p.Key("defaultTtl")),
		"max-ttl":        c.secondsAttribute(d.MaxTTL, duration.Max, p.Key("maxTtl")),
		"stale-if-error": c.secondsAttribute(d.StaleIfError, duration.Max, p.Key("staleIfError")),
		"caching-type":   d.Type,
	}}
}
