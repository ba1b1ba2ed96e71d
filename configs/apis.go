package configs

import (
	"cmp"
	"net/url"
	"slices"
	"strings"

	"golang.org/x/net/http/httpguts"

	"meridian/configs/netparse"
	"meridian/configs/yamldoc"
	"meridian/gateway/mtls"
	"meridian/gateway/pipeline"
	"meridian/gateway/policy"
)

// statusPath is the health check path of every gateway. APIs cannot use it.
const statusPath = "/status-0123456789abcdef"

// apiCompiler compiles APIs and products with their policies.
type apiCompiler struct {
	*compiler
	secrets  *secretCompiler
	backends *backendCompiler

	policies   *policyReader
	global     *policy.Tree
	defaults   apiRules
	places     map[string]int                 // index of the API that uses each host and path
	productsOf map[string][]*pipeline.Product // by API name in lower case
}

// compile converts the APIs of the document and their policies.
func (c *apiCompiler) compile() {
	c.policies, c.places = c.newPolicyReader(), map[string]int{}
	c.policies.options.Subscriptions = c.checksKeys()
	c.products()
	c.global = c.policies.tree(c.doc.Policies, policy.ScopeGlobal)
	if c.global != nil {
		c.out.Policies = c.policies.link(c.global, nil, nil)
	}
	c.defaults = c.addRules(apiRules{}, &c.doc.APIDefaults, policy.ScopeGlobal, yamldoc.Top("apiDefaults"))
	c.out.ClientRules, c.out.OnlyAPIs = c.defaults.clientRules(), len(c.defaults.filters)+len(c.defaults.auth) > 0
	names, operations, hosts := map[string]int{}, 0, 0
	c.out.APIs = slices.Grow(c.out.APIs, len(c.doc.APIs))
	for i := range c.doc.APIs {
		d, p := &c.doc.APIs[i], yamldoc.Top("apis").Item(i)
		operations += len(d.Operations)
		hosts += len(d.Hosts)
		c.r.Unique(names, lower(d.Name), i, p.Key("name"), "%s is already the name of apis[%d]; names must be unique", yamldoc.Quote(d.Name))
		c.api(d, i, p)
	}
	c.policies.checkMemory()
	if !c.r.Failed() {
		c.bundle.policies.Store(new(c.policies.options.Library.Results()))
	}
	if operations > pipeline.MaxOperations {
		c.r.Fail(yamldoc.Top("apis"), "the APIs have %d operations in total; the limit is %d", operations, pipeline.MaxOperations)
	}
	if hosts > pipeline.MaxHosts {
		c.r.Fail(yamldoc.Top("apis"), "the APIs have %d hosts in total; the limit is %d", hosts, pipeline.MaxHosts)
	}
	c.checkHiddenAPIs()
	c.checkCertificateHosts()
	c.askForPolicies()
}

// api converts one API.
func (c *apiCompiler) api(d *APIDocument, i int, p *yamldoc.Path) {
	c.r.Distinct(d.Protocols, p.Key("protocols"))
	out := pipeline.API{
		Name: d.Name, DisplayName: cmp.Or(d.DisplayName, d.Name), Revision: cmp.Or(d.Revision, "1"), Version: d.Version,
		Protocols: d.Protocols, AsWritten: d.AmbiguousPaths == "asWritten", HostHeader: hostHeader(d.HostHeader),
		Path: c.apiPath(d.Path, p.Key("path")), ForwardsAnyHost: slices.Equal(d.Hosts, []string{pipeline.AnyHost}),
	}
	if len(d.Hosts) > 1 && slices.Contains(d.Hosts, pipeline.AnyHost) {
		c.r.Fail(p.Key("hosts"), `"*" matches all hosts, so it must be the only entry`)
	} else if !out.ForwardsAnyHost {
		out.Hosts = c.hostPatterns(d.Hosts, p.Key("hosts"))
	}
	out.SecondAttempt, out.ResendWrites, out.ForwardsPreflights = yamldoc.Or(d.SecondAttempt, true), d.ResendWrites, d.ForwardPreflights
	out.Access = c.access(d, p)
	c.policies.options.Subscriptions = out.ChecksKeys()
	c.claimRoute(&out, i, p)
	out.Backend, out.URL = c.destination(d, p)
	rules := c.rulesOf(d, p)
	out.ClientRules, out.Timeout = rules.clientRules(), rules.timeout
	tree := c.policies.tree(d.Policies, policy.ScopeAPI).WithSwitches(c.switches(d, &out, &rules, p))
	out.Program = c.policies.link(c.global, tree, nil)
	out.Operations = c.operationsOf(d, tree, out.Program, p.Key("operations"))
	c.checkSkipped(out.Program, out.Products)
	for _, op := range out.Operations {
		if op.Program != out.Program {
			c.checkSkipped(op.Program, out.Products)
		}
	}
	c.out.APIs = append(c.out.APIs, out)
}

// checkSkipped examines a program alone, and with the policies of each product.
func (c *apiCompiler) checkSkipped(program *policy.Program, products []*pipeline.Product) {
	programs := []*policy.Program{program}
	for _, product := range products {
		if product.Policies != nil {
			programs = append(programs, program.WithProduct(product.Policies))
		}
	}
	for _, p := range programs {
		byCache, byScope := p.SkippedChecks()
		if c.inheriting != nil { // StateSourceDefaults sets skipEnclosing for these
			for _, file := range p.DependsOnInheritance() {
				c.inheriting[file] = true
			}
			byScope = nil
		}
		c.policies.report(append(byCache, byScope...))
	}
}

// apiPath validates the base path of an API and returns it with a leading slash and no
// trailing slash.
func (c *apiCompiler) apiPath(text string, p *yamldoc.Path) string {
	out := "/" + strings.Trim(text, "/")
	switch {
	case strings.ContainsAny(text, "*#&+:<>?{}%\\ ") || !isPrintable(text):
		c.r.Fail(p, "%s must be a path such as /shop/v1, without spaces or any of * # & + : < > ? { } %% \\",
			yamldoc.Quote(text))
	case strings.Contains(out, "//") || strings.Contains(out+"/", "/./") || strings.Contains(out+"/", "/../"):
		c.r.Fail(p, "%s must be a path such as /shop/v1, without empty, \".\" or \"..\" segments", yamldoc.Quote(text))
	case lower(out+"/") == statusPath+"/" || strings.HasPrefix(lower(out), statusPath+"/"):
		c.r.Fail(p, "%s cannot be used because %s is reserved for the gateway's health check", yamldoc.Quote(text),
			statusPath)
	}
	return out
}

// hostPatterns validates and normalizes a list of host names, which may start with
// "*.".
func (c *compiler) hostPatterns(texts []string, p *yamldoc.Path) []string {
	var out []string
	for i, text := range texts {
		host := strings.TrimSuffix(lower(text), ".")
		if !netparse.IsHostName(strings.TrimPrefix(host, "*.")) {
			c.r.Fail(p.Item(i), "%s must be a host name without a port, such as api.example.com or *.example.com",
				yamldoc.Quote(text))
			continue
		}
		if slices.Contains(out, host) {
			c.r.Fail(p.Item(i), "%s is listed twice", yamldoc.Quote(text))
			continue
		}
		out = append(out, host)
	}
	return out
}

// claimRoute records the hosts and path of an API, and reports an error if an earlier
// API has the same.
func (c *apiCompiler) claimRoute(a *pipeline.API, i int, p *yamldoc.Path) {
	for _, host := range a.HostPatterns() {
		key := host + lower(a.Path)
		first, taken := c.places[key]
		if !taken {
			c.places[key] = i
			continue
		}
		where := "all hosts"
		if host != pipeline.AnyHost {
			where = "host " + host
		}
		at := p.Key("path")
		if !c.r.Has(at) {
			at = p
		}
		c.r.Fail(at, "%s on %s is already used by apis[%d] (%s); use a different path or different hosts", yamldoc.Quote(a.Path), where, first, c.doc.APIs[first].Name)
		return
	}
}

// destination returns the backend name or the URL that an API forwards to. Both are
// zero if it uses the default backend.
func (c *apiCompiler) destination(d *APIDocument, p *yamldoc.Path) (backend string, u *url.URL) {
	switch {
	case d.Backend != "":
		if d.ServiceURL != "" {
			c.r.Fail(p, "backend and serviceUrl cannot both be set")
		}
		b, known := c.backends.require(d.Backend, p.Key("backend"))
		if !known {
			return "", nil
		}
		c.backends.requireHTTP(b, p.Key("backend"))
		if d.HostHeader != "" && !c.doc.mayRunPolicies(d) {
			c.r.Warn(p.Key("hostHeader"), "does not apply to backend %s; set it on that backend or its members",
				yamldoc.Quote(b.Name))
		}
		return b.Name, nil
	case d.ServiceURL != "":
		return "", yamldoc.Parsed(c.r, d.ServiceURL, p.Key("serviceUrl"), netparse.BackendURL)
	}
	return "", nil
}

// mayRunPolicies is false if no policy can apply to an API.
func (d *ServiceDocument) mayRunPolicies(api *APIDocument) bool {
	return api.Policies != nil || d.Policies != nil || len(api.Operations)+len(d.Products) > 0
}

// operationsOf compiles the operations of an API. Operations without policies share the
// API's program.
func (c *apiCompiler) operationsOf(d *APIDocument, api *policy.Tree, shared *policy.Program,
	p *yamldoc.Path,
) []pipeline.Operation {
	names, matched := map[string]int{}, map[string]int{}
	var out []pipeline.Operation
	for i := range d.Operations {
		o, at := &d.Operations[i], p.Item(i)
		c.r.Unique(names, lower(o.Name), i, at.Key("name"), "%s is already the name of operations[%d]; names must be unique within an API", yamldoc.Quote(o.Name))
		c.checkOperation(d, i, matched, at)
		op := pipeline.Operation{
			Name: o.Name, DisplayName: cmp.Or(o.DisplayName, o.Name), Method: strings.ToUpper(o.Method), URLTemplate: o.URLTemplate, Program: shared,
		}
		if tree := c.policies.tree(o.Policies, policy.ScopeOperation); tree != nil {
			op.Program = c.policies.link(c.global, api, tree)
		}
		out = append(out, op)
	}
	return out
}

// checkOperation validates the method and URL template of an operation. matched maps
// the method and template of each earlier operation to its index.
func (c *apiCompiler) checkOperation(d *APIDocument, i int, matched map[string]int, p *yamldoc.Path) {
	o := &d.Operations[i]
	if o.Method != "" && o.Method != "*" && !httpguts.ValidHeaderFieldName(o.Method) {
		c.r.Fail(p.Key("method"), "%s must be an HTTP method such as GET, or * for all methods", yamldoc.Quote(o.Method))
	}
	if o.URLTemplate == "" {
		return
	}
	template, err := pipeline.TemplateKey(o.URLTemplate)
	if !c.r.Check(p.Key("urlTemplate"), err) {
		return
	}
	key := strings.ToUpper(o.Method) + " " + template
	if first, twice := matched[key]; twice {
		c.r.Fail(p.Key("urlTemplate"), "%s matches the same requests as operations[%d] (%s); use a different method or URL template", yamldoc.Quote(o.URLTemplate), first, d.Operations[first].Name)
	}
	matched[key] = i
}

// maxProductAPIs limits the entries under apis in all products together.
const maxProductAPIs = 10_000

// checksKeys reports whether any request can have a subscription or a product.
func (c *apiCompiler) checksKeys() bool {
	return len(c.doc.Products) > 0 || slices.ContainsFunc(c.doc.APIs, func(d APIDocument) bool {
		return yamldoc.Or(d.SubscriptionRequired, false)
	})
}

// products converts the products, and records the products of each API.
func (c *apiCompiler) products() {
	c.productsOf = map[string][]*pipeline.Product{}
	for i := range c.doc.APIs {
		c.productsOf[lower(c.doc.APIs[i].Name)] = nil
	}
	names, total := map[string]int{}, 0
	for i := range c.doc.Products {
		d, p := &c.doc.Products[i], yamldoc.Top("products").Item(i)
		if total += len(d.APIs); total > maxProductAPIs {
			c.r.Fail(p.Key("apis"), "the products list more than %d APIs in total", maxProductAPIs)
			return
		}
		c.r.Unique(names, lower(d.Name), i, p.Key("name"), "%s is already the name of products[%d]; names must be unique", yamldoc.Quote(d.Name))
		out := &pipeline.Product{Policies: c.policies.tree(d.Policies, policy.ScopeProduct)}
		out.ID, out.Name, out.State = d.Name, cmp.Or(d.DisplayName, d.Name), "Published"
		out.SubscriptionRequired = d.SubscriptionRequired == nil || *d.SubscriptionRequired
		if d.State == "notPublished" {
			out.State = "NotPublished"
		}
		for k, name := range d.APIs {
			c.addToProduct(out, name, p.Key("apis").Item(k))
		}
		c.out.Products = append(c.out.Products, out)
	}
}

func (c *apiCompiler) addToProduct(product *pipeline.Product, api string, p *yamldoc.Path) {
	others, known := c.productsOf[lower(api)]
	switch open := slices.IndexFunc(others, isOpenProduct); {
	case !known:
		c.r.Fail(p, "%s is not the name of an API in this document", yamldoc.Quote(api))
	case slices.Contains(others, product):
		c.r.Fail(p, "%s is listed twice", yamldoc.Quote(api))
	case open >= 0 && isOpenProduct(product):
		c.r.Fail(p, "%s is already in the open product %s; an API can be in only one product with subscriptionRequired: false", yamldoc.Quote(api), yamldoc.Quote(others[open].ID))
	default:
		c.productsOf[lower(api)] = append(others, product)
	}
}

func isOpenProduct(p *pipeline.Product) bool { return !p.SubscriptionRequired }

// access converts the settings that determine who may call an API.
//
// Membership in a product does not imply subscriptionRequired, because removing an API
// from its last product would then open it to everyone.
func (c *apiCompiler) access(d *APIDocument, p *yamldoc.Path) pipeline.Access {
	names, at := d.SubscriptionKeyParameterNames, p.Key("subscriptionKeyParameterNames")
	out := pipeline.Access{
		SubscriptionRequired: d.SubscriptionRequired != nil && *d.SubscriptionRequired,
		KeyHeader:            names.Header, KeyQuery: names.Query, Products: c.productsOf[lower(d.Name)],
	}
	switch open := slices.IndexFunc(out.Products, isOpenProduct); {
	case open >= 0 && out.SubscriptionRequired:
		c.r.Warn(p.Key("subscriptionRequired"), "the API accepts requests without a key, because it is in the open product %s", yamldoc.Quote(out.Products[open].ID))
	case open < 0 && len(out.Products) > 0 && d.SubscriptionRequired == nil:
		c.r.Fail(p, "the API is in product %s, so it must set subscriptionRequired: true, or false to also accept requests without a key", yamldoc.Quote(out.Products[0].ID))
	case d.SubscriptionRequired == nil && !out.ChecksKeys() && names != KeyParameterNamesDocument{}:
		c.r.Warn(at, "the API does not check keys; set subscriptionRequired: true")
	}
	c.checkKeyNames(names, at)
	return out
}

func (c *apiCompiler) checkKeyNames(d KeyParameterNamesDocument, p *yamldoc.Path) {
	reserved := []string{"host", "connection", "content-length", "transfer-encoding", "upgrade", "te", "x-request-id", "traceparent"}
	switch name := lower(d.Header); {
	case name != "" && !httpguts.ValidHeaderFieldName(name):
		c.r.Fail(p.Key("header"), "%s must be a header name, such as api-key", yamldoc.Quote(d.Header))
	case slices.Contains(reserved, name) || strings.HasPrefix(name, "meridian-"):
		c.r.Fail(p.Key("header"), "%s cannot carry a key, because the gateway removes or logs this header; use a name such as api-key", yamldoc.Quote(d.Header))
	}
	if strings.ContainsAny(d.Query, "&=#?%+ ") {
		c.r.Fail(p.Key("query"), "%s must be a parameter name without spaces or any of & = # ? %% +", yamldoc.Quote(d.Query))
	}
}

// askForPolicies makes the gateways ask for a client certificate on the hosts of each
// API whose policies read it. Azure asks when such a policy runs, which TLS 1.3 and
// HTTP/2 do not allow.
func (c *apiCompiler) askForPolicies() {
	hosts := mtls.Hosts{}
	for i := range c.out.APIs {
		api := &c.out.APIs[i]
		if !readsClientCertificate(api) {
			continue
		}
		for _, host := range api.Hosts {
			hosts[host] = mtls.Request
		}
		if len(api.Hosts) > 0 {
			continue
		}
		if len(hosts) == 0 && len(c.out.MutualTLS.Hosts) == 0 {
			c.r.Warn(yamldoc.Top("apis").Item(i), "its policies read the client certificate, so clients of all host names are asked for one, and browsers may prompt their users; set hosts on the API, or set clientAuth.hosts")
		}
		hosts["*"] = mtls.Request
	}
	if hosts["*"] == mtls.Request && c.out.Learning.ServesBeacon() {
		hosts["*.regional."+string(c.zone)] = mtls.None // browsers contact these names for the beacon
	}
	c.out.MutualTLS.PolicyHosts = hosts
}

func readsClientCertificate(api *pipeline.API) bool {
	return api.Program.ReadsClientCertificate() || slices.ContainsFunc(api.Operations, func(o pipeline.Operation) bool { return o.Program.ReadsClientCertificate() }) ||
		slices.ContainsFunc(api.Products, func(p *pipeline.Product) bool { return policy.Link(p.Policies).ReadsClientCertificate() })
}
