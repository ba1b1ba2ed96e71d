package zonecompare

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/miekg/dns"

	"meridian/internal/network/dnswire"
)

// Answer is a reply without the parts in which correct servers may differ.
type Answer struct {
	Rcode   string   `json:"rcode"`
	TTL     uint32   `json:"ttl"`
	Records []string `json:"records,omitempty"` // type and data, sorted

	types    []uint16
	referral bool
	scoped   bool // the server says that the answer depends on the client subnet
}

func (a Answer) String() string {
	switch {
	case len(a.Records) > 0:
		return fmt.Sprintf("%s (TTL %d)", strings.Join(a.Records, ", "), a.TTL)
	case a.Rcode == "NOERROR":
		return "no records"
	}
	return a.Rcode
}

func (a Answer) isAlias() bool { return slices.Contains(a.types, dns.TypeCNAME) }

// newAnswer keeps only the records of the queried name. The target of a CNAME is compared under
// its own name, and servers differ in how far they follow it.
func newAnswer(m *dns.Msg, origin, name dnswire.Name, rrtype uint16) (Answer, error) {
	a := Answer{Rcode: dns.RcodeToString[m.Rcode], scoped: dnswire.SubnetScope(m) > 0}
	if m.Rcode != dns.RcodeSuccess && m.Rcode != dns.RcodeNameError {
		return a, fmt.Errorf("the server answered %s", a.Rcode)
	}
	wanted := func(owner dnswire.Name, t uint16) bool {
		return owner == name && (t == rrtype || t == dns.TypeCNAME || rrtype == dns.TypeANY)
	}
	if m.Authoritative {
		a.add(m.Answer, wanted)
		return a, nil
	}
	a.referral = true
	glue := a
	a.add(m.Ns, func(owner dnswire.Name, t uint16) bool {
		return t == dns.TypeNS && owner != origin && owner.IsSubdomainOf(origin)
	})
	if len(a.Records) == 0 {
		return a, errors.New("the answer is not authoritative")
	}
	if glue.add(m.Extra, wanted); len(glue.Records) > 0 {
		return glue, nil
	}
	return a, nil
}

func (a *Answer) add(section []dns.RR, wanted func(dnswire.Name, uint16) bool) {
	for _, rr := range section {
		h := rr.Header()
		if owner, err := dnswire.ParseName(h.Name); err == nil && wanted(owner, h.Rrtype) {
			a.Rcode, a.TTL, a.types = "NOERROR", max(a.TTL, h.Ttl), append(a.types, h.Rrtype)
			a.Records = append(a.Records, dnswire.TypeName(h.Rrtype)+" "+canonicalData(rr))
		}
	}
	slices.Sort(a.Records)
	a.Records = slices.Compact(a.Records)
}

// canonicalData returns the data of a record with its domain names in lower case.
func canonicalData(rr dns.RR) string {
	record := dnswire.Record{RR: rr}
	switch r := rr.(type) {
	case *dns.NAPTR:
		r.Replacement = strings.ToLower(r.Replacement)
	case *dns.SVCB:
		r.Target = strings.ToLower(r.Target)
	case *dns.HTTPS:
		r.Target = strings.ToLower(r.Target)
	case *dns.NS, *dns.CNAME, *dns.SOA, *dns.PTR, *dns.MX, *dns.SRV, *dns.DNAME, *dns.RP, *dns.AFSDB, *dns.KX,
		*dns.RT, *dns.PX, *dns.LP, *dns.MB, *dns.MG, *dns.MR, *dns.MINFO:
		return strings.ToLower(record.Data())
	}
	return record.Data()
}

// differenceKind returns the value of Difference.Kind, or "" if the answers are equivalent.
// The order of records does not matter. Callers ignore the TTL of a flattened profile.
func differenceKind(old, ours Answer, ignoreTTL bool) string {
	switch {
	case len(old.Records) > 0 && len(ours.Records) == 0:
		return "missing"
	case len(old.Records) == 0 && len(ours.Records) > 0:
		return "extra"
	case old.Rcode != ours.Rcode:
		return "rcode"
	case !slices.Equal(old.Records, ours.Records):
		return "data"
	case old.TTL != ours.TTL && !ignoreTTL:
		return "ttl"
	}
	return ""
}
