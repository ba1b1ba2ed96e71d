package dnsserver

import (
	"bytes"
	"crypto"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/miekg/dns"

	"meridian/dnsserver/dnsconfig"
	"meridian/internal/network/dnswire"
	"meridian/internal/testing/clocktest"
	"meridian/routing"
)

func newSigningKey(t testing.TB, origin dnswire.Name, algorithm uint8) SigningKey {
	t.Helper()
	public := &dns.DNSKEY{Hdr: dns.RR_Header{Name: string(origin), Rrtype: dns.TypeDNSKEY, Class: dns.ClassINET}, Flags: 257, Protocol: 3, Algorithm: algorithm}
	private, err := public.Generate(256)
	if err != nil {
		t.Fatal(err)
	}
	if public.KeyTag() == 0 {
		return newSigningKey(t, origin, algorithm)
	}
	return SigningKey{Public: public, Private: private.(crypto.Signer), SignsKeys: true, SignsZone: true, InParent: true}
}

// signedWorld is a worker for the test zone with DNSSEC.
type signedWorld struct {
	*world
	t      testing.TB
	worker *worker
	keys   []SigningKey
	now    time.Time
	peer   Peer
}

func newSignedWorld(t testing.TB, budget int) *signedWorld {
	o := unlimited()
	o.SignaturesPerSecond = budget
	w := &signedWorld{world: newWorld(t), t: t, worker: newTestWorker(t, o, nil), now: time.Unix(1_800_000_000, 0), peer: someClient(UDP)}
	w.content.Texts = []Text{{Name: "_acme-challenge.x.wild.gtm.test.", Text: "token", TTL: 5}, {Name: testZone, Text: "token", TTL: 5}}
	w.useKeys(false, newSigningKey(t, testZone, dns.ECDSAP256SHA256))
	return w
}

func (w *signedWorld) useKeys(deleteDS bool, keys ...SigningKey) {
	z, err := NewZoneKeys(testZone, keys, 3600, deleteDS)
	if err != nil {
		w.t.Fatal(err)
	}
	w.keys, w.content.ZoneKeys = keys, map[dnswire.Name]*ZoneKeys{testZone: z}
	w.publish()
}

func (w *signedWorld) publish() {
	view, err := Build(w.content, nil)
	if err != nil {
		w.t.Fatal(err)
	}
	w.worker.server.Publish(view)
}

// ask sends a query with the DO bit, and verifies that each authoritative set of the reply is
// signed by exactly the keys that should sign it.
func (w *signedWorld) ask(line string) *dns.Msg {
	w.t.Helper()
	var m dns.Msg
	if err := m.Unpack(w.worker.respond(nil, mustQuery(w.t, line+" +do"), w.peer, w.now)); err != nil {
		w.t.Fatalf("%s: %v", line, err)
	}
	all := slices.Concat(m.Answer, m.Ns)
	for _, rr := range all {
		h := rr.Header()
		if h.Rrtype == dns.TypeRRSIG {
			continue
		}
		set := slices.DeleteFunc(slices.Clone(all), func(o dns.RR) bool { return o.Header().Name != h.Name || o.Header().Rrtype != h.Rrtype })
		labels := dns.CountLabel(strings.TrimPrefix(h.Name, "*."))
		for _, k := range w.keys {
			got := slices.ContainsFunc(all, func(o dns.RR) bool {
				s, ok := o.(*dns.RRSIG)
				return ok && s.Verify(k.Public, set) == nil && int(s.Labels) == labels && s.Hdr.Ttl == h.Ttl && s.OrigTtl >= h.Ttl &&
					s.ValidityPeriod(w.now.Add(-time.Hour)) && s.ValidityPeriod(w.now.Add(72*time.Hour))
			})
			want := k.SignsZone && (m.Authoritative || h.Rrtype != dns.TypeNS)
			if isKeyType(h.Rrtype) {
				want = k.SignsKeys
			}
			if got != want {
				w.t.Fatalf("%s: valid signature of %v by key %d: got %v, want %v\n%v", line, rr, k.Public.KeyTag(), got, want, &m)
			}
		}
	}
	return &m
}

// expect compares the status of a reply and the types of its records.
func (w *signedWorld) expect(line, want string) {
	w.t.Helper()
	m := w.ask(line)
	got := dns.RcodeToString[m.Rcode]
	if m.Truncated {
		got = "truncated"
	}
	for _, rr := range slices.Concat(m.Answer, m.Ns) {
		switch h := rr.Header(); h.Rrtype {
		case dns.TypeRRSIG:
		case dns.TypeNSEC:
			got += " (" + strings.TrimPrefix(rr.String(), h.String()) + ")"
		default:
			got += " " + dns.Type(h.Rrtype).String()
		}
	}
	if got != want {
		w.t.Errorf("%s: got %s, want %s", line, got, want)
	}
}

func TestEveryAnswerIsSigned(t *testing.T) {
	w := newSignedWorld(t, 1)
	w.peer = someClient(TCP)
	for wire := range w.view.tree.names {
		name, _, _ := dns.UnpackDomainName([]byte(wire), 0)
		for _, name := range []string{strings.ToUpper(name), "*x." + name} {
			for rrtype := range strings.FieldsSeq("A AAAA HTTPS TXT MX NS DS ANY NSEC") {
				if m := w.ask(rrtype + " " + name); m.Rcode != dns.RcodeSuccess || len(m.Answer)+len(m.Ns) < 2 {
					t.Fatalf("got %v, want a signed answer or denial", m)
				}
			}
		}
	}
}

func TestSignedReplies(t *testing.T) {
	w := newSignedWorld(t, 1e6)
	for line, want := range map[string]string{
		"A Nx.gtm.test.":                    `NOERROR SOA (\000.nx.gtm.test. RRSIG NSEC NXNAME)`,
		"A nx.gtm.test. +ednsflags=0x4000":  `NXDOMAIN SOA (\000.nx.gtm.test. RRSIG NSEC NXNAME)`,
		"A ent.gtm.test.":                   `NOERROR SOA (\000.ent.gtm.test. RRSIG NSEC)`,
		"A to-nx.gtm.test.":                 `NOERROR CNAME SOA (\000.missing.gtm.test. RRSIG NSEC NXNAME)`,
		"A y.wild.gtm.test.":                `NOERROR SOA (\000.y.wild.gtm.test. MX TXT RRSIG NSEC)`,
		"A unknown.gtm.test.":               `NOERROR SOA (\000.unknown.gtm.test. RRSIG NSEC TYPE65280)`,
		"TXT single.gtm.test.":              `NOERROR SOA (\000.single.gtm.test. A AAAA RRSIG NSEC HTTPS CAA)`,
		"AAAA single.gtm.test.":             `NOERROR SOA (\000.single.gtm.test. A RRSIG NSEC HTTPS CAA)`,
		"A off.gtm.test. +ednsflags=0x4000": `NOERROR SOA (\000.off.gtm.test. AAAA RRSIG NSEC HTTPS)`,
		"MX gtm.test.":                      `NOERROR SOA (\000.gtm.test. A NS SOA TXT AAAA RRSIG NSEC DNSKEY CDS CDNSKEY HTTPS CAA)`,
		"NSEC alias.gtm.test.":              `NOERROR (\000.alias.gtm.test. CNAME RRSIG NSEC)`,
		"DS huge.gtm.test.":                 `NOERROR SOA (huge\000.gtm.test. NS RRSIG NSEC)`,
		"A x.huge.gtm.test.":                `NOERROR NS NS NS NS NS NS NS NS (huge\000.gtm.test. NS RRSIG NSEC)`,
		"A x.sub.gtm.test.":                 "NOERROR NS NS NS DS",
		"A chain1.gtm.test.":                "NOERROR CNAME CNAME A",
		"SRV _x._tcp.gtm.test.":             "NOERROR SRV",
		"TYPE65280 unknown.gtm.test.":       "NOERROR TYPE65280",
		"CDNSKEY gtm.test.":                 "NOERROR CDNSKEY",
		"TXT big.gtm.test.":                 "truncated",

		"TXT _acme-challenge.x.wild.gtm.test.": "NOERROR TXT",
	} {
		w.expect(line, want)
	}
	for _, rr := range w.ask("A strict.gtm.test. +subnet=1.2.3.0/24").Ns {
		if rr.Header().Ttl != 0 {
			t.Errorf("denial for some clients: got %v, want a TTL of 0", rr)
		}
	}
}

func TestQueriesWithoutDOAreUnchanged(t *testing.T) {
	w := newSignedWorld(t, 1)
	unsigned := newTestWorker(t, unlimited(), w.view)
	for _, line := range append(benchmarkLines(), "NS gtm.test.", "A off.gtm.test.", "NSEC mail.gtm.test.", "A nx.gtm.test. +ednsflags=0x4000") {
		query := mustQuery(t, line)
		if got, want := w.worker.respond(nil, query, w.peer, w.now), unsigned.respond(nil, query, w.peer, w.now); !bytes.Equal(got, want) {
			t.Errorf("%s: got %x, want %x", line, got, want)
		}
	}
}

func TestKeyChanges(t *testing.T) {
	w := newSignedWorld(t, 1)
	old, next := w.keys[0], newSigningKey(t, testZone, dns.ED25519)
	w.expect("A mail.gtm.test.", "NOERROR A")
	next.InParent, next.SignsKeys = false, false
	w.useKeys(false, old, next)
	w.expect("A mail.gtm.test.", "NOERROR A")
	w.expect("DNSKEY gtm.test.", "NOERROR DNSKEY DNSKEY")
	w.expect("CDS gtm.test.", "NOERROR CDS")
	old.SignsZone = false
	w.useKeys(true, old, next)
	w.expect("A mail.gtm.test.", "NOERROR A")
	if got := w.ask("CDS gtm.test.").Answer[0].String(); !strings.HasSuffix(got, "\t0 0 0 00") {
		t.Errorf("got %s, want the delete record", got)
	}
	w.content.ZoneKeys[testZone] = nil
	w.publish()
	w.expect("A mail.gtm.test.", "REFUSED")

	old.Private = newSigningKey(t, testZone, dns.ECDSAP256SHA256).Private
	if _, err := NewZoneKeys(testZone, []SigningKey{old, next}, 1, false); err == nil {
		t.Error("got no error for a private key that does not match its public key")
	}
}

func TestDSOfOwnChildZone(t *testing.T) {
	const child = "child.gtm.test."
	w := newSignedWorld(t, 1)
	w.content.Zones = append(w.content.Zones, Zone{Origin: child, NameServers: w.content.Zones[0].NameServers})
	w.publish()
	w.expect("DS "+child, `NOERROR SOA (child\000.gtm.test. NS RRSIG NSEC)`)
	w.content.ZoneKeys[child], _ = NewZoneKeys(child, []SigningKey{newSigningKey(t, child, dns.ED25519)}, 60, false)
	w.publish()
	w.expect("DS "+child, "NOERROR DS")
}

func TestSignaturesAreCachedAndRefreshed(t *testing.T) {
	w := newSignedWorld(t, 1)
	check := func(when string, want uint64) {
		t.Helper()
		w.expect("A down.gtm.test.", "NOERROR A")
		if got := w.worker.counters.signatures.Swap(0); got != want {
			t.Errorf("%s: got %d new signatures, want %d", when, got, want)
		}
	}
	check("at first", 1)
	w.content.Stale, w.now = true, w.now.Add(time.Hour)
	w.publish()
	check("with a new view and a shorter TTL", 0)
	w.endpoint(t, "down", "a").Switch = routing.Off
	w.content.Snapshot = w.structure.Publish(w.state, nil).Exact()
	w.publish()
	check("after a toggle", 1)
	for range 30 {
		w.now = w.now.Add(2 * signatureRefresh)
		check("two days later", 1)
	}
	w.now = w.now.AddDate(-1, 0, 0)
	check("after the clock was set back", 1)
}

// slowSigner takes as long as an RSA key.
type slowSigner struct {
	crypto.Signer
	delay func()
}

func (s slowSigner) Sign(random io.Reader, digest []byte, opts crypto.SignerOpts) ([]byte, error) {
	s.delay()
	return s.Signer.Sign(random, digest, opts)
}

func TestSlowSignaturesLeaveTimeForOtherQueries(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		w, signing := newSignedWorld(t, 0), time.Duration(0)
		key := w.keys[0]
		key.Private = slowSigner{key.Private, func() {
			time.Sleep(5 * time.Millisecond)
			signing += 5 * time.Millisecond
		}}
		w.useKeys(false, key)
		for start := time.Now(); time.Since(start) < time.Second; time.Sleep(time.Millisecond) {
			w.now = time.Now()
			w.ask(fmt.Sprintf("A n%d.gtm.test.", w.now.UnixMilli()))
		}
		if signing < 300*time.Millisecond || signing > 400*time.Millisecond {
			t.Errorf("the worker signed for %v of a second, want a third", signing)
		}
	})
}

func TestTCPClientsTakeTurnsToSign(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		w := newSignedWorld(t, 1)
		key := w.keys[0]
		key.Private = slowSigner{key.Private, func() { time.Sleep(time.Second) }}
		w.useKeys(false, key)
		var clients sync.WaitGroup
		start := time.Now()
		for i := range 3 * cap(w.worker.server.signing(w.now).tcpSlots) {
			client := *w
			client.peer, client.worker = someClient(TCP), w.worker.server.newWorker(newCounters())
			clients.Go(func() { client.expect(fmt.Sprintf("TXT n%d.wild.gtm.test.", i), "NOERROR TXT") })
		}
		clients.Wait()
		if took := time.Since(start); took != 3*time.Second {
			t.Errorf("got all replies after %v, want three turns of a second", took)
		}
	})
}

func TestSigningBudget(t *testing.T) { clocktest.Bubble(t, testSigningBudget) }

func testSigningBudget(t *testing.T) {
	w := newSignedWorld(t, 100)
	w.expect("TXT popular.wild.gtm.test.", "NOERROR TXT")
	flood := func(options string) (answered int) {
		for range 1000 {
			w.now = w.now.Add(time.Millisecond)
			if !w.ask(fmt.Sprintf("TXT n%d.wild.gtm.test.%s", w.now.UnixMilli(), options)).Truncated {
				answered++
			}
		}
		for w.worker.server.signing(w.now).budget.take(1, w.now) {
			answered++
		}
		return answered
	}
	if got := flood(""); got < 100 || got > 111 {
		t.Errorf("got %d answers in a second, want the budget and one burst", got)
	}
	w.expect("A nx.gtm.test.", "truncated")
	w.expect("TXT popular.wild.gtm.test.", "NOERROR TXT")
	w.expect("A single.gtm.test.", "NOERROR A")
	w.expect("MX mail.gtm.test.", `NOERROR SOA (\000.mail.gtm.test. A RRSIG NSEC)`)
	m := w.ask("A nx.gtm.test. +cookie=2464c4abcf10c957")
	if m.Rcode != dns.RcodeBadCookie {
		t.Fatalf("got %v, want BADCOOKIE", m)
	}
	cookie := " +cookie=" + m.IsEdns0().Option[0].String()
	w.expect("TXT cookie.wild.gtm.test."+cookie, "NOERROR TXT")
	if got := flood(cookie); got < 200 || got > 222 {
		t.Errorf("with cookies: got %d answers in a second, want twice the budget", got)
	}
	w.peer = someClient(TCP)
	w.expect("TXT tcp.wild.gtm.test.", "NOERROR TXT")
}

func TestFloodDoesNotEvictSignaturesInUse(t *testing.T) {
	var b signatureBucket
	b.put(&cachedSignatures{key: "popular"}, 0)
	for i := range uint64(1000) {
		if b.get([]byte("popular")) == nil {
			t.Fatalf("evicted after %d other names", i)
		}
		b.put(&cachedSignatures{key: fmt.Sprint(i)}, i*0x9E3779B97F4A7C15)
	}
}

func TestSignedDataIsTheServedData(t *testing.T) {
	data := []byte("\x00\x05issue" + `a\065`)
	s := &rrset{rrtype: dns.TypeCAA}
	s.add(data, -1, nil)
	records, err := s.unpack(testZone.AppendWire(nil), testZone.WireLen(), 60)
	if err != nil {
		t.Fatal(err)
	}
	if got, err := dnswire.RData(records[0]); !bytes.Equal(got, data) {
		t.Errorf("got %q, %v, want %q", got, err, data)
	}
}

func TestLargestTTL(t *testing.T) {
	w := newWorld(t)
	for _, ttl := range []uint32{60, 2 * dnsconfig.DefaultNSTTL} {
		w.content.Zones[0].Records[0].TTL = ttl
		view, err := Build(w.content, nil)
		if err != nil {
			t.Fatal(err)
		}
		if got, want := view.LargestTTL(), max(ttl, dnsconfig.DefaultNSTTL); got != want {
			t.Errorf("with a record of TTL %d: got %d, want %d", ttl, got, want)
		}
	}
}

func TestSuccessor(t *testing.T) {
	long := strings.Repeat("."+strings.Repeat("x", 63), 3) + ".z." // 195 bytes
	a, ff := func(n int) string { return strings.Repeat("a", n) }, func(n int) string { return strings.Repeat(`\255`, n) }
	for _, c := range []struct {
		name, want   string
		skipChildren bool
	}{
		{a(57) + long, `\000.` + a(57) + long, false},
		{a(58) + long, a(58) + `\000` + long, false},
		{a(59) + long, a(58) + "b" + long, false},
		{a(58) + `\@` + long, a(58) + "[" + long, false},
		{"a" + ff(58) + long, "b" + long, false},
		{ff(57) + ".a" + long, `a\000` + long, false},
		{a(63) + ".z.", a(62) + "b.z.", true},
		{ff(63) + ".z.", "z.", true},
	} {
		name := make([]byte, maxName)
		n, err := dns.PackDomainName(c.name, name, 0, nil, false)
		if err != nil {
			t.Fatal(err)
		}
		if got, _, err := dns.UnpackDomainName(appendSuccessor(nil, name[:n], 3, c.skipChildren), 0); got != c.want {
			t.Errorf("after %s: got %s, %v, want %s", c.name, got, err, c.want)
		}
	}
}

func TestCachedSignaturesAllocateNothing(t *testing.T) {
	w := newSignedWorld(t, 1e6)
	for _, line := range benchmarkLines() {
		query, buf := mustQuery(t, line+" +do"), make([]byte, 0, maxUDP)
		if got := testing.AllocsPerRun(200, func() { w.worker.respond(buf, query, w.peer, w.now) }); got != 0 {
			t.Errorf("%s: got %v allocations, want none", line, got)
		}
	}
}

func BenchmarkSigned(b *testing.B) {
	w, buf := newSignedWorld(b, 1), make([]byte, 0, maxUDP)
	b.Run("steered", func(b *testing.B) {
		query := mustQuery(b, "A contoso.gtm.test. +subnet=81.0.0.0/24 +do")
		for b.Loop() {
			w.worker.respond(buf, query, w.peer, w.now)
		}
	})
	b.Run("denial", func(b *testing.B) {
		query := mustQuery(b, "A 00000000.gtm.test. +do")
		b.ReportAllocs()
		for i := 0; b.Loop(); i++ {
			copy(query[headerSize+1:], fmt.Sprintf("%08d", i))
			w.worker.respond(buf, query, someClient(TCP), w.now)
		}
	})
}
