package configs

import (
	"cmp"
	"net/url"
	"slices"
	"strings"

	"golang.org/x/net/http/httpguts"

	"meridian/gateway/pipeline"
	"meridian/gateway/policy"
)

// Limits for all APIs of a document together. They match the limits of the gateway.
const (
	maxOperations = 10_000
	maxAPIHosts   = 10_000
)

// statusPath is the health check path of every gateway. APIs cannot use it.
const statusPath = "/status-0123456789abcdef"

// apiTable compiles the APIs of a document and detects conflicts between them.
type apiTable struct {
	*policyReader
	global *policy.Tree
	places map[string]int // index of the API that uses each host and path

	productsOf map[string][]*pipeline.Product // by API name in lower case
}

// apis converts the APIs of the document and their policies.
func (c *compiler) apis() {
	t := &apiTable{policyReader: c.newPolicyReader(), places: map[string]int{}}
	t.options.Subscriptions = c.checksKeys()
	t.products()
	t.global = t.tree(c.doc.Policies, policy.ScopeGlobal)
	if t.global != nil {
		c.out.Policies = t.link(t.global, nil, nil)
	}
	names, operations, hosts := map[string]int{}, 0, 0
	c.out.APIs = slices.Grow(c.out.APIs, len(c.doc.APIs))
	for i := range c.doc.APIs {
		d, p := &c.doc.APIs[i], top("apis").item(i)
		operations += len(d.Operations)
		hosts += len(d.Hosts)
		c.r.unique(names, lower(d.Name), i, p.key("name"), "%s is already the name of apis[%d]; names must be unique", quote(d.Name))
		t.api(d, i, p)
	}
	t.checkMemory()
	if !c.r.problems.Fatal() {
		c.bundle.policies.Store(new(t.options.Library.Results()))
	}
	if operations > maxOperations {
		c.r.fail(top("apis"), "the APIs have %d operations in total; the limit is %d", operations, maxOperations)
	}
	if hosts > maxAPIHosts {
		c.r.fail(top("apis"), "the APIs have %d hosts in total; the limit is %d", hosts, maxAPIHosts)
	}
}

// api converts one API.
func (t *apiTable) api(d *APIDocument, i int, p *path) {
	t.r.distinct(d.Protocols, p.key("protocols"))
	out := pipeline.API{
		Name: d.Name, DisplayName: cmp.Or(d.DisplayName, d.Name), Revision: cmp.Or(d.Revision, "1"), Version: d.Version,
		Protocols: d.Protocols, AsWritten: d.AmbiguousPaths == "asWritten", HostHeader: t.hostHeader(d.HostHeader),
		Path: t.apiPath(d.Path, p.key("path")), Hosts: t.hostPatterns(d.Hosts, p.key("hosts")),
	}
	out.Access = t.access(d, p)
	t.options.Subscriptions = out.ChecksKeys()
	t.claimRoute(&out, i, p)
	out.Backend, out.URL = t.destination(d, p)
	tree := t.tree(d.Policies, policy.ScopeAPI).WithSwitches(t.switches(d, p))
	out.Program = t.link(t.global, tree, nil)
	out.Operations = t.operationsOf(d, tree, out.Program, p.key("operations"))
	t.warnOfSkippedChecks(out.Program, out.Products)
	for _, op := range out.Operations {
		if op.Program != out.Program {
			t.warnOfSkippedChecks(op.Program, out.Products)
		}
	}
	t.out.APIs = append(t.out.APIs, out)
}

// warnOfSkippedChecks examines a program alone, and with the policies of each product.
func (t *apiTable) warnOfSkippedChecks(program *policy.Program, products []*pipeline.Product) {
	t.report(program.SkippedChecks())
	for _, product := range products {
		if product.Policies != nil {
			t.report(program.WithProduct(product.Policies).SkippedChecks())
		}
	}
}

// apiPath validates the base path of an API and returns it with a leading slash and no
// trailing slash.
func (c *compiler) apiPath(text string, p *path) string {
	out := "/" + strings.Trim(text, "/")
	switch {
	case strings.ContainsAny(text, "*#&+:<>?{}%\\ ") || !isPrintable(text):
		c.r.fail(p, "%s must be a path such as /shop/v1, without spaces or any of * # & + : < > ? { } %% \\", quote(text))
	case strings.Contains(out, "//") || strings.Contains(out+"/", "/./") || strings.Contains(out+"/", "/../"):
		c.r.fail(p, "%s must be a path such as /shop/v1, without empty, \".\" or \"..\" segments", quote(text))
	case lower(out+"/") == statusPath+"/" || strings.HasPrefix(lower(out), statusPath+"/"):
		c.r.fail(p, "%s cannot be used because %s is reserved for the gateway's health check", quote(text), statusPath)
	}
	return out
}

// hostPatterns validates and normalizes a list of host names, which may start with
// "*.".
func (c *compiler) hostPatterns(texts []string, p *path) []string {
	var out []string
	for i, text := range texts {
		host := strings.TrimSuffix(lower(text), ".")
		if !isHostName(strings.TrimPrefix(host, "*.")) {
			c.r.fail(p.item(i), "%s must be a host name without a port, such as api.example.com or *.example.com", quote(text))
			continue
		}
		if slices.Contains(out, host) {
			c.r.fail(p.item(i), "%s is listed twice", quote(text))
			continue
		}
		out = append(out, host)
	}
	return out
}

// claimRoute records the hosts and path of an API, and reports an error if an earlier
// API has the same.
func (t *apiTable) claimRoute(a *pipeline.API, i int, p *path) {
	hosts := a.Hosts
	if len(hosts) == 0 {
		hosts = []string{""}
	}
	for _, host := range hosts {
		key := host + lower(a.Path)
		first, taken := t.places[key]
		if !taken {
			t.places[key] = i
			continue
		}
		where := "all hosts"
		if host != "" {
			where = "host " + host
		}
		at := p.key("path")
		if _, given := t.r.root.find(at); !given {
			at = p
		}
		t.r.fail(at, "%s on %s is already used by apis[%d] (%s); use a different path or different hosts", quote(a.Path), where, first, t.doc.APIs[first].Name)
		return
	}
}

// destination returns the backend name or the URL that an API forwards to. Both are
// zero if it uses the default backend.
func (c *compiler) destination(d *APIDocument, p *path) (backend string, u *url.URL) {
	switch {
	case d.Backend != "":
		if d.ServiceURL != "" {
			c.r.fail(p, "backend and serviceUrl cannot both be set")
		}
		b, known := c.findBackend(d.Backend)
		if !known {
			c.unknownBackend(d.Backend, p.key("backend"))
			return "", nil
		}
		c.requireHTTPBackend(b, p.key("backend"))
		if d.HostHeader != "" && d.Policies == nil && c.doc.Policies == nil && len(d.Operations) == 0 {
			c.r.warn(p.key("hostHeader"), "does not apply to backend %s; set it on that backend or its members", quote(b.Name))
		}
		return b.Name, nil
	case d.ServiceURL != "":
		return "", parsed(c.r, d.ServiceURL, p.key("serviceUrl"), parseBackend)
	}
	return "", nil
}

// operationsOf compiles the operations of an API. Operations without policies share the
// API's program.
func (t *apiTable) operationsOf(d *APIDocument, api *policy.Tree, shared *policy.Program, p *path) []pipeline.Operation {
	names, matched := map[string]int{}, map[string]int{}
	var out []pipeline.Operation
	for i := range d.Operations {
		o, at := &d.Operations[i], p.item(i)
		t.r.unique(names, lower(o.Name), i, at.key("name"), "%s is already the name of operations[%d]; names must be unique within an API", quote(o.Name))
		t.checkOperation(d, i, matched, at)
		op := pipeline.Operation{
			Name: o.Name, DisplayName: cmp.Or(o.DisplayName, o.Name), Method: strings.ToUpper(o.Method), URLTemplate: o.URLTemplate, Program: shared,
		}
		if tree := t.tree(o.Policies, policy.ScopeOperation); tree != nil {
			op.Program = t.link(t.global, api, tree)
		}
		out = append(out, op)
	}
	return out
}

// checkOperation validates the method and URL template of an operation. matched maps
// the method and template of each earlier operation to its index.
func (t *apiTable) checkOperation(d *APIDocument, i int, matched map[string]int, p *path) {
	o := &d.Operations[i]
	if o.Method != "" && o.Method != "*" && !httpguts.ValidHeaderFieldName(o.Method) {
		t.r.fail(p.key("method"), "%s must be an HTTP method such as GET, or * for all methods", quote(o.Method))
	}
	if o.URLTemplate == "" {
		return
	}
	template, err := pipeline.TemplateKey(o.URLTemplate)
	if !t.r.check(p.key("urlTemplate"), err) {
		return
	}
	key := strings.ToUpper(o.Method) + " " + template
	if first, twice := matched[key]; twice {
		t.r.fail(p.key("urlTemplate"), "%s matches the same requests as operations[%d] (%s); use a different method or URL template", quote(o.URLTemplate), first, d.Operations[first].Name)
	}
	matched[key] = i
}
