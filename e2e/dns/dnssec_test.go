//go:build linux

package dns

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/miekg/dns"

	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
)

// TestDNSSECAnswers has Unbound, BIND, delv and DNSViz validate every kind of answer and denial
// from each of three nodes. The TTLs are long, so that denials stay in the caches. PowerDNS
// Recursor does the same with all nodes together.
func TestDNSSECAnswers(t *testing.T) {
	harness.Parallel(t)
	hosttest.Need(t, "delv", "dnsviz")
	w := newSignedHierarchy(t, 600)
	w.startNodes(t, "{enabled: true, keyTTL: 5s, cacheTime: 1s, propagationDelay: 0s, checkInterval: 1s}")
	w.publishDS(t)
	w.startValidators(t, nameServerNumbers()...)
	for _, v := range w.validators {
		t.Run(v.String(), func(t *testing.T) { w.validateAll(t, v) })
		if v.program == "unbound" {
			t.Run("delv through "+v.String(), func(t *testing.T) { w.delv(t, v) })
		}
	}
	t.Run("pdns_recursor", func(t *testing.T) { w.validateAll(t, w.startRecursor(t)) })
	t.Run("dnsviz", w.dnsviz)
	t.Run("denials and other clients", w.denialsAllowOtherClients)
	t.Run("denials and later changes", w.denialsAllowLaterChanges)
	t.Run("denials are reused", w.denialsAreReused)
}

// publishDS gives the parents the DS records that `meridian dnssec ds` prints.
func (w *signedHierarchy) publishDS(t *testing.T) {
	t.Helper()
	for zone := range parentZones() {
		cds := w.awaitCDS(t, zone, "")
		out := w.meridian(t, "dnssec", "ds", zone)
		record, err := dns.NewRR(out)
		ds, ok := record.(*dns.DS)
		if !ok || !strings.EqualFold(ds.Digest, cds.Digest) {
			t.Fatalf("dnssec ds: got %q (%v), want the digest of %v", out, err, cds)
		}
		w.setDS(t, zone, ds)
	}
	w.awaitCDS(t, innerZone, "")
}

// validates checks a validator's reply, including its AD bit.
func (w *signedHierarchy) validates(t *testing.T, v validator, q resolverCase) {
	t.Helper()
	m, err := w.query(v.number, q.question)
	if err != nil {
		t.Fatalf("%v: %s: %v", v, q.question, err)
	}
	if problem := q.differsSigned(m, true); problem != "" {
		t.Errorf("%v: %s: %s\n%v", v, q.question, problem, m)
	}
}

// authenticated checks only that a validator sets the AD bit.
func (w *signedHierarchy) authenticated(t *testing.T, v validator, question string) {
	t.Helper()
	if m, err := w.query(v.number, question); err != nil || !m.AuthenticatedData {
		t.Errorf("%v: %s: got %v, want the AD bit\n%v", v, question, err, m)
	}
}

// validateAll first asks for a type that no name has, so that the validator has cached a denial
// for each name when it is asked for the real types.
func (w *signedHierarchy) validateAll(t *testing.T, v validator) {
	for _, name := range []string{"dual", "mail", "any.wild", "any", "ent", "japan-only"} {
		w.authenticated(t, v, "ANY "+name+".gtm.test")
	}
	for _, q := range signedNames() {
		if name := strings.Fields(q.question)[1]; q.secure() && name != "sub.gtm.test" {
			w.authenticated(t, v, "TYPE999 "+name)
		}
	}
	for _, q := range signedNames() {
		w.validates(t, v, q)
	}
	for _, question := range []string{"DNSKEY gtm.test", "CDS gtm.test", "CDNSKEY gtm.test", "NSEC ns2.gtm.test", "NSEC absent.gtm.test"} {
		w.validates(t, v, resolverCase{question, "NOERROR", []string{""}, 1})
	}
}

// delv validates from the root. It cannot follow referrals, so it fetches the records through a
// resolver, with the CD bit.
func (w *signedHierarchy) delv(t *testing.T, through validator) {
	for _, q := range signedNames() {
		rrtype, name, _ := strings.Cut(q.question, " ")
		var out string
		var err error
		w.ns.Inside(t, func() {
			out, err = hosttest.Attempt(t, "delv", "@"+v4(through.number), "-a", w.dir+"/anchor.conf", "+cdflag", "-t",
				rrtype, "-q", name)
		})
		want := "fully validated"
		if !q.secure() {
			want = "unsigned answer"
		}
		failed := strings.Contains(out, "resolution failed") && !strings.Contains(out, "resolution failed: ncache")
		if err != nil || failed || !strings.Contains(out, want) || q.secure() && strings.Contains(out, "unsigned answer") {
			t.Errorf("%s: got %v, want %q\n%s", q.question, err, want, out)
		}
	}
}

// dnsviz queries all nodes, and must find no errors or warnings.
func (w *signedHierarchy) dnsviz(t *testing.T) {
	names := []string{"gtm.test", "api.example.test", innerZone}
	for label := range strings.FieldsSeq("contoso weighted multivalue flat alias chain1 x.wild ent off japan-only nx host.secure") {
		names = append(names, label+".gtm.test")
	}
	probed := w.dir + "/probe.json"
	hosttest.Run(t, w.ns.Command(append([]string{"dnsviz", "probe", "-A", "-4", "-a", ".", "-x", ".:a.root=" + v4(atRoot), "-o", probed}, names...)...)...)
	report := hosttest.Run(t, w.ns.Command("dnsviz", "print", "--allow-private", "-t", w.dir+"/anchor.key", "-r",
		probed)...)
	for _, name := range names {
		if !strings.Contains(report, "\n"+name) {
			t.Errorf("the report lacks %s", name)
		}
	}
	// A secure item is marked [.], and errors and warnings begin with E: and W:.
	marks := regexp.MustCompile(`\[.*?\]|\s[EW]:.*`).FindAllString(report, -1)
	if marks = slices.Compact(marks); !slices.Equal(marks, []string{"[.]"}) {
		t.Errorf("got %q, want only secure items\n%s", marks, report)
	}
}

// denialsAllowOtherClients checks that the denial of one type, sent to a client without a
// matching endpoint, lists the type that clients in Japan get.
func (w *signedHierarchy) denialsAllowOtherClients(t *testing.T) {
	for _, number := range nameServerNumbers() {
		for _, name := range []string{"japan-only.gtm.test", "japan-alias.gtm.test"} {
			if got := w.ask(t, at(number), "A "+name+" +subnet=203.0.113.0/28"); len(got.Answers()) != 1 {
				t.Errorf("%s from Japan: got %s, want one record", name, got.Text)
			}
			m, err := w.query(number, "AAAA "+name)
			if err != nil {
				t.Fatal(err)
			}
			if nsec := recordsOf[*dns.NSEC](m.Ns); len(nsec) != 1 || !slices.Contains(nsec[0].TypeBitMap, dns.TypeA) {
				t.Errorf("got %v, want an NSEC record that lists type A", m)
			}
		}
	}
}

// denialsAllowLaterChanges caches the denial of one type while a name has no IPv6 address, and
// expects the address as soon as it is back.
func (w *signedHierarchy) denialsAllowLaterChanges(t *testing.T) {
	for _, tc := range []struct {
		kind, object, address string
		records               int
	}{
		{"endpoint", "dual/six", "2001:db8::102", 1},
		{"profile", "paused", "2001:db8::103", 1},
		{"profile", "paused-alias", "2001:db8::200", 2},
	} {
		name, _, _ := strings.Cut(tc.object, "/")
		w.change(t, tc.kind, "disable", tc.object)
		for _, v := range w.validators {
			w.authenticated(t, v, "MX "+name+".gtm.test")
		}
		w.change(t, tc.kind, "enable", tc.object)
		for _, v := range w.validators {
			w.validates(t, v, resolverCase{"AAAA " + name + ".gtm.test", "NOERROR", []string{tc.address}, tc.records})
		}
	}
}

// denialsAreReused shows that aggressive caching was in effect: with all nodes stopped, Unbound
// denies a type that nobody has asked for. BIND does not reuse minimal NSEC records.
func (w *signedHierarchy) denialsAreReused(t *testing.T) {
	v := w.validators[0]
	w.authenticated(t, v, "TYPE998 ns3.gtm.test")
	for _, n := range w.nodes {
		n.Kill()
	}
	w.validates(t, v, resolverCase{"TYPE997 ns3.gtm.test", "NOERROR", nil, 0})
}
