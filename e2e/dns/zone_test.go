//go:build linux

package dns

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"meridian/e2e/harness"
	"meridian/internal/testing/dnstest"
	"meridian/internal/testing/hosttest"
)

// Addresses of the namespace. Everything has a v4 and a v6 address that end in
// the same number.
const (
	atRoot   = "1"  // the root zone
	atParent = "2"  // test. and example.test.
	atLeaf   = "3"  // sub.gtm.test., delegated by us
	atNS1    = "11" // ours
	atNS2    = "12" // ours
)

func v4(n string) string { return "10.53.0." + n }
func v6(n string) string { return "fd53::" + n }

// dnsHierarchy is a small Internet in a namespace: a root, a parent zone, our two name
// servers, a zone we delegate, and clients in several countries.
type dnsHierarchy struct {
	ns      hosttest.Namespace
	dir     string
	servers [2]*harness.Node
	tries   int // attempts per query to a resolver; 0 means 1
}

// clients are addresses of real networks, bound to the loopback interface of
// the namespace: no packet leaves it.
func clients() map[string]string {
	return map[string]string{
		"Germany": "141.20.1.1", "Germany, another /24": "81.169.145.1", "USA": "8.8.8.1", "USA, neighbour": "8.8.8.77", "USA, next /24": "8.8.9.1",
		"Japan": "133.11.0.1", "office": "203.0.113.1",
		"Germany v6": "2003:0:1::1", "USA v6": "2607:f140::1",
	}
}

// TestZone asks two name servers in a namespace, directly and through real
// recursive resolvers, and has tshark read every packet.
func TestZone(t *testing.T) {
	harness.Parallel(t)
	hosttest.NeedRoot(t)
	hosttest.Need(t, "ip", "named", "dig", "kdig", "drill", "unbound", "tshark")
	w := newDNSHierarchy(t)
	c := w.capture(t)
	t.Run("dig", func(t *testing.T) { w.digLines(t) })
	t.Run("chaos", func(t *testing.T) { w.chaos(t) })
	t.Run("transfers", func(t *testing.T) { w.transfers(t) })
	t.Run("drill", func(t *testing.T) { w.drill(t) })
	t.Run("kdig", func(t *testing.T) { w.kdigLines(t) })
	t.Run("raw", func(t *testing.T) { w.rawPackets(t) })
	t.Run("same at both servers", func(t *testing.T) { w.sameEverywhere(t) })
	t.Run("delegation checked", func(t *testing.T) { w.delegationChecked(t) })
	t.Run("unbound", func(t *testing.T) { w.throughUnbound(t) })
	t.Run("bind9", func(t *testing.T) { w.throughNamed(t) })
	t.Run("client subnets", func(t *testing.T) { w.throughSubnetCache(t) })
	t.Run("one server dead", func(t *testing.T) { w.oneServer(t) })
	t.Run("decoded", func(t *testing.T) { c.check(t) })
}

func newDNSHierarchy(t *testing.T) *dnsHierarchy {
	t.Helper()
	var addresses []string
	for _, n := range []string{atRoot, atParent, atLeaf, atNS1, atNS2, "20", "21", "22", "23", "24", "25", "26", "27", "28", "29", "30"} {
		addresses = append(addresses, v4(n)+"/32", v6(n)+"/128")
	}
	for _, a := range clients() {
		addresses = append(addresses, netip.PrefixFrom(netip.MustParseAddr(a), netip.MustParseAddr(a).BitLen()).String())
	}
	w := &dnsHierarchy{ns: hosttest.NewNamespace(t, addresses...), dir: hosttest.Folder(t)}
	w.startParents(t)
	w.unbound(t, upstream{number: "29"}, "iterator", "")
	service := hosttest.Read(t, "testdata/zone/service.yaml")
	for i, n := range []string{atNS1, atNS2} {
		w.servers[i] = harness.Serve(t, w.ns, fmt.Sprintf(`
node: {name: ns%d, location: West Europe, roles: [dns, admin], dataDir: state}
dns: {listen: ["%s:53", "[%s]:53"], rateLimit: {enabled: false}}
resolver: {servers: ["%s"]}
admin: {socket: admin.sock}
service: service.yaml
`, i+1, v4(n), v6(n), v4("29")), service)
	}
	return w
}

// startParents runs one named that is the root, the parent and the child at
// three pairs of addresses.
func (w *dnsHierarchy) startParents(t *testing.T) {
	t.Helper()
	soa := "$TTL 3600\n@ SOA ns.test. admin.test. 1 3600 600 86400 60\n"
	servers := func(owner, n string) string { return fmt.Sprintf("%s A %s\n%s AAAA %s\n", owner, v4(n), owner, v6(n)) }
	hosttest.Write(t, w.dir,
		"root.zone", soa+"@ NS a.root.\n"+servers("a.root.", atRoot)+"test. NS ns.test.\n"+servers("ns.test.", atParent),
		"test.zone", soa+"@ NS ns\n"+servers("ns", atParent)+
			"gtm NS ns1.gtm\ngtm NS ns2.gtm\n"+servers("ns1.gtm", atNS1)+servers("ns2.gtm", atNS2),
		"example.zone", soa+"@ NS ns.test.\nwww A 198.51.100.200\nwww AAAA 2001:db8::200\napi NS ns1.gtm.test.\napi NS ns2.gtm.test.\n",
		"sub.zone", soa+"@ NS ns1\n"+servers("ns1", atLeaf)+"host A 198.51.100.210\nhost AAAA 2001:db8::210\n",
		"hints", ". 3600 NS a.root.\n"+servers("a.root.", atRoot),
		"parents.conf", w.namedOptions("parents", atRoot, atParent, atLeaf)+
			view("root", atRoot, ".", "root.zone")+
			view("parent", atParent, "test", "test.zone", "example.test", "example.zone")+
			view("leaf", atLeaf, "sub.gtm.test", "sub.zone"))
	p := hosttest.Start(t, nil, w.ns.Command("named", "-g", "-n", "1", "-c", w.dir+"/parents.conf")...)
	p.Says(t, harness.StartTime, "all zones loaded")
	p.Says(t, harness.StartTime, " running\n")
}

// namedOptions returns the options of a named that listens on the addresses with the given numbers.
func (w *dnsHierarchy) namedOptions(name string, numbers ...string) string {
	four, six := "", ""
	for _, n := range numbers {
		four, six = four+v4(n)+"; ", six+v6(n)+"; "
	}
	return fmt.Sprintf("options { directory %q; pid-file \"%s.pid\"; session-keyfile \"%s.key\"; lock-file none; managed-keys-directory %q;\n"+
		"listen-on { %s}; listen-on-v6 { %s}; dnssec-validation no; empty-zones-enable no; allow-query { any; };\n", w.dir, name, name, w.dir, four, six) +
		"minimal-responses yes; };\ncontrols { };\n"
}

// view returns a view of an authoritative named for one address. zones holds pairs of a zone and
// its file.
func view(name, number string, zones ...string) string {
	text := fmt.Sprintf("view %s { match-destinations { %s; %s; }; recursion no;\n", name, v4(number), v6(number))
	for i := 0; i < len(zones); i += 2 {
		text += fmt.Sprintf("zone %q { type primary; file %q; };\n", zones[i], zones[i+1])
	}
	return text + "};\n"
}

// dig asks with the arguments given and returns what dig printed.
func (w *dnsHierarchy) dig(t *testing.T, args ...string) string {
	t.Helper()
	out, err := hosttest.Attempt(t, w.ns.Command(append([]string{"dig", "+time=10", "+tries=1"}, args...)...)...)
	if err != nil && !strings.Contains(out, ";; ") {
		t.Fatalf("dig %s: %v\n%s", strings.Join(args, " "), err, out)
	}
	return out
}

// at is an address of a name server of ours.
func at(number string) netip.AddrPort {
	return netip.AddrPortFrom(netip.MustParseAddr(v4(number)), 53)
}

// ask asks from inside the namespace.
func (w *dnsHierarchy) ask(t *testing.T, to netip.AddrPort, line string) (out harness.Reply) {
	t.Helper()
	var err error
	w.ns.Inside(t, func() { out, err = harness.AskWithin(to, line, dnstest.Patience) })
	if err != nil {
		t.Fatalf("asking %s: %v", line, err)
	}
	return out
}

// sameEverywhere checks that both name servers give the same answers.
func (w *dnsHierarchy) sameEverywhere(t *testing.T) {
	for _, name := range []string{"weighted", "performance", "geographic", "nested", "short"} {
		for who, client := range clients() {
			line := "A " + name + ".gtm.test +subnet=" + networkOf(client)
			first, second := w.ask(t, at(atNS1), line), w.ask(t, at(atNS2), line)
			if first.Text != second.Text {
				t.Errorf("%s (%s):\nns1 says %s\nns2 says %s", line, who, first.Text, second.Text)
			}
		}
	}
}

// networkOf returns the client subnet that a resolver sends for an address.
func networkOf(client string) string {
	a := netip.MustParseAddr(client)
	bits := 24
	if a.Is6() {
		bits = 56
	}
	return netip.PrefixFrom(a, bits).Masked().String()
}

// delegationChecked has the binary compare the parent with the name servers.
func (w *dnsHierarchy) delegationChecked(t *testing.T) {
	lines := hosttest.Run(t, "meridian", "zone", "delegation", "--server", w.servers[0].Server())
	for _, want := range []string{
		"gtm.test. 86400 IN NS ns1.gtm.test.", "ns2.gtm.test. 86400 IN A 10.53.0.12", "ns2.gtm.test. 86400 IN AAAA fd53::12",
		"api.example.test. 86400 IN NS ns2.gtm.test.",
	} {
		if !strings.Contains(lines, want+"\n") {
			t.Errorf("zone delegation: got\n%swant a line %q", lines, want)
		}
	}
	out, err := hosttest.Attempt(t, "meridian", "zone", "check", "--server", w.servers[0].Server())
	if err != nil {
		t.Errorf("zone check: %v\n%s", err, out)
	}
	checkOutput(t, out, []string{
		`10\.53\.0\.2:53\s+parent\s+udp\s+ok`, `\[fd53::2\]:53\s+parent\s+tcp\s+ok`,
		`10\.53\.0\.12:53\s+nameServer\s+udp\s+ok`, `\[fd53::12\]:53\s+nameServer\s+tcp\s+ok`, `parent and name servers agree`,
	}, []string{`FAILED`})
}

// oneServer kills the second name server. The delegation check must report it, and a resolver with
// an empty cache must still resolve every name.
func (w *dnsHierarchy) oneServer(t *testing.T) {
	w.servers[1].Kill()
	out, err := hosttest.Attempt(t, "meridian", "zone", "check", "--server", w.servers[0].Server())
	if err == nil {
		t.Errorf("zone check with a dead name server: exit 0, want 1\n%s", out)
	}
	checkOutput(t, out, []string{
		`10\.53\.0\.12:53\s+nameServer\s+udp\s+FAILED`, `\[fd53::12\]:53\s+nameServer\s+tcp\s+FAILED`,
		`error: 10\.53\.0\.12:53 does not answer`,
	}, []string{`agree`, `10\.53\.0\.11:53\s+nameServer`})
	w.tries = 3 // as stub resolvers do: unbound may wait long for a dead server before it asks the other
	w.unbound(t, upstream{number: "30"}, "iterator", "")
	w.resolveAll(t, "30")
}
