//go:build linux

package dns

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"

	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
)

// TestDNSSECForeignKeys moves a signed zone from BIND as the migration guide describes, without
// sharing private keys. Validating resolvers must accept every answer once both
// providers have exchanged their public keys.
func TestDNSSECForeignKeys(t *testing.T) {
	harness.Parallel(t)
	hosttest.NeedRoot(t)
	hosttest.Need(t, "delv")
	const zone, ours = "gtm.test.", "14"
	w := newSignedHierarchy(t, shortTTL)
	key, keyFile := w.generateKey(t, zone, "ECDSAP256SHA256")
	w.delegate(t, "ns1", atNS1)
	startOld := func(more string) func() {
		hosttest.Write(t, w.dir, "old.zone", "$TTL 2\n@ SOA ns1 admin 1 60 60 60 2\n@ NS ns1\nwww A 192.0.2.1\n"+glue("ns1", atNS1)+key.String()+"\n"+more,
			"old.conf", w.namedOptions("old", nameServerNumbers()...)+`zone "gtm.test" { type primary; notify no; file "old.zone.signed"; };`)
		hosttest.Run(t, "dnssec-signzone", "-q", "-z", "-n", "1", "-d", w.dir, "-o", zone, w.dir+"/old.zone", keyFile)
		p := hosttest.Start(t, nil, w.ns.Command("named", "-g", "-n", "1", "-c", w.dir+"/old.conf")...)
		p.Says(t, harness.StartTime, " running\n")
		return p.Kill
	}
	stopOld := startOld("")
	w.setDS(t, zone, key.ToDS(dns.SHA256))

	n := harness.NewNode(t, w.ns, fmt.Sprintf(`
node: {name: new, location: West Europe, roles: [dns, admin], dataDir: state, secretsKeyFile: secrets.key}
dns: {listen: ["%s:53"]}
resolver: {servers: [%s]}
admin: {socket: admin.sock}
gateway: {peer: "%[1]s:7947"}
cluster: {bind: "%[1]s:7946", keyFile: gossip.key, trust: any}
planSource: api
service: service.yaml
`, v4(ours), v4(atResolver)), fmt.Sprintf(`
name: shop
zone: gtm.test
primaryNode: new
nameServers: [{name: new.gtm.test, addresses: [%s]}]
dnssec: %s
records: |
  www 2 A 192.0.2.1
  @ 2 DNSKEY 257 3 13 %s
`, v4(ours), shortTimes("enabled: true"), key.PublicKey))
	harness.WritePrivate(t, n.Path("secrets.key"), harness.RandomHex())
	harness.WritePrivate(t, n.Path("gossip.key"), harness.RandomHex())
	n.Start(t)
	n.Ready(t)
	w.nodes = []*harness.Node{n}
	awaitStatus := func(want string) {
		hosttest.Eventually(t, 2*harness.StartTime, want, func() (bool, string) {
			status := fetchAdmin(t, n, "/v1/dnssec")
			return strings.Contains(status, want), status
		})
	}
	awaitStatus("does not publish the DNSKEY record")
	if p, found := n.Problem(t, "dnssec_ds_mismatch"); found {
		t.Errorf("got %+v, although the zone is delegated to the other provider", p)
	}
	stopOld()
	stopOld = startOld("@ DNSKEY " + w.meridian(t, "dnssec", "status", "--query", "zones[0].keys[].dnskey", "-o", "tsv"))
	w.startValidators(t, "")
	w.validateFor(t, time.Second)
	awaitStatus("awaiting-ds")
	var set []*dns.DS
	for line := range strings.Lines(w.meridian(t, "dnssec", "ds")) {
		rr, err := dns.NewRR(line)
		if err != nil {
			t.Fatal(err)
		}
		set = append(set, rr.(*dns.DS))
	}
	w.setDS(t, zone, set...)
	awaitStatus(`"secure"`)
	w.await(t, ours, "CDS gtm.test", "no records", func(m *dns.Msg) bool { return m.Rcode == dns.RcodeSuccess && len(m.Answer) == 0 })

	w.validateMixed(t, "15", ours, atNS1)
	w.validateMixed(t, "16", atNS1, ours)

	withoutOldKey, _, _ := strings.Cut(hosttest.Read(t, n.Path("service.yaml")), "  @ 2 DNSKEY")
	hosttest.Write(t, w.dir, "final.yaml", withoutOldKey)
	if out, err := hosttest.Attempt(t, "meridian", "--server", n.Server(), "--timeout", "1m", "plan", "apply", w.dir+"/final.yaml"); err == nil || !strings.Contains(out, "still delegated") {
		t.Fatalf("removing the old key before the delegation: got %v, want the plan held\n%s", err, out)
	}
	w.validateFor(t, cacheExpiry)
	w.delegate(t, "new", ours)
	w.validateFor(t, 2*cacheExpiry)
	stopOld()
	w.setDS(t, zone, slices.DeleteFunc(set, func(ds *dns.DS) bool { return strings.EqualFold(ds.Digest, key.ToDS(dns.SHA256).Digest) })...)
	w.change(t, "plan", "apply", w.dir+"/final.yaml")
	w.validateFor(t, cacheExpiry)
	for _, v := range w.validators {
		w.await(t, v.number, "DNSKEY gtm.test", "only our key", func(m *dns.Msg) bool { return m.AuthenticatedData && len(recordsOf[*dns.DNSKEY](m.Answer)) == 1 })
	}
}

// delegate replaces the NS records of gtm.test in its parent with one that has a short TTL.
func (w *signedHierarchy) delegate(t *testing.T, host, number string) {
	t.Helper()
	host += ".gtm.test."
	records := []dns.RR{
		&dns.NS{Hdr: dns.RR_Header{Name: "gtm.test.", Rrtype: dns.TypeNS, Ttl: shortTTL}, Ns: host},
		&dns.A{Hdr: dns.RR_Header{Name: host, Rrtype: dns.TypeA, Ttl: shortTTL}, A: net.ParseIP(v4(number))},
	}
	update := new(dns.Msg).SetUpdate("test.")
	update.RemoveRRset(records)
	update.Insert(records)
	if m, err := w.exchange(at(atParent), update); err != nil || m.Rcode != dns.RcodeSuccess {
		t.Fatalf("delegating to %s: %v\n%v", host, err, m)
	}
}

// validateFor keeps asking each validator for an existing name and a missing one, while its cache expires.
func (w *signedHierarchy) validateFor(t *testing.T, period time.Duration) {
	t.Helper()
	for end, ticks := time.Now().Add(period), time.Tick(150*time.Millisecond); time.Now().Before(end); <-ticks {
		for _, v := range w.validators {
			for question, want := range map[string]int{"A www.gtm.test": 1, "A " + harness.RandomHex()[:8] + ".gtm.test": 0} {
				if m, err := w.query(v.number, question); err != nil || !m.AuthenticatedData || len(recordsOf[*dns.A](m.Answer)) != want {
					t.Fatalf("%s: %s: want %d validated addresses, got %v\n%v", v.program, question, want, err, m)
				}
			}
		}
	}
}

// validateMixed runs delv against a server that acts like a cache during a migration: the DNSKEY
// set of gtm.test comes from one provider, and the other records from another.
func (w *signedHierarchy) validateMixed(t *testing.T, number, keysFrom, recordsFrom string) {
	t.Helper()
	server := &dns.Server{Handler: dns.HandlerFunc(func(out dns.ResponseWriter, query *dns.Msg) {
		from, q := recordsFrom, query.Question[0]
		if q.Qtype == dns.TypeDS || !dns.IsSubDomain("gtm.test.", q.Name) {
			from = atResolver
		} else if q.Qtype == dns.TypeDNSKEY {
			from = keysFrom
		}
		if q.Qtype == dns.TypeDS && q.Name == "gtm.test." {
			from = atParent // the resolver may have cached the previous set
		}
		query.Extra = nil // each server has its own cookies
		if m, err := w.exchange(at(from), query.SetEdns0(1232, true)); err == nil {
			out.WriteMsg(m)
		}
	})}
	var err error
	if w.ns.Inside(t, func() { server.PacketConn, err = net.ListenPacket("udp", at(number).String()) }); err != nil {
		t.Fatal(err)
	}
	go server.ActivateAndServe()
	defer server.Shutdown()
	for _, name := range []string{"www.gtm.test", "absent.gtm.test"} {
		if out := hosttest.Run(t, w.ns.Command("delv", "@"+v4(number), "-a", w.dir+"/anchor.conf", name)...); !strings.Contains(out, "fully validated") {
			t.Errorf("%s from %s with the keys of %s:\n%s", name, v4(recordsFrom), v4(keysFrom), out)
		}
	}
}
