package delegation

import (
	"context"
	"crypto/ed25519"
	"encoding/base64"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/miekg/dns"

	"meridian/dnsserver"
	"meridian/internal/network/dnswire"
	"meridian/internal/network/resolver"
	"meridian/internal/testing/porttest"
	"meridian/node/nodetest"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func testKey(seed byte) dnsserver.SigningKey {
	private := ed25519.NewKeyFromSeed(slices.Repeat([]byte{seed}, ed25519.SeedSize))
	public := must(dns.NewRR("gtm.test. 60 DNSKEY 257 3 15 " + base64.StdEncoding.EncodeToString(private[ed25519.SeedSize:])))
	return dnsserver.SigningKey{Public: public.(*dns.DNSKEY), Private: private, SignsKeys: true, SignsZone: true, InParent: true}
}

func records(lines ...string) (out []dns.RR) {
	for _, line := range lines {
		out = append(out, must(dns.NewRR(line)))
	}
	return out
}

// replyFunc fills in or changes a reply.
type replyFunc func(m *dns.Msg)

// network maps IP addresses to test servers. There is no route to any other address.
type network map[string]string

// Addresses in a network.
const (
	ns1, ns2         = "127.0.0.1", "127.0.0.13"
	parentA, parentB = "127.0.0.21", "127.0.0.22"
	recursiveAddr    = "127.0.0.23"
)

func (n network) dial(ctx context.Context, transport, address string) (net.Conn, error) {
	to, ok := n[netip.MustParseAddrPort(address).Addr().String()]
	if !ok {
		return nil, syscall.ENETUNREACH
	}
	return new(net.Dialer).DialContext(ctx, transport, to)
}

// serve answers at ip. If there already is a server, change receives its replies. Replies
// with the TC bit lose their records over UDP.
func (n network) serve(t *testing.T, ip string, change replyFunc) {
	behind := n[ip]
	n[ip] = porttest.Reserve(t, "127.0.0.1").String()
	for _, s := range []*dns.Server{{Listener: must(net.Listen("tcp", n[ip]))}, {PacketConn: must(net.ListenPacket("udp", n[ip]))}} {
		overUDP := s.PacketConn != nil
		s.Handler = dns.HandlerFunc(func(w dns.ResponseWriter, q *dns.Msg) {
			m := new(dns.Msg).SetReply(q)
			if behind != "" {
				if m, _ = dns.Exchange(q, behind); m == nil {
					return
				}
			}
			change(m)
			if m.Truncated = m.Truncated && overUDP; m.Truncated {
				m.Answer, m.Ns = nil, nil
			}
			w.WriteMsg(m)
		})
		started := make(chan struct{})
		s.NotifyStartedFunc = func() { close(started) }
		go s.ActivateAndServe()
		<-started
		t.Cleanup(func() { s.Shutdown() })
	}
}

// sign starts a real name server that signs all zones with the keys.
func (n network) sign(t *testing.T, ip string, l *snapshot.Live, keys ...dnsserver.SigningKey) *dnsserver.View {
	content := dnsserver.Content{Zones: l.Service.Zones, Snapshot: l.Snapshot, ZoneKeys: map[dnswire.Name]*dnsserver.ZoneKeys{}}
	for _, zone := range content.Zones {
		if !zone.Signed {
			continue
		}
		if content.ZoneKeys[zone.Origin] = nil; len(keys) > 0 {
			content.ZoneKeys[zone.Origin] = must(dnsserver.NewZoneKeys(zone.Origin, keys, 60, false))
		}
	}
	s, view := must(dnsserver.New(dnsserver.Options{Listen: []string{"127.0.0.1:0"}})), must(dnsserver.Build(content, nil))
	s.Publish(view)
	s.Start()
	t.Cleanup(func() { s.Shutdown(context.Background()) })
	n[ip] = s.Addrs()[0].String()
	return view
}

// newSignedChecker returns a Checker for a signed zone. Its recursive resolver treats every name
// as bogus, and the parent also has IPv6 addresses, to which there is no route.
func newSignedChecker(t *testing.T) (*Checker, network, *snapshot.Live) {
	n := network{}
	known := records("test. NS a.test.", "test. NS b.test.", "test. NS c.test.", ". NS a.test.",
		"a.test. A "+parentA, "a.test. AAAA 2001:db8::1", "b.test. A "+parentB, "c.test. AAAA 2001:db8::3")
	n.serve(t, recursiveAddr, func(m *dns.Msg) {
		if !m.CheckingDisabled {
			m.Rcode = dns.RcodeServerFailure
			return
		}
		for _, rr := range known {
			if q := m.Question[0]; strings.EqualFold(q.Name, rr.Header().Name) && q.Qtype == rr.Header().Rrtype {
				m.Answer = append(m.Answer, rr)
			}
		}
	})
	r := must(resolver.New(resolver.Options{Servers: []netip.AddrPort{netip.MustParseAddrPort(recursiveAddr + ":53")}, Dial: n.dial, Logger: slog.New(slog.DiscardHandler)}))
	t.Cleanup(func() { r.Shutdown(context.Background()) })
	l := nodetest.Live(t, delegated)
	l.Service.Zones[0].Signed = true
	return New(Options{Resolver: r, Live: func() (*snapshot.Live, error) { return l, nil }, Done: func(bool) {}}), n, l
}

// parentWith answers as a signed parent of gtm.test.
func parentWith(ds ...dns.RR) replyFunc {
	const signature = " 15 1 60 20400101000000 20200101000000 1 test. AAAA"
	return func(m *dns.Msg) {
		switch m.Authoritative = m.Question[0].Qtype == dns.TypeDS; {
		case !m.Authoritative:
			m.Ns = records("gtm.test. NS ns1.gtm.test.", "gtm.test. NS ns2.gtm.test.")
			m.Extra = records("ns1.gtm.test. A "+ns1, "ns2.gtm.test. A "+ns2)
		case len(ds) == 0:
			m.Ns = records("test. 900 SOA a.test. h.test. 1 1 1 1 300", "test. RRSIG SOA"+signature)
		default:
			m.Answer = append(records("gtm.test. RRSIG DS"+signature), ds...)
		}
	}
}

func without(rrtype uint16) replyFunc {
	return func(m *dns.Msg) {
		drop := func(rr dns.RR) bool { return rr.Header().Rrtype == rrtype }
		m.Answer, m.Ns = slices.DeleteFunc(m.Answer, drop), slices.DeleteFunc(m.Ns, drop)
	}
}

func TestChainOfTrust(t *testing.T) {
	type keys = []dnsserver.SigningKey
	a, b := testKey(1), testKey(2)
	dsA, dsB := a.Public.ToDS(dns.SHA256), b.Public.ToDS(dns.SHA256)
	ksk, zsk := a, b
	ksk.SignsZone, zsk.SignsKeys = false, false
	ds := func(algorithm, digestType int, digest string) dns.RR {
		return must(dns.NewRR(fmt.Sprint("gtm.test. DS ", dsA.KeyTag, algorithm, digestType, " ", digest)))
	}
	validDays := func(from, to int) replyFunc {
		return func(m *dns.Msg) {
			if len(m.Answer) != 2 {
				return
			}
			if s, ok := m.Answer[1].(*dns.RRSIG); ok {
				s.Inception, s.Expiration = uint32(time.Now().AddDate(0, 0, from).Unix()), uint32(time.Now().AddDate(0, 0, to).Unix())
				s.Sign(a.Private, m.Answer[:1])
			}
		}
	}
	rewrite := func(m *dns.Msg) {
		if m.Question[0].Qtype == dns.TypeA {
			m.Answer[0].(*dns.A).A = net.IPv4(192, 0, 2, 99)
		}
	}
	const bogus, differs = "delegation_bogus", "delegation_differs"
	good := parentWith(dsA)
	for _, tt := range []struct {
		name          string
		parent, other replyFunc // other replaces the parent's second server
		keys, second  keys      // by default, both name servers have key a
		path          replyFunc // changes the replies of the second name server
		code, want    string    // without a code, want is a note
	}{
		{name: "secure", parent: good},
		{name: "SHA-384", parent: parentWith(a.Public.ToDS(dns.SHA384))},
		{name: "KSK and ZSK", parent: good, keys: keys{ksk, zsk}},
		{name: "new key on one server", parent: good, second: keys{a, b}},
		{name: "both DS in any order", parent: parentWith(dsA, dsB), other: parentWith(dsB, dsA), keys: keys{a, b}},
		{name: "signing budget exceeded", parent: good, path: func(m *dns.Msg) { m.Truncated = len(m.Answer) == 0 }},
		{name: "new DS is spreading", parent: good, other: parentWith(dsB), keys: keys{a, b}, want: "while a change spreads"},
		{name: "no DS", parent: parentWith(), want: "has no DS record"},
		{name: "unsigned parent", parent: func(m *dns.Msg) { parentWith()(m); without(dns.TypeRRSIG)(m) }, want: "test. is not signed"},
		{name: "SHA-1", parent: parentWith(a.Public.ToDS(dns.SHA1)), want: "not all resolvers"},
		{name: "stale DS", parent: parentWith(dsA, dsB), code: differs, want: "matches no key"},
		{name: "unknown digest type", parent: parentWith(ds(15, 99, "00")), code: differs, want: "resolvers ignore"},
		{name: "wrong key on one parent server", parent: good, other: parentWith(dsB), code: bogus, want: "has only the keys"},
		{name: "wrong digest beside SHA-1", parent: parentWith(ds(15, 2, dsB.Digest), a.Public.ToDS(dns.SHA1)), code: bogus, want: "different digest"},
		{name: "wrong algorithm", parent: parentWith(ds(13, 2, dsA.Digest)), code: bogus, want: "with algorithm 15"},
		{name: "DS of the ZSK", parent: parentWith(dsB), keys: keys{ksk, zsk}, code: bogus, want: "does not sign its DNSKEY set"},
		{name: "separate keys", parent: parentWith(dsA, dsB), second: keys{b}, code: bogus, want: "does not publish"},
		{name: "key missing", parent: good, second: keys{}, code: differs, want: "lacks the key"},
		{name: "no DNSKEY", parent: good, path: without(dns.TypeDNSKEY), code: bogus, want: "has no DNSKEY"},
		{name: "no DNSKEY or DS", parent: parentWith(), path: without(dns.TypeDNSKEY), code: differs, want: "has no DNSKEY"},
		{name: "no signatures", parent: good, path: without(dns.TypeRRSIG), code: bogus, want: "has no signature"},
		{name: "no signatures or DS", parent: parentWith(), path: without(dns.TypeRRSIG), code: differs, want: "has no signature"},
		{name: "no NSEC", parent: good, path: without(dns.TypeNSEC), code: bogus, want: "no NSEC record"},
		{name: "address rewritten", parent: good, path: rewrite, code: bogus, want: "shop.gtm.test. A from 127.0.0.13:53 has an invalid signature"},
		{name: "expired", parent: good, path: validDays(-9, -1), code: bogus, want: "expired at"},
		{name: "not yet valid", parent: good, path: validDays(1, 9), code: bogus, want: "not valid before"},
		{name: "expiring", parent: good, path: validDays(-8, 1), code: differs, want: "expires soon"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			checker, n, l := newSignedChecker(t)
			if tt.other == nil {
				tt.other = tt.parent
			}
			if tt.keys == nil {
				tt.keys = keys{a}
			}
			if tt.second == nil {
				tt.second = tt.keys
			}
			n.serve(t, parentA, tt.parent)
			n.serve(t, parentB, tt.other)
			n.sign(t, ns1, l, tt.keys...)
			n.sign(t, ns2, l, tt.second...)
			if tt.path != nil {
				n.serve(t, ns2, tt.path)
			}
			c := checker.Check(t.Context())
			code, text := "", strings.Join(c.Notes, "\n")
			for _, p := range checker.Problems() {
				code, text = p.Code, p.Text
			}
			if code != tt.code || c.OK != (code == "") || !strings.Contains(text, tt.want) || tt.want == "" && text != "" {
				t.Errorf("got %q with findings %q and notes %q, want %q with %q", code, c.Text, c.Notes, tt.code, tt.want)
			}
		})
	}
}

func TestPeriodicCheckIsNotTraffic(t *testing.T) {
	checker, n, l := newSignedChecker(t)
	l.Service.Zones[0].Profiles["*.gtm.test."] = l.Service.Zones[0].Profiles["shop.gtm.test."]
	n.serve(t, parentA, parentWith(testKey(1).Public.ToDS(dns.SHA256)))
	view := n.sign(t, ns1, l, testKey(1))
	n[parentB], n[ns2] = n[parentA], n[ns1]
	for _, periodic := range []bool{true, false} {
		c, used := checker.check(t.Context(), periodic), false
		view.TakeUsed(func(routing.ProfileName) { used = true }, func(dnswire.Name, uint16) {})
		if !c.OK || used == periodic {
			t.Errorf("periodic %t: got findings %q, profile used: %t", periodic, c.Text, used)
		}
	}
}
