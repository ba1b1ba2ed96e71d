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

	"meridian/gateway/policy"
	"meridian/internal/text/duration"
)

// switches compiles the keys cors, jwt, rateLimit and cache of an API, in the order in which
// they run. CORS is first so that browsers can read the rejections of the others.
func (c *compiler) switches(d *APIDocument, p *path) (out []policy.Switch) {
	add := func(key string, s policy.Switch) {
		at := c.r.place(p.key(key))
		out = append(out, s.At(filepath.Base(c.r.sourceOf(at).name), at.line, at.column))
	}
	compile := func(key string, l policy.Literal) {
		s, problems := policy.NewSwitch(l)
		for _, problem := range problems {
			if !problem.Warning && !c.r.hasErrorWithin(p.key(key)) {
				c.r.fail(p.key(key), "%s", problem.Message)
			}
		}
		add(key, s)
	}
	// A limit by address also counts requests with invalid tokens. Other limits must not, or
	// anyone could use up the requests of legitimate callers.
	limitsFirst := d.RateLimit != nil && d.RateLimit.By == policy.ByAddress
	if d.CORS != nil {
		compile("cors", c.corsElement(d.CORS, p.key("cors")))
	}
	if limitsFirst {
		add("rateLimit", c.rateSwitch(d, p.key("rateLimit")))
	}
	if d.JWT != nil {
		compile("jwt", c.jwtElement(d.JWT, p.key("jwt")))
	}
	if d.RateLimit != nil && !limitsFirst {
		add("rateLimit", c.rateSwitch(d, p.key("rateLimit")))
	}
	if d.Cache != nil {
		compile("cache", c.cacheElement(d.Cache, p.key("cache")))
	}
	return out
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
func (c *compiler) secondsAttribute(d *Duration, most time.Duration, p *path) string {
	if d == nil {
		return ""
	}
	c.checkWholeSeconds(time.Duration(*d), 0, most, p)
	return strconv.Itoa(int(time.Duration(*d) / time.Second))
}

func (c *compiler) checkWholeSeconds(d, least, most time.Duration, p *path) {
	c.r.checkDuration(d, least, most, p)
	if d%time.Second != 0 {
		c.r.fail(p, "%v must be a whole number of seconds", d)
	}
}

func (c *compiler) jwtElement(d *JWTDocument, p *path) policy.Literal {
	audiences := d.Audiences
	if d.Audience != "" {
		audiences = []string{d.Audience}
	}
	if (d.Audience == "") == (len(d.Audiences) == 0) && !c.r.hasErrorWithin(p) {
		c.r.fail(p, "exactly one of audience and audiences must be set, so that tokens for other applications are rejected")
	}
	if d.Header != "" && !httpguts.ValidHeaderFieldName(d.Header) {
		c.r.fail(p.key("header"), "%s must be a header name such as X-Token", quote(d.Header))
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
			"clock-skew": c.secondsAttribute(d.ClockSkew, time.Hour, p.key("clockSkew")),
		},
		Children: []policy.Literal{
			{Name: "openid-config", Attributes: map[string]string{"url": c.providerURL(d, p)}},
			listElement("issuers", "issuer", []string{d.Issuer}), listElement("audiences", "audience", audiences), claims,
		},
	}
}

// providerURL checks and returns the URL from which the signing keys are fetched.
func (c *compiler) providerURL(d *JWTDocument, p *path) string {
	given, out, at := d.JWKSURL, d.JWKSURL, p.key("jwksUrl")
	if given == "" {
		given, out, at = d.Issuer, policy.DiscoveryURL(d.Issuer), p.key("issuer")
		if strings.ContainsAny(given, "?#") || strings.Contains(given, "/.well-known/") {
			c.r.fail(at, "%s must be the issuer itself, such as https://login.example.com, without a query or /.well-known/", quoteURL(given))
		}
	}
	host, warning, err := policy.CheckProviderURL(given)
	if err != nil {
		c.r.fail(at, "%s %v", quoteURL(given), err)
	} else if warning != "" {
		c.r.warn(at, "%s %s", quoteURL(given), warning)
	}
	if err == nil && d.JWKSURL == "" && isInternalHost(host) {
		c.r.warn(at, "%s is an internal address, and tokens are rejected if their iss claim has the provider's public one; "+
			"set issuer to that claim, and jwksUrl to the URL of the keys", quoteURL(given))
	}
	where := c.r.place(at)
	c.out.Dependencies = append(c.out.Dependencies, policy.Dependency{
		Kind: policy.NeedsHost, Name: host,
		At: c.r.problemAt(where, at.String(), ""),
	})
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

func (c *compiler) rateSwitch(api *APIDocument, p *path) policy.Switch {
	d := api.RateLimit
	period := time.Duration(orDefault(d.Period, Duration(time.Minute)))
	c.checkWholeSeconds(period, time.Second, 5*time.Minute, p.key("period"))
	if d.By == policy.BySubject && api.JWT == nil {
		c.r.fail(p.key("by"), "subject can only be used if the API also has the key jwt")
	}
	c.out.LimitsRate = true
	return policy.NewRateSwitch(api.Name, d.Calls, period, cmp.Or(d.By, policy.BySubscription))
}

func (c *compiler) corsElement(d *CORSDocument, p *path) policy.Literal {
	for i, origin := range d.Origins {
		if _, err := policy.ParseOrigin(origin); err != nil || origin != "*" && strings.Contains(origin, "*") {
			c.r.fail(p.key("origins").item(i), "%s must be *, or a scheme and an exact host such as https://app.example.com", quote(origin))
		}
	}
	if len(d.Origins) == 0 {
		c.r.fail(p.key("origins"), "must list at least one origin")
	}
	if d.Credentials && slices.Contains(d.Origins, "*") {
		c.r.fail(p.key("credentials"), "cannot be combined with the origin *, because browsers reject that; list the origins")
	}
	names := func(key, noun string, list []string, fallback ...string) []string {
		for i, name := range list {
			if !httpguts.ValidHeaderFieldName(name) {
				c.r.fail(p.key(key).item(i), "%s must be the name of one %s, or *", quote(name), noun)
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
	methods.Attributes = map[string]string{"preflight-result-max-age": cmp.Or(c.secondsAttribute(d.MaxAge, 24*time.Hour, p.key("maxAge")), "600")}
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

func (c *compiler) cacheElement(d *APICacheDocument, p *path) policy.Literal {
	return policy.Literal{Name: "http-cache", Attributes: map[string]string{
		"default-ttl":    c.secondsAttribute(d.DefaultTTL, time.Duration(orDefault(d.MaxTTL, Duration(duration.Max))), p.key("defaultTtl")),
		"max-ttl":        c.secondsAttribute(d.MaxTTL, duration.Max, p.key("maxTtl")),
		"stale-if-error": c.secondsAttribute(d.StaleIfError, duration.Max, p.key("staleIfError")),
		"caching-type":   d.Type,
	}}
}
