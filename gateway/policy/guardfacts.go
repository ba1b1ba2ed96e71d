package policy

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"net/http"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"meridian/routing"
)

// accessFacts is what Program.Guards needs to know about an element.
type accessFacts struct {
	guards   []Guard // without Name and When
	inBranch bool    // the guards count only under a condition; otherwise the response is the API's own
	isGentle bool    // the refusal may have other reasons than access
	write    write
	branches []branchFacts
}

// write is a change to the request or to a variable.
type write struct {
	target string // in lower case, as the text of a reader would mention it; empty if it can affect every check
	text   string // empty if the element changes nothing
}

type branchFacts struct{ name, condition string }

// accessOf returns nil for an element that matters only through its nested steps, if at all.
func (c *compiler) accessOf(e *element) *accessFacts {
	if c.section != inbound && c.section != backend || c.response {
		return nil
	}
	return factsOf(e)
}

func factsOf(e *element) *accessFacts {
	writes := func(target string) *accessFacts { return &accessFacts{write: write{target, e.canonical()}} }
	switch e.name {
	case "choose":
		return &accessFacts{branches: branchesOf(e)}
	case "ip-filter":
		return &accessFacts{guards: addressGuards(e)}
	case "check-header", "validate-client-certificate", "validate-jwt", "validate-azure-ad-token":
		return credentialFacts(e)
	case "return-response", "mock-response":
		return responseFacts(e)
	case "set-header", "set-query-parameter", "set-variable":
		return writes(e.attribute("name").target())
	case "send-request", "cache-lookup-value":
		return writes(cmp.Or(e.attribute("response-variable-name"), e.attribute("variable-name")).target())
	case "authentication-basic", "authentication-managed-identity":
		return writes(cmp.Or(e.attribute("output-token-variable-name").target(), `"authorization"`))
	case "rewrite-uri":
		return writes(".url")
	case "set-method", "set-body":
		return writes("." + strings.TrimPrefix(e.name, "set-"))
	case "send-one-way-request":
		return &accessFacts{}
	}
	return nil
}

// target returns the write.target for the name in an attribute.
func (a *attribute) target() string {
	if name, ok := a.literal(); ok {
		return `"` + strings.ToLower(strings.TrimSpace(name)) + `"`
	}
	return ""
}

func branchesOf(choose *element) (out []branchFacts) {
	for i, child := range choose.children {
		if child.name == "otherwise" {
			out = append(out, branchFacts{name: child.name})
		} else {
			out = append(out, branchFacts{fmt.Sprintf("when[%d]", i+1), child.canonicalTag()})
		}
	}
	return out
}

// responseFacts finds the responses that deny access, may send the client to a sign-in page, or pass on the
// decision of another server.
func responseFacts(e *element) *accessFacts {
	out, code := &accessFacts{}, e.attribute("status-code")
	for _, child := range e.children {
		code = cmp.Or(child.attribute("code"), code)
	}
	text, constant := code.literal()
	switch status, _ := strconv.Atoi(strings.TrimSpace(text)); {
	case status/100 == 4 && status != http.StatusTooManyRequests:
		return &accessFacts{guards: []Guard{{}}, isGentle: status != http.StatusUnauthorized && status != http.StatusForbidden}
	case status == http.StatusFound, status == http.StatusSeeOther, status == http.StatusTemporaryRedirect:
		out = &accessFacts{guards: []Guard{{Test: redirects}}, inBranch: true, isGentle: true}
	case !constant && cmp.Or(code, e.attribute("response-variable-name")) != nil:
		out = &accessFacts{guards: []Guard{{Test: e.canonical()}}, inBranch: true}
	}
	if strings.Contains(strings.ToLower(e.canonical()), "variable") { // it may return what it has fetched
		out.write = write{"", e.canonical()}
	}
	return out
}

// addressGuards returns one guard for a list of allowed addresses, and one for each forbidden entry.
func addressGuards(e *element) (out []Guard) {
	action, constant := e.attribute("action").literal()
	var listed []Range
	for _, child := range e.children {
		first, last, err := addressLimits(child)
		constant = constant && err == nil
		family := strconv.FormatBool(first.Is6())
		listed = append(listed, Range{family + string(first.AsSlice()), Only(family + string(last.AsSlice())).To})
	}
	switch {
	case !constant:
		return []Guard{{Test: e.canonical()}}
	case strings.EqualFold(strings.TrimSpace(action), "allow"):
		return []Guard{{Test: e.name, Allowed: listed}}
	}
	for _, r := range listed {
		out = append(out, Guard{Test: e.name, Allowed: []Range{{"", r.From}, AtLeast(r.To)}})
	}
	return out
}

// addressLimits returns the first and the last address of an entry in an <ip-filter>.
func addressLimits(e *element) (first, last netip.Addr, err error) {
	text := canonicalParts(e.parts)
	if network, err := netip.ParsePrefix(text); err == nil {
		return network.Addr(), routing.LastAddr(network), nil
	}
	from, _ := e.attribute("from").literal()
	to, _ := e.attribute("to").literal()
	last, _ = parseAddress(cmp.Or(to, text)) // the compiler has checked the pair
	first, err = parseAddress(cmp.Or(from, text))
	return first, last, err
}

// credentialFacts splits the check of a header, a token or a certificate into one guard for each of its lists.
func credentialFacts(e *element) *accessFacts {
	out, test, lists := &accessFacts{}, e.canonicalTag(), map[string][]Range{}
	if ignored, _ := e.attribute("ignore-error").literal(); strings.EqualFold(strings.TrimSpace(ignored), "true") {
		return out
	}
	if e.name == "validate-azure-ad-token" {
		test += `"Authorization"` // where it looks by default
	}
	if variable := e.attribute("output-token-variable-name"); variable != nil {
		out.write = write{variable.target(), test}
	}
	out.guards = append([]Guard{{Test: test}}, strictnessGuards(test, e)...)
	allow := func(list string, values ...*element) {
		for _, v := range values {
			lists[list] = append(lists[list], Only(v.canonical()))
		}
	}
	for _, child := range e.children {
		switch child.name {
		case "value":
			allow("values", child)
		case "openid-config":
			allow("issuer-signing-keys", child)
			if !isMultiTenant(child.canonical()) { // without a list of issuers, it accepts them all
				allow("issuers", child)
			}
		case "backend-application-ids":
			allow("audiences", child.children...)
		case "required-claims":
			out.guards = append(out.guards, claimGuards(test, child.children)...)
		case "decryption-keys": // the token inside is checked like any other
		default:
			allow(child.name, child.children...)
		}
	}
	if lists["audiences"] != nil {
		out.guards = append(out.guards, Guard{Test: test + `<claim match="any" name="aud">`})
	}
	for _, name := range slices.Sorted(maps.Keys(lists)) {
		// What an expression in the list reads is an input of the test.
		out.guards = append(out.guards, Guard{Test: test + name + expressionsIn(lists[name]), Allowed: lists[name]})
	}
	return out
}

// strictnessGuards returns those of the attributes that canonicalTag leaves out.
func strictnessGuards(test string, e *element) (out []Guard) {
	if scheme := e.attribute("require-scheme"); scheme != nil {
		out = append(out, Guard{Test: test + scheme.name + canonicalParts(scheme.parts)})
	}
	skew := "0"
	if a := e.attribute("clock-skew"); a != nil {
		skew = canonicalParts(a.parts)
	}
	if seconds, err := strconv.ParseUint(skew, 10, 32); err == nil {
		return append(out, Guard{Test: test + "skew", Allowed: []Range{{"", fmt.Sprintf("%010d", seconds+1)}}})
	}
	return append(out, Guard{Test: test + "skew" + skew})
}

func expressionsIn(values []Range) string {
	var out strings.Builder
	for _, v := range values {
		if strings.Contains(v.From, "context.") {
			out.WriteString(v.From)
		}
	}
	return out.String()
}

func claimGuards(test string, claims []*element) (out []Guard) {
	for _, claim := range claims {
		g := Guard{Test: test + claim.canonicalTag()}
		match, _ := claim.attribute("match").literal()
		for _, v := range claim.children {
			if strings.EqualFold(strings.TrimSpace(match), "all") || claim.attribute("match") == nil {
				out = append(out, Guard{Test: g.Test + v.canonical()})
			} else {
				g.Allowed = append(g.Allowed, Only(v.canonical()))
			}
		}
		g.Test += expressionsIn(g.Allowed)
		out = append(out, g)
	}
	return out
}

// canonical returns the text of an element without comments, layout and the attributes that only word a refusal.
func (e *element) canonical() string {
	var out strings.Builder
	out.WriteString(e.canonicalTag() + canonicalParts(e.parts))
	for _, child := range e.children {
		out.WriteString(child.canonical())
	}
	return out.String() + "</>"
}

func (e *element) canonicalTag() string {
	var attributes []string
	for _, a := range e.attributes {
		value := canonicalParts(a.parts)
		_, constant := a.literal()
		switch {
		case slices.Contains([]string{"id", "output-token-variable-name", "require-scheme", "clock-skew"}, a.name),
			strings.HasPrefix(a.name, "failed-"), strings.HasPrefix(a.name, "require-") && strings.EqualFold(value, "true"):
			continue
		case constant && (a.name == "header-name" || a.name == "name" && e.name == "check-header"):
			value = strings.ToLower(value)
		}
		attributes = append(attributes, " "+a.name+`="`+value+`"`)
	}
	slices.Sort(attributes)
	return "<" + e.name + strings.Join(attributes, "") + ">"
}

func canonicalParts(parts []part) string {
	var out strings.Builder
	for _, p := range parts {
		if p.code != nil {
			out.WriteString("@" + withoutLayout(strings.ReplaceAll(p.code.raw, "&quot;", `"`)))
		} else {
			out.WriteString(p.text.value)
		}
	}
	return strings.TrimSpace(out.String())
}

// withoutLayout removes the white space outside the strings of an expression.
func withoutLayout(code string) string {
	pieces := strings.Split(code, `"`)
	for i := 0; i < len(pieces); i += 2 {
		pieces[i] = strings.Join(strings.Fields(pieces[i]), "")
	}
	return strings.Join(pieces, `"`)
}

func digest(text string) string { return fmt.Sprintf("%.16x", sha256.Sum256([]byte(text))) }
