//go:build linux

package dns

import (
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"

	"meridian/e2e/harness"
	"meridian/internal/testing/dnstest"
	"meridian/internal/testing/hosttest"
)

const (
	atNS3      = "13" // our third name server
	atRecursor = "28" // PowerDNS Recursor
	atResolver = "29" // the resolver that the nodes use
)

// signedHierarchy is a dnsHierarchy with a signed root, signed parents and a cluster of three name
// servers.
type signedHierarchy struct {
	dnsHierarchy
	ttl        int // of the parents' records and of most of ours, in seconds
	nodes      []*harness.Node
	validators []validator
	childDS    string // of secure.gtm.test, which we delegate
}

// innerZone is inside another of our zones, so the nodes serve its DS records themselves.
const innerZone = "inner.api.example.test"

// insecureZone is also inside one of our zones, but never has a DS record.
const insecureZone = "plain.api.example.test"

// parentZones maps each of our other zones to its parent.
func parentZones() map[string]string {
	return map[string]string{"gtm.test.": "test.", "api.example.test.": "example.test."}
}

func nameServerNumbers() []string { return []string{atNS1, atNS2, atNS3} }

// newSignedHierarchy starts the parents, which have no DS records for our zones yet.
func newSignedHierarchy(t *testing.T, ttl int) *signedHierarchy {
	t.Helper()
	hosttest.Need(t, "named", "unbound", "dnssec-keygen", "dnssec-signzone")
	var addresses []string
	for n := 1; n < 30; n++ {
		addresses = append(addresses, v4(fmt.Sprint(n))+"/32", v6(fmt.Sprint(n))+"/128")
	}
	w := &signedHierarchy{
		ns: hosttest.NewNamespace(t, addresses...), dir: hosttest.Folder(t), ttl: ttl,
	}
	w.startSignedParents(t)
	w.unbound(t, upstream{number: atResolver}, "iterator", "")
	return w
}

func glue(owner, number string) string {
	return fmt.Sprintf("%s 3600 A %s\n%s 3600 AAAA %s\n", owner, v4(number), owner, v6(number))
}

func (w *signedHierarchy) startSignedParents(t *testing.T) {
	t.Helper()
	soa := fmt.Sprintf("$TTL %d\n@ SOA ns.test. admin.test. 1 3600 600 86400 %[1]d\n", w.ttl)
	ds := func(key *dns.DNSKEY) string { return key.ToDS(dns.SHA256).String() + "\n" }
	leaf := soa + "@ 3600 NS ns1\n" + glue("ns1", atLeaf) + "host A 198.51.100.210\nhost AAAA 2001:db8::210\n"
	w.childDS = ds(w.signZone(t, "secure.gtm.test.", leaf))
	example := soa + "@ 3600 NS ns.test.\nwww A 198.51.100.200\nwww AAAA 2001:db8::200\n"
	parent := soa + "@ 3600 NS ns\nexample 3600 NS ns\n" + glue("ns", atParent)
	for i, number := range nameServerNumbers() {
		name := fmt.Sprintf("ns%d.gtm.test.", i+1)
		example += "api 3600 NS " + name + "\n"
		parent += "gtm 3600 NS " + name + "\n" + glue(name, number)
	}
	parent += ds(w.signZone(t, "example.test.", example))
	hints := ". 3600 NS a.root.\n" + glue("a.root.", atRoot)
	root := w.signZone(t, ".", soa+hints+"test. 3600 NS ns.test.\n"+glue("ns.test.", atParent)+ds(w.signZone(t, "test.", parent)))
	updatable := strings.NewReplacer("type primary;", "type primary; notify no; allow-update { any; };")
	hosttest.Write(t, w.dir, "sub.zone", leaf, "hints", hints,
		"anchor.key", root.String()+"\n",
		"anchor.conf", fmt.Sprintf("trust-anchors { . static-key 257 3 %d %q; };\n", root.Algorithm, root.PublicKey),
		"parents.conf", w.namedOptions("parents", atRoot, atParent, atLeaf)+
			view("root", atRoot, ".", ".signed")+
			updatable.Replace(view("parent", atParent, "test", "test.signed", "example.test", "example.test.signed"))+
			view("leaf", atLeaf, "sub.gtm.test", "sub.zone", "secure.gtm.test", "secure.gtm.test.signed"))
	hosttest.Start(t, nil, w.ns.Command("named", "-g", "-n", "1", "-c", w.dir+"/parents.conf")...).Says(t,
		harness.StartTime, " running\n")
}

// generateKey runs dnssec-keygen, and returns the public key and the path of the key files
// without their extension.
func (w *signedHierarchy) generateKey(t *testing.T, zone, algorithm string) (*dns.DNSKEY, string) {
	t.Helper()
	path := w.dir + "/" + strings.TrimSpace(hosttest.Run(t, "dnssec-keygen", "-q", "-K", w.dir, "-a", algorithm, "-f",
		"KSK", "-L", fmt.Sprint(w.ttl), zone))
	key, err := dns.NewRR(hosttest.Read(t, path+".key"))
	if err != nil {
		t.Fatal(err)
	}
	return key.(*dns.DNSKEY), path
}

// signZone writes the file ZONE.signed, and returns the key that signed it.
func (w *signedHierarchy) signZone(t *testing.T, zone, records string) *dns.DNSKEY {
	t.Helper()
	key, path := w.generateKey(t, zone, "ECDSAP256SHA256")
	hosttest.Write(t, w.dir, zone+"zone", records+key.String()+"\n")
	file := w.dir + "/" + zone
	hosttest.Run(t, "dnssec-signzone", "-q", "-z", "-n", "1", "-d", w.dir, "-o", zone, "-f", file+"signed",
		file+"zone", path)
	return key
}

// service extends the service document of TestZone, and sets its dnssec key.
func (w *signedHierarchy) service(t *testing.T, dnssec string) string {
	t.Helper()
	text := strings.NewReplacer(
		"hostnames:\n", fmt.Sprintf("  - {name: ns3.gtm.test, addresses: [%s, %q]}\nhostnames:\n  - {name: %s, dns: zone}\n  - {name: %s, dns: zone}\n", v4(atNS3), v6(atNS3), innerZone, insecureZone),
		"  - name: West US 2\n", "  - name: West US 2\n    primary: true\n",
		"records: |\n", fmt.Sprintf("%srecords: |\n  $TTL %d\n  %s", signedProfiles, w.ttl, strings.ReplaceAll(w.childDS, "\t", " ")),
	).Replace(hosttest.Read(t, "testdata/zone/service.yaml"))
	text = regexp.MustCompile(`    ttl: \d+\n`).ReplaceAllString(text, "")
	text = strings.ReplaceAll(text, "    trafficRoutingMethod:", fmt.Sprintf("    ttl: %d\n    trafficRoutingMethod:", w.ttl))
	if !strings.Contains(dnssec, "zones: [") {
		dnssec = strings.Replace(dnssec, "{", "{zones: [], ", 1)
	}
	dnssec = strings.Replace(dnssec, "zones: [", "zones: [{name: "+insecureZone+", deleteDS: true}, ", 1)
	return text + signedRecords + fmt.Sprintf("soa: {minimum: %d}\ndnssec: %s\n", w.ttl, dnssec)
}

// startNodes starts the cluster. The first node is the primary.
func (w *signedHierarchy) startNodes(t *testing.T, dnssec string) {
	t.Helper()
	gossipKey, secretsKey := harness.RandomHex(), harness.RandomHex()
	for i, number := range nameServerNumbers() {
		n := harness.NewNode(t, w.ns, fmt.Sprintf(`
node: {name: ns%d, location: %s, roles: [dns, admin], dataDir: state, secretsKeyFile: secrets.key}
dns: {listen: ["%[3]s:53", "[%[4]s]:53"], rateLimit: {enabled: false}}
resolver: {servers: [%[5]s]}
admin: {socket: admin.sock}
log: {level: debug}
gateway: {peer: "%[3]s:7947"}
cluster: {bind: "%[3]s:7946", join: ["%[6]s:7946", "%[7]s:7946"], keyFile: gossip.key, trust: any}
planSource: api
service: service.yaml
`, i+1, harness.Places()[i], v4(number), v6(number), v4(atResolver), v4(atNS1), v4(atNS2)), w.service(t, dnssec))
		harness.WritePrivate(t, n.Path("gossip.key"), gossipKey)
		harness.WritePrivate(t, n.Path("secrets.key"), secretsKey)
		n.Start(t)
		w.nodes = append(w.nodes, n)
	}
	for _, n := range w.nodes {
		n.Ready(t)
		hosttest.Eventually(t, 2*harness.StartTime, "a committed plan", func() (bool, string) {
			plan, err := n.API.Plan(t.Context())
			return err == nil && !plan.Provisional && plan.Version.Term > 0, fmt.Sprint(plan, err)
		})
	}
	w.awaitNodes(t, "A flat.gtm.test", "an address", func(m *dns.Msg) bool { return len(m.Answer) > 0 })
	w.change(t, "certificate", "challenge", "set", "_acme-challenge.mail.gtm.test", "--text", "token", "--ttl", fmt.Sprint(w.ttl))
}

// meridian runs a command against the primary.
func (w *signedHierarchy) meridian(t *testing.T, args ...string) string {
	t.Helper()
	return hosttest.Run(t, append([]string{"meridian", "--server", w.nodes[0].Server(), "--timeout", "1m"}, args...)...)
}

// change runs a command and waits until all nodes have applied it.
func (w *signedHierarchy) change(t *testing.T, args ...string) {
	t.Helper()
	w.meridian(t, append(args, "--reason", "test", "--wait", "all")...)
}

// planFile writes a service document with the given dnssec key, and returns its path.
func (w *signedHierarchy) planFile(t *testing.T, dnssec string) string {
	t.Helper()
	hosttest.Write(t, w.dir, "next.yaml", w.service(t, dnssec))
	return w.dir + "/next.yaml"
}

// exchange sends a message over UDP, and again over TCP if the reply is truncated.
func (w *signedHierarchy) exchange(to netip.AddrPort, query *dns.Msg) (m *dns.Msg, err error) {
	if failed := w.ns.Visit(func() {
		client := dns.Client{Timeout: 30 * time.Second}
		if m, _, err = client.Exchange(query, to.String()); err == nil && m.Truncated {
			client.Net = "tcp"
			m, _, err = client.Exchange(query, to.String())
		}
	}); failed != nil {
		return nil, failed
	}
	return m, err
}

// query sends a question such as "A www.gtm.test" with the DO bit.
func (w *signedHierarchy) query(number, question string) (*dns.Msg, error) {
	packed, err := dnstest.Query(question + " +rd +do")
	if err != nil {
		return nil, err
	}
	var query dns.Msg
	if err := query.Unpack(packed); err != nil {
		return nil, err
	}
	query.Id = dns.Id()
	return w.exchange(at(number), &query)
}

// await repeats a question until the reply is as wanted, and returns that reply.
func (w *signedHierarchy) await(t *testing.T, number, question, want string, ok func(*dns.Msg) bool) (m *dns.Msg) {
	t.Helper()
	hosttest.Eventually(t, 2*harness.StartTime, fmt.Sprintf("%s answering %s with %s", v4(number), question, want), func() (bool, string) {
		var err error
		if m, err = w.query(number, question); err != nil {
			return false, err.Error()
		}
		return ok(m), m.String()
	})
	return m
}

// awaitNodes calls await for each node, and returns the last reply.
func (w *signedHierarchy) awaitNodes(t *testing.T, question, want string, ok func(*dns.Msg) bool) (m *dns.Msg) {
	t.Helper()
	for _, number := range nameServerNumbers() {
		m = w.await(t, number, question, want, ok)
	}
	return m
}

// recordsOf returns the records of one type.
func recordsOf[T dns.RR](section []dns.RR) (out []T) {
	for _, rr := range section {
		if typed, ok := rr.(T); ok {
			out = append(out, typed)
		}
	}
	return out
}

// setDS replaces the DS set of one of our zones in its parent.
func (w *signedHierarchy) setDS(t *testing.T, zone string, set ...*dns.DS) {
	t.Helper()
	header := dns.RR_Header{Name: zone, Rrtype: dns.TypeDS, Class: dns.ClassINET, Ttl: uint32(w.ttl)}
	update := new(dns.Msg).SetUpdate(parentZones()[zone])
	update.RemoveRRset([]dns.RR{&dns.DS{Hdr: header}})
	for _, ds := range set {
		ds.Hdr = header
		update.Insert([]dns.RR{ds})
	}
	if m, err := w.exchange(at(atParent), update); err != nil || m.Rcode != dns.RcodeSuccess {
		t.Fatalf("updating the DS set of %s: %v\n%v", zone, err, m)
	}
}

// validator is a validating resolver with aggressive negative caching (RFC 8198).
type validator struct {
	program string
	number  string // of its address
	node    string // number of the only name server of ours that it uses, or empty for all
}

func (v validator) String() string {
	if v.node == "" {
		return v.program + " with all nodes"
	}
	return fmt.Sprintf("%s with ns%d", v.program, slices.Index(nameServerNumbers(), v.node)+1)
}

// startValidators starts Unbound and BIND for each of the given values of validator.node.
func (w *signedHierarchy) startValidators(t *testing.T, nodes ...string) {
	t.Helper()
	for _, node := range nodes {
		// After a timeout, use-caps-for-id requires equal answers from all name servers, and
		// harden-referral-path sends queries that outlast the client's.
		unbound := "trust-anchor-file: anchor.key\nval-log-level: 2\nlog-servfail: yes\nuse-caps-for-id: no\nharden-referral-path: no\nharden-algo-downgrade: yes\n"
		named := "include \"anchor.conf\";\nzone \".\" { type hint; file \"hints\"; };\n"
		for _, other := range nameServerNumbers() {
			if node != "" && other != node {
				unbound += fmt.Sprintf("do-not-query-address: %s\ndo-not-query-address: %s\n", v4(other), v6(other))
				named += fmt.Sprintf("server %s { bogus yes; };\nserver %s { bogus yes; };\n", v4(other), v6(other))
			}
		}
		first, second := fmt.Sprint(20+len(w.validators)), fmt.Sprint(21+len(w.validators))
		w.validators = append(w.validators, validator{"unbound", first, node}, validator{"named", second, node})
		w.unbound(t, upstream{number: first}, "validator iterator", unbound)
		name := "named" + second
		hosttest.Write(t, w.dir, name+".conf", strings.Replace(w.namedOptions(name, second), "dnssec-validation no;",
			"dnssec-validation yes; synth-from-dnssec yes; qname-minimization strict; allow-recursion { any; }; max-cache-size 32m; prefetch 0;", 1)+named)
		hosttest.Start(t, nil, w.ns.Command("named", "-g", "-n", "1", "-c", w.dir+"/"+name+".conf")...).Says(t,
			harness.StartTime, " running\n")
	}
}

// startRecursor starts PowerDNS Recursor with an empty cache. It uses all nodes.
func (w *signedHierarchy) startRecursor(t *testing.T) validator {
	t.Helper()
	hosttest.Need(t, "pdns_recursor")
	v, dir := validator{program: "pdns_recursor", number: atRecursor}, hosttest.Folder(t)
	hosttest.Write(t, dir, "anchor.lua", fmt.Sprintf("clearTA()\nreadTrustAnchorsFromFile(%q, 0)\n", w.dir+"/anchor.key"),
		"recursor.conf", fmt.Sprintf(`local-address=%[1]s
query-local-address=%[1]s
socket-dir=%[2]s
lua-config-file=%[2]s/anchor.lua
hint-file=%[3]s/hints
dnssec=validate
dnssec-log-bogus=yes
dont-query=
security-poll-suffix=
disable-syslog=yes
disable-packetcache=yes
threads=1
max-mthreads=64
`, v4(v.number), dir, w.dir))
	hosttest.Start(t, nil, w.ns.Command("pdns_recursor", "--config-dir="+dir)...)
	w.await(t, v.number, "SOA test", "the AD bit", func(m *dns.Msg) bool { return m.AuthenticatedData })
	return v
}
