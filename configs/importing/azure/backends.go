package azure

import (
	"cmp"
	"regexp"
	"strings"

	"meridian/configs/importing"
)

// backendFields returns the conversions for the properties of a backend.
func backendFields() []field {
	const cluster = "Service Fabric clusters are not supported as backends"
	return append([]field{
		{name: "type", do: oneOf("Single", "Pool")},
		{name: "url", do: keepText},
		{name: "protocol", do: protocol},
		{name: "title", do: description},
		{name: "description", do: description},
		{name: "azureRegion", do: keepText},
		{name: "credentials", do: object(credentialFields())},
		{name: "proxy", do: object(append(members("url username", keepText), field{name: "password", do: reference}))},
		{name: "tls", do: object(append(members("validateCertificateChain validateCertificateName", flag),
			field{name: "serverCertificateThumbprints", do: unsupported("certificate thumbprints are not supported; use tls.validateCertificateChain or tls.caFile instead")},
			field{name: "serverX509Names", do: unsupported("X.509 name lists are not supported; use tls.serverName instead")},
		))},
		{name: "circuitBreaker", do: circuitBreaker},
		{name: "pool", do: object([]field{
			{name: "services", do: each(poolMember)},
			{name: "sessionAffinity", do: object([]field{{name: "sessionId", do: object([]field{
				{name: "source", do: oneOf("cookie")}, {name: "name", do: keepText},
			})}})},
			{name: "failureResponse", do: object(members("statusCode", keep))},
		})},
		{name: "resourceId", do: ignored("the Azure resource behind the url is not needed")},
		{name: "properties", do: fatal(cluster)},
		{name: "serviceFabricCluster", do: fatal(cluster)},
	}, dropped("id name etag provisioningState")...)
}

// backend imports a backend or a pool.
func (im *importer) backend(r *resource) {
	name, ok := im.resolvedName(r, "backend")
	im.failed = !ok // other problems are still reported
	body := table{{"name", name}}
	body = append(body, im.fields(r.properties, backendFields())...)
	im.proxyPassword(r, name, body)
	body = im.backendCertificate(r, body)
	refuse := func(key, why string) {
		if body.Get(key) != nil {
			im.fail(r.properties.get(key), "%s", why)
		}
	}
	if strings.EqualFold(body.Text("type"), "Pool") {
		refuse("url", "Url is not supported for backend pool") // Azure's message
		refuse("protocol", "Protocol is not supported for backend pool")
	} else {
		refuse("pool", "pool is only allowed on a backend of type Pool")
	}
	if !im.failed {
		im.add(backends, &element{at: r.node, name: name, body: body})
	}
}

// protocol accepts http; soap is sent over HTTP too.
func protocol(im *importer, n node) any {
	if im.refuseUnresolved(n) || n.text() == "" {
		return nil
	}
	switch text := strings.ToLower(n.text()); text {
	case "http":
		return text
	case "https", "soap":
		im.change(n, "%s is changed to http; the url decides whether TLS is used, and bodies are forwarded unchanged", text)
		return "http"
	}
	return n.v
}

// credentialFields are the credentials that are sent with every request to a
// backend.
func credentialFields() []field {
	return append([]field{
		{name: "authorization", do: object([]field{{name: "scheme", do: keepText}, {name: "parameter", do: plainCredential}})},
		{name: "header", do: stringLists},
		{name: "query", do: stringLists},
		{name: "managedIdentity", do: fatal("managed identities are not supported in the credentials of a backend; use <authentication-managed-identity> in a policy instead")},
	}, dropped("certificate certificateIds")...) // see backendCertificate
}

// stringLists converts an object whose values are lists of strings. A single string
// becomes a list of one.
func stringLists(im *importer, n node) any {
	if !im.expectShape(n, n.isObject(), "an object whose values are lists") {
		return nil
	}
	var out table
	for _, key := range n.keys() {
		member := n.get(key)
		if im.refuseUnresolved(member) {
			continue
		}
		switch {
		case member.isObject():
			im.expectShape(member, false, "a list of strings")
		case member.isList() && len(member.items()) > 0:
			var values []any
			for _, item := range member.items() {
				values = append(values, plainCredential(im, item))
			}
			out.Set(key, values)
		case member.text() != "":
			out.Set(key, []any{plainCredential(im, member)})
		}
	}
	return unlessEmpty(out)
}

// plainCredential converts a credential, and adds a note if it is in plain text.
func plainCredential(im *importer, n node) any {
	text := keepText(im, n)
	if text != nil && !strings.Contains(n.text(), "{{") {
		im.change(n, "this credential is copied in plain text, so anyone who can read the plan can see it; replace it with a secret")
	}
	return text
}

// reference keeps a {{named value}} reference and drops any other string.
func reference(_ *importer, n node) any {
	if text := n.text(); strings.HasPrefix(text, "{{") && strings.HasSuffix(text, "}}") {
		return text
	}
	return nil
}

// proxyPassword replaces a plain-text proxy password with a reference to a secret.
func (im *importer) proxyPassword(r *resource, name string, body table) {
	written := r.properties.get("proxy").get("password")
	for i, m := range body {
		proxy, ok := m.Value.(table)
		if m.Key != "proxy" || !ok || empty(written.v) || proxy.Get("password") != nil {
			continue
		}
		secret := secretName(name + "-proxy")
		im.change(written, "the password is not copied; store it with: meridian secret set %s", secret)
		body[i].Value = append(proxy, member{"secret", secret})
	}
}

// poolMember converts a pool member. The last segment of its id is the backend name.
func poolMember(im *importer, n node) any {
	out := im.fields(n, []field{
		{name: "id", do: memberName},
		{name: "priority", do: keep},
		{name: "weight", do: keep},
		{name: "preferredCarbonEmission", do: ignored("routing by carbon emission is not supported")},
	})
	if out.Get("id") == nil && firstUnresolved(n.get("id").v) == "" {
		im.fail(n, "the pool member has no id; set it to the id of a backend")
	}
	return out
}

func memberName(im *importer, n node) any {
	name := lastName(n.text())
	if hasUnresolved(name) {
		im.refuseUnresolved(node{name, n.file, n.path})
		return nil
	}
	if name == "" {
		return nil
	}
	return name
}

// circuitBreaker converts the rules of a breaker: only the first one.
func circuitBreaker(im *importer, n node) any {
	rules := n.get("rules")
	if !im.expectShape(n, n.isObject(), "an object") || !im.expectShape(rules, rules.isList(), "a list of rules") || len(rules.items()) == 0 {
		return nil
	}
	for _, rule := range rules.items()[1:] {
		im.refuse(rule, "a circuit breaker can have only one rule, as in Azure")
	}
	first := rules.items()[0]
	rule := im.fields(first, []field{
		{name: "name", do: keepText},
		{name: "failureCondition", do: object([]field{
			{name: "count", do: nonZero},
			{name: "percentage", do: nonZero},
			{name: "interval", do: keepText},
			{name: "statusCodeRanges", do: each(statusRange)},
			{name: "errorReasons", do: each(keepText)},
		})},
		{name: "tripDuration", do: keepText},
		{name: "acceptRetryAfter", do: onlyTrue},
		{name: "failureResponse", do: object(members("statusCode", keep))},
	})
	return table{{"rules", []any{withValidRuleName(im, first, rule)}}}
}

// statusRange converts a range of statuses, and swaps its ends if they are in
// the wrong order.
func statusRange(im *importer, n node) any {
	out := im.fields(n, members("min max", keep))
	least, ok1 := intOf(out.Get("min"))
	most, ok2 := intOf(out.Get("max"))
	if ok1 && ok2 && least > most {
		im.change(n, "min %d is greater than max %d, so they are swapped", least, most)
		return table{{"min", most}, {"max", least}}
	}
	return out
}

// withValidRuleName returns the circuit breaker rule with a name that the service
// document accepts.
func withValidRuleName(im *importer, n node, rule table) table {
	old := rule.Text("name")
	name := strings.Trim(regexp.MustCompile(`[^a-zA-Z0-9]`).ReplaceAllString(old, "-"), "-")
	name = cmp.Or(strings.Trim(name[:min(len(name), 80)], "-"), "rule")
	if name != old {
		im.change(n.get("name"), "the rule name %.80q is changed to %q", importing.Printable(old), name)
	}
	return append(table{{"name", name}}, rule.Without("name")...)
}
