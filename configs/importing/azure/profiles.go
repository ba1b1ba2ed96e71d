package azure

import (
	"cmp"
	"slices"
	"strings"

	"meridian/configs/importing"
	"meridian/routing"
)

// profileFields returns the conversions for the properties of a Traffic Manager
// profile.
func profileFields() []field {
	return append([]field{
		{name: "profileStatus", do: oneOf("Enabled", "Disabled")},
		{name: "trafficRoutingMethod", do: oneOf(routing.Methods()...)},
		{name: "dnsConfig", key: "ttl", do: dnsTTL},
		{name: "maxReturn", do: nonZero},
		{name: "monitorConfig", do: monitor},
		{name: "trafficViewEnrollmentStatus", do: ignored("Traffic View is not supported")},
		{name: "allowedEndpointRecordTypes", do: ignored("the record types are derived from the endpoints")},
		{name: "recordType", do: ignored("the record types are derived from the endpoints")},
	}, dropped("endpoints profileMonitorStatus profileMonitorStatuses id name type location tags etag resourceGroup provisioningState")...)
}

// dnsTTL takes the TTL of a dnsConfig.
func dnsTTL(im *importer, n node) any {
	if !im.expectShape(n, n.isObject(), "an object") {
		return nil
	}
	return im.fields(n, append(members("ttl", keep), dropped("relativeName fqdn")...)).Get("ttl")
}

// profile imports a Traffic Manager profile.
// The import does not enable DNSSEC.
func (im *importer) profile(r *resource) {
	name, ok := im.profileName(r)
	if !ok {
		return
	}
	body := append(table{{"name", name}}, im.fields(r.properties, profileFields())...)
	if method := body.Text("trafficRoutingMethod"); method != "MultiValue" {
		body = body.Without("maxReturn")
	}
	endpoints := r.properties.get("endpoints")
	im.expectShape(endpoints, endpoints.isList(), "a list of endpoints")
	e := &element{at: r.node, name: name, body: body}
	if im.failed || !im.add(profiles, e) {
		return
	}
	for _, reference := range []string{r.name(), r.properties.get("dnsConfig").get("relativeName").text(), r.properties.get("dnsConfig").get("fqdn").text()} {
		if key := strings.ToLower(reference); key != "" && !hasUnresolved(key) && im.profiles[key] == nil {
			im.profiles[key] = e
		}
	}
	for _, item := range endpoints.items() {
		im.failed = false
		im.endpoint(e, resourceOf(item, nil))
	}
}

// profileName returns the name of a profile in the zone: its relative DNS name,
// else the resource's.
func (im *importer) profileName(r *resource) (string, bool) {
	at := r.properties.get("dnsConfig").get("relativeName")
	if hasUnresolved(at.text()) {
		im.change(at, "cannot evaluate the DNS name (%s); using the name of the resource", importing.Printable(unresolvedReason(at.text())))
	}
	name, ok := im.nameOr(strings.Trim(at.text(), "."), r, "profile")
	return strings.ToLower(name), ok
}

// monitor converts a monitorConfig. Azure accepts any certificate, and so do
// the probes of an imported profile.
func monitor(im *importer, n node) any {
	if !im.expectShape(n, n.isObject(), "an object") {
		return nil
	}
	out := im.fields(n, append([]field{
		{name: "protocol", do: oneOf("HTTP", "HTTPS", "TCP")},
		{name: "port", do: keep},
		{name: "path", do: keepText},
		{name: "intervalInSeconds", do: nonZero},
		{name: "timeoutInSeconds", do: nonZero},
		{name: "toleratedNumberOfFailures", do: keep},
		{name: "expectedStatusCodeRanges", do: each(object(members("min max", keep)))},
		{name: "customHeaders", do: each(object(members("name value", keepText)))},
	}, dropped("profileMonitorStatus")...))
	switch out.Text("protocol") {
	case "HTTPS":
		im.change(n.get("protocol"), "probes do not verify certificates, as in Azure; set tls.validateCertificateChain: true to verify them")
		out.Set("tls", table{{"validateCertificateChain", false}, {"allowLegacy", true}})
	case "TCP":
		out = out.Without("path").Without("expectedStatusCodeRanges").Without("customHeaders")
	}
	return out
}

// nestedProfiles completes the profiles after all endpoints are read.
func (im *importer) nestedProfiles() {
	for _, e := range im.elements[profiles] {
		for _, part := range e.parts {
			im.nest(part)
		}
		switch e.body.Text("trafficRoutingMethod") {
		case "Priority":
			im.priorities(e)
		case "Geographic":
			e.body.Set("geographic", "strict")
			im.allowNoMatch(e, func(part *element) bool {
				codes, _ := part.body.Get("geoMapping").([]any)
				return slices.ContainsFunc(codes, func(code any) bool { return strings.EqualFold(importing.Text(code), "WORLD") })
			})
		case "Subnet":
			im.allowNoMatch(e, func(part *element) bool { return part.body.Get("subnets") == nil })
		}
		im.allowMixedFamilies(e)
	}
}

// nest finds the profile of a nested endpoint.
func (im *importer) nest(part *element) {
	if part.nested == nil {
		return
	}
	for _, reference := range part.nested {
		if child := im.profiles[strings.ToLower(reference)]; child != nil {
			part.body = append(table{part.body[0], {"profile", child.name}}, part.body[1:]...)
			return
		}
	}
	im.refuse(part.at, "nested endpoint %q refers to profile %q, which is not in the input files", part.name, importing.Printable(strings.Join(part.nested, ", ")))
	part.refusal = "refused"
}

// allowNoMatch sets noMatch: nodata, which is how Azure behaves, unless the profile has
// a catch-all endpoint.
func (im *importer) allowNoMatch(e *element, rest func(*element) bool) {
	if slices.ContainsFunc(e.parts, func(part *element) bool { return part.refusal == "" && rest(part) }) {
		return
	}
	im.change(e.at, "added noMatch: nodata, so clients that match no endpoint get an empty answer, as in Azure")
	e.body.Set("noMatch", "nodata")
}

// allowMixedFamilies sets partialFamilies if the profile has both IPv4 and IPv6
// endpoints, which Azure allows.
func (im *importer) allowMixedFamilies(e *element) {
	var v4, v6 bool
	for _, part := range e.parts {
		target := part.body.Text("target")
		v6 = v6 || strings.Contains(target, ":")
		v4 = v4 || target != "" && strings.Trim(target, "0123456789.") == ""
	}
	if v4 && v6 {
		im.change(e.at, "added partialFamilies: true because the profile mixes IPv4 and IPv6 endpoints; each query is answered from the endpoints of its address family")
		e.body.Set("partialFamilies", true)
	}
}

// endpointFields returns the conversions for the properties of a Traffic Manager
// endpoint, except its target.
func endpointFields() []field {
	return append([]field{
		{name: "endpointStatus", do: toggle},
		{name: "weight", do: keep},
		{name: "priority", do: nonZero},
		{name: "endpointLocation", do: keepText},
		{name: "geoMapping", do: each(keepText)},
		{name: "subnets", do: each(object(append(members("first last", keepText), field{name: "scope", do: keep})))},
		{name: "customHeaders", do: each(object(members("name value", keepText)))},
		{name: "minChildEndpoints", do: nonZero},
		{name: "minChildEndpointsIPv4", do: nonZero},
		{name: "minChildEndpointsIPv6", do: nonZero},
		{name: "alwaysServe", do: toggle},
	}, dropped("id name type target targetResourceId endpointMonitorStatus etag resourceGroup")...)
}

// toggle converts Enabled and Disabled, also written as booleans.
func toggle(im *importer, n node) any {
	switch strings.ToLower(n.text()) {
	case "true":
		return "Enabled"
	case "false":
		return "Disabled"
	}
	return oneOf("Enabled", "Disabled")(im, n)
}

// endpointOf imports an endpoint that is defined as a separate resource.
func (im *importer) endpointOf(r *resource) {
	e := im.profiles[strings.ToLower(r.parent())]
	if r.parent() == "" || e == nil {
		im.refuse(r.node, "this endpoint belongs to profile %q, which is not imported", importing.Printable(r.parent()))
		return
	}
	im.endpoint(e, r)
}

// endpoint imports an endpoint into its profile.
func (im *importer) endpoint(e *element, r *resource) {
	name, ok := im.resolvedName(r, "endpoint")
	if !ok {
		return
	}
	fields := im.fields(r.properties, endpointFields())
	method := cmp.Or(e.body.Text("trafficRoutingMethod"), "Performance")
	body := table{{"name", name}}
	kind := strings.ToLower(r.kind[strings.LastIndexByte(r.kind, '/')+1:])
	part := &element{at: r.node, name: name}
	if kind == "nestedendpoints" {
		part.nested = im.nestedReferences(r)
	} else {
		im.target(r, kind, &body)
	}
	for _, m := range fields {
		if im.meaningful(r, m, method, part.nested != nil) {
			body = append(body, m)
		}
	}
	part.body = body
	im.addPart(e, part)
}

// meaningful reports whether the profile's routing method uses a property of an
// endpoint. Azure returns some properties for every method, and those that do not apply
// are dropped.
func (im *importer) meaningful(r *resource, m member, method string, nested bool) bool {
	only := map[string]string{
		"weight": "Weighted", "priority": "Priority", "endpointLocation": "Performance", "geoMapping": "Geographic", "subnets": "Subnet",
	}[m.Key]
	switch {
	case only != "" && only != method:
		if m.Key == "geoMapping" || m.Key == "subnets" {
			im.ignore(r.properties.get(m.Key), "not used by the %s routing method", method)
		}
		return false
	case m.Key == "alwaysServe":
		return !nested && m.Value != "Disabled"
	}
	return nested || !strings.HasPrefix(m.Key, "minChild")
}

// nestedReferences lists the names that the profile of a nested endpoint may
// have.
func (im *importer) nestedReferences(r *resource) []string {
	out := []string{}
	if id := r.properties.get("targetResourceId").text(); id != "" && !hasUnresolved(lastName(id)) {
		out = append(out, lastName(id))
	}
	if target := strings.Trim(r.properties.get("target").text(), "."); target != "" && !hasUnresolved(target) {
		label, _, _ := strings.Cut(target, ".")
		out = append(out, target, label)
	}
	return out
}

// webApp returns the default host name of the App Service or deployment slot with the
// given resource ID. It returns "" for other resources and for unresolved names.
func webApp(id string) string {
	kind, names := identityOf(id)
	if kind != "microsoft.web/sites" && kind != "microsoft.web/sites/slots" {
		return ""
	}
	name := strings.ToLower(strings.Join(names, "-"))
	if hasUnresolved(name) {
		return ""
	}
	return name + ".azurewebsites.net"
}

// target converts the host name or address of an endpoint.
func (im *importer) target(r *resource, kind string, body *table) {
	target := r.properties.get("target")
	id := r.properties.get("targetResourceId")
	switch {
	case target.exists() && im.refuseUnresolved(target):
	case strings.ContainsAny(target.text(), ".:"): // a name without a dot is that of a resource
		body.Set("target", strings.TrimSuffix(strings.TrimSpace(target.text()), "."))
	case webApp(id.text()) != "":
		host := webApp(id.text())
		im.change(id, "assuming the app's default host name %s; change target if the app uses a different one", host)
		body.Set("target", host)
	case id.exists() || kind == "azureendpoints":
		im.fail(id, "the endpoint refers to an Azure resource whose host name is not in the file; add a target")
	case strings.TrimSpace(target.text()) != "":
		im.fail(target, "%q is neither a fully qualified host name nor an IP address", importing.Printable(target.text()))
	default:
		im.fail(r.node, "the endpoint has no target")
	}
}

// priorities handles missing and duplicate priorities. It sorts the endpoints by the
// priorities they have and removes the numbers, so that the order of the list applies.
func (im *importer) priorities(e *element) {
	number := func(part *element) int {
		n, _ := intOf(part.body.Get("priority"))
		return n
	}
	seen, broken := map[int]bool{}, false
	for _, part := range e.parts {
		n := number(part)
		broken = broken || n == 0 || seen[n]
		seen[n] = true
	}
	if !broken || len(e.parts) == 0 {
		return
	}
	slices.SortStableFunc(e.parts, func(a, b *element) int { return cmp.Compare(number(a), number(b)) })
	for _, part := range e.parts {
		part.body = part.body.Without("priority")
	}
	if len(seen) > 1 || !seen[0] {
		im.change(e.at, "some priorities are missing or duplicated, so the order of the endpoint list is used instead")
	}
}
