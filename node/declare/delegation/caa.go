package delegation

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/miekg/dns"

	"meridian/admin/api"
	"meridian/configs"
	"meridian/internal/network/dnswire"
)

// CAAIdentity returns the names of a certificate authority in CAA records, of which there is at least one. It
// also returns the URL of the service's account, or "" if that is not known.
// If it fails, as when the authority's directory lists no caaIdentities, a name with CAA records is not checked.
type CAAIdentity func(context.Context, *configs.Certificates) (names []string, account string, err error)

// issuer holds the results of a CAAIdentity.
type issuer struct {
	names   []string
	account string
	err     error
}

// caaCritical is the flag of a property that an authority must understand (RFC 8659 §4.1).
const caaCritical = 128

// checkCAA checks the nearest CAA records at or above a host. It follows CNAME records, but does not continue
// with the parents of their targets (RFC 8659 §3).
// If a profile answers with CNAME records, only the CAA records of one of its targets are read.
func (h *hostLookup) checkCAA(ctx context.Context, host string, ca func() issuer) finding {
	host, wildcard := strings.CutPrefix(host, "*.")
	name, err := dnswire.ParseName(host + ".")
	if err != nil {
		return notChecked("%v", err)
	}
	for ; name != "."; name = name.Parent() {
		records, err := h.resolve(ctx, name, dns.TypeCAA)
		if err != nil {
			return notChecked("%v", err)
		}
		if len(records) > 0 {
			f := evaluateCAA(records, wildcard, ca)
			f.detail = fmt.Sprintf("the CAA records of %s %s", records[0].Name, f.detail)
			return f
		}
	}
	return passed("has no CAA records")
}

// evaluateCAA decides whether a set of records allows a certificate. It calls identify only if they restrict it.
func evaluateCAA(records []dnswire.Record, wildcard bool, identify func() issuer) finding {
	values, known := map[string][]string{}, []string{"issue", "issuewild", "iodef", "issuemail", "issuevmc"}
	for _, r := range records {
		caa, ok := r.RR.(*dns.CAA)
		if !ok {
			return notChecked("cannot be read")
		}
		tag := strings.ToLower(caa.Tag)
		if caa.Flag&caaCritical != 0 && !slices.Contains(known, tag) {
			return warning("forbid every CA that does not know the critical property %q", caa.Tag)
		}
		values[tag] = append(values[tag], caa.Value)
	}
	tag := "issue"
	if wildcard && len(values["issuewild"]) > 0 {
		tag = "issuewild"
	}
	if len(values[tag]) == 0 {
		return passed("allow every CA")
	}
	ca := identify()
	if ca.err != nil {
		return notChecked("restrict certificates, and the name of your CA is unknown: %v", ca.err)
	}
	best := warning("forbid your CA; add the record: CAA 0 %s %q", tag, ca.names[0])
	for _, value := range values[tag] {
		name, parameters, _ := strings.Cut(value, ";")
		if !slices.ContainsFunc(ca.names, func(n string) bool { return strings.EqualFold(n, strings.TrimSpace(name)) }) {
			continue
		}
		if f := ca.evaluateParameters(parameters); f.result == api.HostOK || best.result == api.HostWarning {
			best = f
		}
	}
	return best
}

// evaluateParameters checks the parameters of a property that names the authority (RFC 8657).
func (ca issuer) evaluateParameters(text string) finding {
	parameters := map[string]string{}
	if strings.TrimSpace(text) != "" {
		for parameter := range strings.SplitSeq(text, ";") {
			key, value, found := strings.Cut(parameter, "=")
			key, value = strings.ToLower(strings.TrimSpace(key)), strings.TrimSpace(value)
			if _, repeated := parameters[key]; repeated || !found || key == "" || strings.Contains(key+value, " ") {
				return warning("have a malformed or repeated parameter in %q", text)
			}
			parameters[key] = value
		}
	}
	methods, limitsMethods := parameters["validationmethods"]
	account, limitsAccount := parameters["accounturi"]
	switch {
	case limitsMethods && !slices.Contains(strings.Split(methods, ","), "dns-01"):
		return warning("allow only the validation methods %q; add dns-01", methods)
	case limitsAccount && ca.account == "":
		return notChecked("allow only the account %q, and this node does not know Meridian's account yet", account)
	case limitsAccount && account != ca.account:
		return warning("allow only the account %q; add a record with accounturi=%s", account, ca.account)
	}
	return passed("allow %s", ca.names[0])
}
