package dnsimport

import (
	"regexp"
	"strings"

	"meridian/internal/network/dnswire"
)

// cloudflareTTL is the TTL that Cloudflare serves for records whose TTL is automatic.
const cloudflareTTL = 300

// dialect says which product wrote a zone file, where that changes its meaning.
type dialect struct {
	cloudflare, azure, aws, goDaddy, digitalOcean bool

	transfer bool // output of dig axfr, which must end with a second SOA record
}

// header returns the part of a file in which exports identify themselves.
func header(text string) string { return text[:min(len(text), 4096)] }

func dialectOf(text string) dialect {
	has := func(pattern string) bool { return regexp.MustCompile(pattern).MatchString(header(text)) }
	servedBy := func(domain string) bool { return has(`(?m)^[^;\n]*\sSOA\s+\S+` + regexp.QuoteMeta(domain)) }
	return dialect{
		cloudflare:   strings.Contains(text, "cf_tags=") || servedBy(".cloudflare.com") || has(`;; Domain:.*\n;; Exported:`),
		azure:        has(`Exported zone file from Azure`),
		aws:          servedBy(".awsdns-"),
		goDaddy:      servedBy(".domaincontrol.com"),
		digitalOcean: servedBy(".digitalocean.com"),
		transfer:     has(`(?i)<<>> DiG .*\baxfr\b`) && !has(`\+onesoa`),
	}
}

// unescape converts a provider's spelling of a name. Route 53 writes a wildcard as an octal escape,
// which a zone file would read as "4", and GoDaddy ends some relative names with ".@".
func (d dialect) unescape(name string) string {
	name = strings.TrimSuffix(name, ".@")
	if d.aws {
		return strings.ReplaceAll(name, `\052`, "*")
	}
	return name
}

// applyDialect gives a record the meaning that it has at its provider.
func (z *zoneReader) applyDialect(r *fileRecord, e dnswire.Entry) {
	if z.cloudflare && r.ttl == 1 {
		r.ttl, z.automaticTTL = cloudflareTTL, true
	}
	if z.cloudflare && r.rrtype == "MX" && strings.HasSuffix(strings.Join(r.fields, " "), ".mx.cloudflare.net.") {
		r.difference = "Cloudflare Email Routing may stop when the zone leaves Cloudflare; move the mail first"
	}
	if z.aws && hasOctalEscape(z.unescape(e.Fields[0])+" "+strings.Join(r.fields, " ")) {
		r.difference = "escapes are read as decimal, but Route 53 may have written them in octal; check them, or use `meridian import route53`"
	}
	if r.rrtype == "TXT" && len(r.fields) > 0 {
		z.readUnquotedText(r, e.Text)
	}
	if z.azure && r.rrtype == "NAPTR" {
		r.readAzureNAPTR(e.Text)
	}
}

// readAzureNAPTR adds the quotes that Azure's exporter omits. It separates the fields with single
// spaces, even empty ones, and does not escape them. line is the record as written.
func (r *fileRecord) readAzureNAPTR(line string) {
	const flags, expression, replacement = 2, 4, 5
	_, data, _ := strings.Cut(line, " NAPTR ")
	fields := strings.Split(strings.TrimSpace(data), " ")
	if len(fields) != replacement+1 || strings.Contains(data, `"`) {
		return
	}
	if fields[expression] == "EMPTY" { // a placeholder, because an expression needs delimiters
		fields[expression] = ""
	}
	for i := flags; i <= expression; i++ {
		fields[i] = `"` + strings.ReplaceAll(fields[i], `\`, `\\`) + `"`
	}
	fields[replacement] = strings.TrimSuffix(fields[replacement], ".") + "."
	r.fields = fields
	r.difference = "the fields have no quotes, so they are read literally, as Azure exports them"
}

// isGdnsdType reports whether records of a type get their data from a plugin of gdnsd.
func isGdnsdType(rrtype string) bool { return rrtype == "DYNA" || rrtype == "DYNC" }

// readUnquotedText repairs or reports a TXT record that lacks quotes. line is the record as written.
// DigitalOcean can omit the quotes, and the rest of the line is then the text. Other files are read as BIND
// reads them, so the text is split at spaces and ends at a semicolon.
func (z *zoneReader) readUnquotedText(r *fileRecord, line string) {
	_, text, found := strings.Cut(line, " IN TXT ")
	if z.digitalOcean && found && !strings.ContainsAny(r.fields[0][:1], `"\`) {
		r.fields = []string{`"` + strings.ReplaceAll(strings.TrimSpace(text), `"`, `\"`) + `"`}
		r.difference = "the text has no quotes, so the rest of the line is read as one string, as DigitalOcean exports it"
	} else if r.isUnquotedText() && (len(r.fields) > 1 || strings.Contains(r.comment, "=")) {
		z.notes = append(z.notes, r.note("the text has no quotes, so it is split at spaces and ends at a semicolon; add quotes if that is not intended"))
	}
}

// hasOctalEscape reports whether text has a backslash that is followed by three octal digits.
func hasOctalEscape(text string) bool {
	for _, rest := range strings.Split(strings.ReplaceAll(text, `\\`, ""), `\`)[1:] {
		if len(rest) >= 3 && strings.Trim(rest[:3], "01234567") == "" {
			return true
		}
	}
	return false
}

// qualifyTargets handles targets such as "mail.example.net", which look like full names but lack the
// trailing dot. The standard appends the origin, but some providers export full names in this way.
// The dot is always added for Azure DNS. For Route 53 and GoDaddy, it is added only if the target does not
// lead into an existing part of the zone.
func (z *zoneReader) qualifyTargets() {
	exists, hasChildren := z.names()
	targetField := map[string]int{"CNAME": 0, "NS": 0, "PTR": 0, "HTTPS": 1, "SVCB": 1, "MX": 1, "SOA": 1, "SRV": 3}
	for _, r := range z.records {
		i, hasTarget := targetField[r.rrtype]
		if !hasTarget || i >= len(r.fields) || r.origin == dnswire.Root {
			continue
		}
		target := r.fields[i]
		dot := strings.LastIndexByte(target, '.')
		relative, err := r.origin.Resolve(target)
		if err != nil || dot < 0 || dot == len(target)-1 {
			continue
		}
		subtree, _ := r.origin.Resolve(target[dot+1:])
		ambiguous := "the target has no trailing dot, so it means " + string(relative) + "; add a dot if it is a full name"
		switch omitsDots := z.aws || z.goDaddy; {
		case z.azure, omitsDots && !hasChildren[subtree]:
			r.fields[i] += "."
			r.difference = "a name without a trailing dot is read as a full name, as the provider stores it"
		case exists[relative], r.rrtype == "SOA":
		case omitsDots:
			r.difference = ambiguous
		default:
			z.notes = append(z.notes, r.note(ambiguous))
		}
	}
}

// names returns the names that have records, and those that have names below them or are delegated.
func (z *zoneReader) names() (exists, hasChildren map[dnswire.Name]bool) {
	exists, hasChildren = map[dnswire.Name]bool{}, map[dnswire.Name]bool{dnswire.Root: true}
	for _, r := range z.records {
		exists[r.owner] = true
		name := r.owner
		if r.rrtype != "NS" && name != dnswire.Root {
			name = name.Parent()
		}
		for ; !hasChildren[name]; name = name.Parent() {
			hasChildren[name] = true
		}
	}
	return exists, hasChildren
}

// isProxied reports whether a record's comment says that Cloudflare proxies it.
// An export without cf_tags comments does not say which records are proxied.
func isProxied(comment string) bool { return strings.Contains(comment, "cf-proxied:true") }

// allowsSharedCNAME reports whether the provider serves a CNAME beside other records of its name.
// Cloudflare does. The importer flattens such a CNAME, so that records such as MX can stay.
func (d dialect) allowsSharedCNAME(r *fileRecord) bool { return d.cloudflare || isProxied(r.comment) }

// applyCloudflareTags reports the Cloudflare features that a record's comment names.
// Tunnels and placeholder origins, such as 192.0.2.1 and 100::, are unsupported because they work only
// through the proxy.
func (g *Group) applyCloudflareTags(comment, data string) {
	switch proxied := isProxied(comment); {
	case proxied && (data == "100::" || strings.HasSuffix(data, ".cfargotunnel.com.")):
		g.Refuse("%s can be reached only through Cloudflare's proxy", data)
	case proxied && (data == "192.0.2.0" || data == "192.0.2.1"):
		g.Refuse("%s is a placeholder for a redirect or Worker at Cloudflare; add a record for a server that replaces it", data)
	case proxied:
		g.Approximate("proxied by Cloudflare; clients will connect directly to the origin, without Cloudflare's certificate, cache and firewall")
	case strings.Contains(comment, "cf-flatten-cname"):
		g.Approximate("flattened by Cloudflare; below the apex, Meridian answers with the CNAME")
	}
}
