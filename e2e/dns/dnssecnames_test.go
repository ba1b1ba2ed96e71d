//go:build linux

package dns

import (
	"fmt"
	"slices"
	"strings"

	"github.com/miekg/dns"

	"meridian/e2e/harness"
	"meridian/internal/testing/dnstest"
)

// signedProfiles and signedRecords extend the zone of TestZone.
const (
	signedProfiles = `  - name: contoso
    trafficRoutingMethod: Performance
  - name: flat
    trafficRoutingMethod: Priority
    flatten: true
    endpoints: [{name: a, target: www.example.test}]
  - name: japan-only
    trafficRoutingMethod: Geographic
    geographic: strict
    noMatch: nodata
    endpoints: [{name: jp, target: 198.51.100.101, geoMapping: [JP]}]
  - name: japan-alias
    trafficRoutingMethod: Geographic
    geographic: strict
    noMatch: nodata
    endpoints: [{name: jp, target: www.example.test, geoMapping: [JP]}]
  - name: dual
    trafficRoutingMethod: MultiValue
    maxReturn: 2
    endpoints: [{name: four, target: 198.51.100.102}, {name: six, target: "2001:db8::102"}]
  - name: paused
    trafficRoutingMethod: Priority
    endpoints: [{name: a, target: "2001:db8::103"}]
  - name: paused-alias
    trafficRoutingMethod: Priority
    endpoints: [{name: a, target: www.example.test}]
  - name: "*.tenants"
    trafficRoutingMethod: Priority
    endpoints: [{name: a, target: 198.51.100.104}]
  - name: "*.hosted.api.example.test."
    trafficRoutingMethod: Priority
    endpoints: [{name: a, target: www.example.test}]
  - name: pay.inner.api.example.test.
    trafficRoutingMethod: Priority
    endpoints: [{name: a, target: 198.51.100.105}]
  - name: pay.plain.api.example.test.
    trafficRoutingMethod: Priority
    endpoints: [{name: a, target: 198.51.100.105}]
  - name: toggled
    trafficRoutingMethod: Performance
    endpoints: [{name: us, location: West US 2}, {name: eu, location: West Europe}]
`
	signedRecords = `  secure      NS    ns1.secure
  ns1.secure  A     10.53.0.3
  ns1.secure  AAAA  fd53::3
  *.aliases   CNAME chain1
  to-wild     CNAME target.wild
  to-tenant   CNAME a.tenants
  own.tenants TXT   "hides the wildcard"
  to-child    CNAME host.secure
  to-insecure CNAME host.sub
  to-zone     CNAME api.example.test.
  Upper       CNAME MAIL.Gtm.Test.
  types       MX    20 Mail.GTM.test.
  types       MX    10 ZZ.example.test.
  types       TXT   "b" "Quote \" backslash \\ byte \200"
  types       TXT   "a longer text that sorts last"
  types       TXT   ""
  types       PTR   Mail.GTM.test.
  types       SRV   1 2 443 Mail.GTM.test.
  types       NAPTR 10 20 "U" "E2U+sip" "!^(.*)$!sip:\\1@example.test!" .
  types       SSHFP 4 1 00112233445566778899aabbccddeeff00112233
  types       TLSA  3 1 1 00112233445566778899aabbccddeeff00112233445566778899aabbccddeeff
  types       SVCB  1 Mail.GTM.test. port=853
  types       HTTPS 1 . alpn=h2,h3 ipv4hint=198.51.100.90
  types       CAA   0 issue "ca.example.test; note=a\\b"
  types       URI   1 2 "https://example.test/Path"
  types       LOC   52 31 0 N 13 24 0 E 34m
  types       HINFO "Cpu" "Os"
  types       RP    Admin.GTM.test. Types.GTM.test.
`
)

// longestName returns a name of 255 bytes that ends in suffix, and otherwise repeats one byte.
func longestName(fill, suffix string) string {
	name := suffix
	for left := 253 - len(suffix); left > 0; left -= 64 {
		name = strings.Repeat(fill, min(63, left-1)) + "." + name
	}
	return name
}

// signedNames returns a question for every kind of answer and denial.
func signedNames() []resolverCase {
	all := slices.DeleteFunc(names(), func(q resolverCase) bool {
		return slices.Contains([]string{"SOA gtm.test", "NS gtm.test", "DS gtm.test", "A off.gtm.test"}, q.question)
	})
	add := func(status string, count int, data string, questions ...string) {
		for _, q := range questions {
			all = append(all, resolverCase{q, status, []string{data}, count})
		}
	}
	for rrtype := range strings.FieldsSeq("PTR SRV NAPTR SSHFP TLSA SVCB HTTPS CAA URI LOC HINFO RP") {
		add("NOERROR", 1, "", rrtype+" types.gtm.test")
	}
	add("NOERROR", 1, "", "SOA gtm.test", "SOA api.example.test", "DS secure.gtm.test", "CNAME www.gtm.test", "CNAME alias.gtm.test")
	add("NOERROR", 1, "198.51.100.2", "A "+innerZone)
	add("NOERROR", 2, "", "MX types.gtm.test", "A to-zone.gtm.test")
	add("NOERROR", 3, "", "NS gtm.test", "TXT types.gtm.test")
	add("NOERROR", 1, "198.51.100.200", "A flat.gtm.test")
	add("NOERROR", 1, "2001:db8::200", "AAAA flat.gtm.test")
	add("NOERROR", 1, `"token"`, "TXT _acme-challenge.mail.gtm.test")
	add("NOERROR", 1, "198.51.100.210", "A host.secure.gtm.test")
	add("NOERROR", 2, "198.51.100.210", "A to-child.gtm.test", "A to-insecure.gtm.test")
	add("NOERROR", 2, "198.51.100.90", "A uPPer.GTM.test")
	add("NOERROR", 2, "198.51.100.92", "A to-wild.gtm.test")
	add("NOERROR", 4, "198.51.100.91", "A x.aliases.gtm.test")
	add("NOERROR", 1, "198.51.100.72", "A EU.NeStEd.gTm.TeSt")
	add("NOERROR", 1, "target.wild.gtm.test.", "AAAA to-wild.gtm.test")
	add("NOERROR", 0, "", "DS sub.gtm.test", "DS mail.gtm.test", "DNSKEY mail.gtm.test", "NSEC3PARAM gtm.test", "A gtm.test",
		"A wild.gtm.test", "AAAA x.wild.gtm.test", "MX *.wild.gtm.test", "A _acme-challenge.mail.gtm.test", "CNAME priority.gtm.test",
		"A japan-only.gtm.test", "A japan-alias.gtm.test", "CNAME japan-alias.gtm.test")
	add("NOERROR", 1, "198.51.100.104", "A a.tenants.gtm.test", "A a.b.tenants.gtm.test", "A *.tenants.gtm.test")
	add("NOERROR", 2, "198.51.100.104", "A to-tenant.gtm.test")
	add("NOERROR", 2, "198.51.100.200", "A a.hosted.api.example.test")
	add("NOERROR", 1, "198.51.100.105", "A pay."+innerZone, "A pay."+insecureZone)
	add("NOERROR", 0, "", "A tenants.gtm.test", "A own.tenants.gtm.test", "AAAA a.tenants.gtm.test")
	add("NXDOMAIN", 0, "", "A a.own.tenants.gtm.test")
	add("NOERROR", 0, "", "A off.gtm.test") // NXNAME would deny the other types of a disabled profile
	add("NXDOMAIN", 0, "", "A nothing.secure.gtm.test", "A nothing.api.example.test", "A nothing."+innerZone, "DS nothing.gtm.test", `A sub\000.gtm.test`, `A \000.mail.gtm.test`)
	for _, label := range []string{"*", "*x", "x*", "*.x", "MiXeD", `\000`, `a\.b`, `a\009b`, `a\\b`, `\200\255`, strings.Repeat("z", 63)} {
		add("NXDOMAIN", 0, "", "A "+label+".gtm.test")
		add("NOERROR", 1, "198.51.100.92", "A "+label+".wild.gtm.test")
	}
	for _, fill := range []string{"a", `\@`, `\255`} { // their successors are the hard cases of RFC 4471
		add("NXDOMAIN", 0, "", "A "+longestName(fill, "gtm.test"))
		add("NOERROR", 1, "198.51.100.92", "A "+longestName(fill, "wild.gtm.test"))
	}
	return all
}

// secure reports whether the answer has a chain of trust once our zones have DS records.
func (q *resolverCase) secure() bool {
	return !strings.HasSuffix(q.question, ".sub.gtm.test") && !strings.HasSuffix(q.question, "."+insecureZone) && !strings.Contains(q.question, "to-insecure")
}

// differsSigned compares a validator's reply with the expected one. It ignores signatures, and
// treats a compact denial with NXNAME as NXDOMAIN (RFC 9824).
func (q *resolverCase) differsSigned(m *dns.Msg, mustValidate bool) string {
	plain := m.Copy()
	plain.Answer = slices.DeleteFunc(plain.Answer, func(rr dns.RR) bool { return rr.Header().Rrtype == dns.TypeRRSIG })
	plain.Ns = nil
	for _, nsec := range recordsOf[*dns.NSEC](m.Ns) {
		if slices.Contains(nsec.TypeBitMap, dns.TypeNXNAME) {
			plain.Rcode = dns.RcodeNameError
		}
	}
	packed, err := plain.Pack()
	if err != nil {
		return err.Error()
	}
	text, err := dnstest.Show(packed)
	if err != nil {
		return err.Error()
	}
	problem := q.differs(harness.Reply{Text: text})
	if problem == "" && mustValidate && m.AuthenticatedData != q.secure() {
		return fmt.Sprintf("got AD %t, want %t", m.AuthenticatedData, q.secure())
	}
	return problem
}
