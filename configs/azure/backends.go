package azure

import (
	"cmp"
	"strings"
)

// backendFields are those of a backend of API Management.
func backendFields() []field {
	const cluster = "a Service Fabric cluster is no backend here"
	return append([]field{
		{name: "type", do: oneOf("Single", "Pool")},
		{name: "url", do: keepText},
		{name: "protocol", do: protocol},
		{name: "title", do: note},
		{name: "description", do: note},
		{name: "azureRegion", do: keepText},
		{name: "credentials", do: inside(credentialFields())},
		{name: "proxy", do: inside(append(members("url username", keepText), field{name: "password", do: reference}))},
		{name: "tls", do: inside(append(members("validateCertificateChain validateCertificateName", flag),
			field{name: "serverCertificateThumbprints", do: unsupported("certificates are not known by their thumbprints: want validateCertificateChain, or tls.caFile here")},
			field{name: "serverX509Names", do: unsupported("certificates are not known by their names: want tls.serverName here")},
		))},
		{name: "circuitBreaker", do: circuitBreaker},
		{name: "pool", do: inside([]field{
			{name: "services", do: each(poolMember)},
			{name: "sessionAffinity", do: inside([]field{{name: "sessionId", do: inside([]field{
				{name: "source", do: oneOf("cookie")}, {name: "name", do: keepText},
			})}})},
			{name: "failureResponse", do: inside(members("statusCode", keep))},
		})},
		{name: "resourceId", do: ignored("the resource behind the url has no meaning here")},
		{name: "properties", do: fatal(cluster)},
		{name: "serviceFabricCluster", do: fatal(cluster)},
	}, unread("id name etag provisioningState")...)
}

// backend imports a backend or a pool.
func (im *importer) backend(r *resource) {
	name, ok := im.known(r, "backend")
	im.failed = !ok // other problems are still reported
	body := table{{"name", name}}
	body = append(body, im.fields(r.properties, backendFields())...)
	im.proxyPassword(r, name, body)
	refuse := func(key, why string) {
		if body.get(key) != nil {
			im.refuse(r.properties.get(key), "%s", why)
			im.failed = true
		}
	}
	if strings.EqualFold(body.text("type"), "Pool") {
		refuse("url", "Url is not supported for backend pool") // Azure's message
		refuse("protocol", "Protocol is not supported for backend pool")
	} else {
		refuse("pool", "a pool of a backend whose type is not Pool")
	}
	if !im.failed {
		im.add(backends, &element{at: r.node, name: name, body: body})
	}
}

// protocol accepts http; soap is sent over HTTP too.
func protocol(im *importer, n node) any {
	if im.hole(n) || n.text() == "" {
		return nil
	}
	switch text := strings.ToLower(n.text()); text {
	case "http":
		return text
	case "https", "soap":
		im.change(n, "%s becomes http: the url says whether TLS is spoken, and bodies pass as they are", text)
		return "http"
	}
	return n.v
}

// credentialFields are the credentials that are sent with every request to a
// backend.
func credentialFields() []field {
	return []field{
		{name: "authorization", do: inside([]field{{name: "scheme", do: keepText}, {name: "parameter", do: plainly}})},
		{name: "header", do: manyTexts},
		{name: "query", do: manyTexts},
		{name: "certificate", do: fatal("client certificates of backends are not supported in this version")},
		{name: "certificateIds", do: fatal("client certificates of backends are not supported in this version")},
		{name: "managedIdentity", do: fatal("there are no managed identities here: want credentials.authorization with a secret")},
	}
}

// manyTexts takes an object of lists of texts; single texts become lists.
func manyTexts(im *importer, n node) any {
	if !im.shaped(n, n.isObject(), "an object of lists") {
		return nil
	}
	var out table
	for _, key := range n.keys() {
		member := n.get(key)
		if im.hole(member) {
			continue
		}
		switch {
		case member.isObject():
			im.shaped(member, false, "a list of texts")
		case member.isList() && len(member.items()) > 0:
			var values []any
			for _, item := range member.items() {
				values = append(values, plainly(im, item))
			}
			out.set(key, values)
		case member.text() != "":
			out.set(key, []any{plainly(im, member)})
		}
	}
	if len(out) == 0 {
		return nil
	}
	return out
}

// plainly converts a credential, and adds a note if it is in plain text.
func plainly(im *importer, n node) any {
	text := keepText(im, n)
	if text != nil && !strings.Contains(n.text(), "{{") {
		im.change(n, "a credential that is written out: want a secret in its place, the plan is no place for it")
	}
	return text
}

// reference converts a text that refers to a named value; other texts are not
// copied.
func reference(_ *importer, n node) any {
	if text := n.text(); strings.HasPrefix(text, "{{") && strings.HasSuffix(text, "}}") {
		return text
	}
	return nil
}

// proxyPassword makes a secret of a password in plain text.
func (im *importer) proxyPassword(r *resource, name string, body table) {
	written := r.properties.get("proxy").get("password")
	for i, m := range body {
		proxy, ok := m.value.(table)
		if m.key != "proxy" || !ok || empty(written.v) || proxy.get("password") != nil {
			continue
		}
		secret := secretName(name + "-proxy")
		im.change(written, "a password is not copied: put it with meridian secret set %s", secret)
		body[i].value = append(proxy, member{"secret", secret})
	}
}

// poolMember converts a member: the last name of its id is used.
func poolMember(im *importer, n node) any {
	out := im.fields(n, []field{
		{name: "id", do: memberName},
		{name: "priority", do: keep},
		{name: "weight", do: keep},
		{name: "preferredCarbonEmission", do: ignored("carbon emission is not known here")},
	})
	if out.get("id") == nil && holeIn(n.get("id").v) == "" {
		im.refuse(n, "a member of a pool without id: want the id of a backend")
		im.failed = true
	}
	return out
}

func memberName(im *importer, n node) any {
	name := lastName(n.text())
	if holed(name) {
		im.hole(node{name, n.file, n.path})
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
	if !im.shaped(n, n.isObject(), "an object") || !im.shaped(rules, rules.isList(), "a list of rules") || len(rules.items()) == 0 {
		return nil
	}
	for _, rule := range rules.items()[1:] {
		im.refuse(rule, "a second rule of a circuit breaker: one is supported, as in Azure")
	}
	first := rules.items()[0]
	rule := im.fields(first, []field{
		{name: "name", do: keepText},
		{name: "failureCondition", do: inside([]field{
			{name: "count", do: counted},
			{name: "percentage", do: counted},
			{name: "interval", do: keepText},
			{name: "statusCodeRanges", do: each(statusRange)},
			{name: "errorReasons", do: each(keepText)},
		})},
		{name: "tripDuration", do: keepText},
		{name: "acceptRetryAfter", do: yes},
		{name: "failureResponse", do: inside(members("statusCode", keep))},
	})
	return table{{"rules", []any{named(im, first, rule)}}}
}

// statusRange converts a range of statuses, and swaps its ends if they are in
// the wrong order.
func statusRange(im *importer, n node) any {
	out := im.fields(n, members("min max", keep))
	least, ok1 := wholeOf(out.get("min"))
	most, ok2 := wholeOf(out.get("max"))
	if ok1 && ok2 && least > most {
		im.change(n, "min %d and max %d are swapped", least, most)
		return table{{"min", most}, {"max", least}}
	}
	return out
}

// named makes the name of a rule valid.
func named(im *importer, n node, rule table) table {
	old := rule.text("name")
	name := strings.Trim(strings.Map(func(r rune) rune {
		if r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' {
			return r
		}
		return '-'
	}, old), "-")
	if len(name) > 80 {
		name = strings.Trim(name[:80], "-")
	}
	name = cmp.Or(name, "rule")
	if name != old {
		im.change(n.get("name"), "the rule's name %.80q becomes %q", printable(old), name)
	}
	return append(table{{"name", name}}, rule.without("name")...)
}
