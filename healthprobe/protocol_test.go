package healthprobe

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/miekg/dns"

	"meridian/internal/testing/certtest"
)

func targetFor(p Protocol, at netip.AddrPort) Target {
	c := Check{Protocol: p, Interval: 10 * time.Second, Timeout: 2 * time.Second, Verify: VerifyNone}
	if p.Takes(SettingPort) {
		c.Port = at.Port()
	}
	if p.IsHTTP() {
		c.Path = "/"
	}
	if p == DNS {
		c.DNS = DNSQuery{Name: "a.test", Type: "A"}
	}
	return Target{ID: "t", Addr: at.Addr(), Check: c}
}

func expectReason(t *testing.T, target Target, want Reason) Result {
	t.Helper()
	if err := target.Validate(); err != nil {
		t.Fatal(err)
	}
	r := NewNetProber(ProberOptions{}).Probe(t.Context(), target)
	if r.Reason != want {
		t.Errorf("%s: got %s (%s), want %s", target.Check.Summary(), r.Reason, r.Detail, want)
	}
	return r
}

func serveEcho(t *testing.T) netip.AddrPort {
	return serveConns(t, "tcp", "127.0.0.1:0", func(c net.Conn, _ <-chan struct{}) { io.Copy(c, c) })
}

// Endpoint probes are guarded by Allowed, and backend probes by their Dialer.
func TestEveryProtocolObeysAddressRules(t *testing.T) {
	at, refusal := serveEcho(t), errors.New("forbidden")
	for p := range protocolCount {
		for _, o := range []ProberOptions{
			{Allowed: func(netip.Addr) error { return refusal }},
			{Dialer: dialFunc(func(context.Context, string, string) (net.Conn, error) { return nil, refusal })},
		} {
			target := targetFor(p, at)
			target.Additional = []Target{target}
			tries := NewNetProber(o).Describe(t.Context(), target).Tries
			passed := func(try Try) bool { return try.Reason != ReasonLocal || !strings.Contains(try.Detail, "forbidden") }
			if len(tries) != 2 || slices.ContainsFunc(tries, passed) {
				t.Errorf("%s: got %+v, want two refusals", p, tries)
			}
		}
	}
}

// The server is at the other end of a pipe, which keeps the boundaries of writes and blocks an early sender.
func TestDialogWithAnyPacketSize(t *testing.T) {
	for reply, want := range map[string]Reason{"250 ok\r\n": ReasonOK, "421 no\r\n": ReasonBody, "": ReasonClosed} {
		for size := 1; size < 24; size++ {
			client, server := net.Pipe()
			var wg sync.WaitGroup
			wg.Go(func() {
				defer server.Close()
				for packet := range slices.Chunk([]byte("220-250 ok\r\n220 ready\r\n"), size) {
					server.Write(packet)
				}
				server.Read(make([]byte, 64))
				for packet := range slices.Chunk([]byte(reply), size) {
					server.Write(packet)
				}
			})
			target := targetFor(TCP, netip.MustParseAddrPort("192.0.2.1:25"))
			target.Check.Dialog = Dialog{BodyMatch{Regex: `(?m)^220 .*\n`}, "NOOP\r\n", BodyMatch{Contains: "250 ok"}}
			dialer := dialFunc(func(context.Context, string, string) (net.Conn, error) { return client, nil })
			if r := NewNetProber(ProberOptions{Dialer: dialer}).Probe(t.Context(), target); r.Reason != want {
				t.Errorf("%q in packets of %d bytes: got %s (%s), want %s", reply, size, r.Reason, r.Detail, want)
			}
			wg.Wait()
		}
	}
}

func TestRejectedClientCertificate(t *testing.T) {
	ca := newAuthority(t)
	for _, version := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
		config := ca.issue(t, "a.test", -time.Hour, time.Hour)
		config.MaxVersion, config.ClientAuth, config.ClientCAs = version, tls.RequireAndVerifyClientCert, ca.pool
		target := targetFor(TLS, serveTLS(t, config))
		expectReason(t, target, ReasonTLSAlert)
		target.Certificate = new(certtest.NewCA(t, "other").Issue("client").TLS())
		expectReason(t, target, ReasonTLSAlert)
		target.Certificate = new(ca.ca.Issue("client").TLS())
		expectReason(t, target, ReasonOK)
	}
}

func TestStatusOnlyAndHead(t *testing.T) {
	const ok = "HTTP/1.1 200 OK\r\n"
	for response, want := range map[string][3]Reason{ // GET, HEAD, statusOnly
		ok + "Content-Length: 9\r\n\r\nok": {ReasonTimeoutBody, ReasonOK, ReasonOK},
		ok + "\r\nendless":                 {ReasonTimeoutBody, ReasonOK, ReasonOK},
		ok + "Content-Length: x\r\n\r\n":   {ReasonProtocol, ReasonProtocol, ReasonOK},
		ok + "no colon\r\n\r\n":            {ReasonProtocol, ReasonProtocol, ReasonOK},
		ok:                                 {ReasonTimeoutHeaders, ReasonTimeoutHeaders, ReasonTimeoutHeaders},
		"SSH-2.0 200\r\n\r\n":              {ReasonProtocol, ReasonProtocol, ReasonProtocol},
		"HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 503 No\r\n\r\n": {ReasonStatus, ReasonStatus, ReasonStatus},
	} {
		t.Run(response, func(t *testing.T) {
			t.Parallel()
			target := targetFor(HTTP, serveRaw(t, func(w io.Writer, done <-chan struct{}) {
				io.WriteString(w, response)
				<-done
			}))
			for i, reason := range want {
				target.Check.Head, target.Check.StatusOnly = i == 1, i == 2
				expectReason(t, short(target), reason)
			}
		})
	}
}

// serveDNS answers over UDP. change can alter the nth response, or drop it by returning false.
func serveDNS(t *testing.T, change func(m *dns.Msg, n int) bool) netip.AddrPort {
	conn, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var wg sync.WaitGroup
	wg.Go(func() {
		for n, buf := 0, make([]byte, 512); ; n++ {
			var query dns.Msg
			size, from, err := conn.ReadFrom(buf)
			if err != nil || query.Unpack(buf[:size]) != nil {
				return
			}
			m := new(dns.Msg).SetReply(&query)
			record, _ := dns.NewRR("a.test. 5 A 192.0.2.1")
			if m.Answer = []dns.RR{record}; change(m, n) {
				wire, _ := m.Pack()
				conn.WriteTo(wire, from)
			}
		}
	})
	t.Cleanup(wg.Wait)
	t.Cleanup(func() { conn.Close() })
	return netip.MustParseAddrPort(conn.LocalAddr().String())
}

func TestDNSResponses(t *testing.T) {
	unchanged := func(*dns.Msg, int) bool { return true }
	empty := func(rcode int) func(*dns.Msg, int) bool {
		return func(m *dns.Msg, _ int) bool { m.Rcode, m.Answer = rcode, nil; return true }
	}
	for name, tt := range map[string]struct {
		change        func(*dns.Msg, int) bool
		rcodes, regex string
		want          Reason
	}{
		"match":     {unchanged, "", `^192\.0\.2\.1$`, ReasonOK},
		"mismatch":  {unchanged, "", "test", ReasonBody},
		"SERVFAIL":  {empty(dns.RcodeServerFailure), "", "", ReasonStatus},
		"REFUSED":   {empty(dns.RcodeRefused), "", "", ReasonStatus},
		"NXDOMAIN":  {empty(dns.RcodeNameError), "NXDOMAIN", "", ReasonOK},
		"referral":  {empty(dns.RcodeSuccess), "", "", ReasonBody},
		"no record": {empty(dns.RcodeSuccess), "NOERROR", ".", ReasonBody},
		"one lost":  {func(_ *dns.Msg, n int) bool { return n > 0 }, "", "", ReasonOK},
		"other ID":  {func(m *dns.Msg, _ int) bool { m.Id++; return true }, "", "", ReasonTimeoutConnect},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			target := targetFor(DNS, serveDNS(t, tt.change))
			target.Check.DNS.Rcodes, target.Check.DNS.Expect.Regex = strings.Fields(tt.rcodes), tt.regex
			if r := expectReason(t, target, tt.want); r.Answered != tt.want.Answered() {
				t.Errorf("got Answered %t with %s", r.Answered, r.Reason)
			}
		})
	}
}

func TestAllChecksMustPass(t *testing.T) {
	up := targetFor(TCP, serveEcho(t))
	down := targetFor(HTTP, serveRaw(t, respond("HTTP/1.1 503 No\r\n\r\n")))
	unknown := up
	unknown.Check.Values = []NamedValue{{Reference: "{{a}}", Secret: true, Missing: true}}
	checks, reasons := []Target{up, down, unknown}, []Reason{ReasonOK, ReasonStatus, ReasonLocal}
	keys := map[TargetID]bool{}
	for n := range 27 {
		picks := []int{n % 3, n / 3 % 3, n / 9}
		target := checks[picks[0]]
		target.Additional = []Target{checks[picks[1]], checks[picks[2]]}
		keys[TargetID(targetKey{}.probe(&target))] = true
		r := expectReason(t, target, reasons[max(picks[0], picks[1]%2, picks[2]%2)]) // only the main one can be unknown
		if (r.Unavailable != "") != slices.Contains(picks, 2) {
			t.Errorf("%v: got %q, want it to name any missing secret", picks, r.Unavailable)
		}
		names := []string{"main check", "additionalChecks[0]", "additionalChecks[1]"}
		if r.Reason.Failure() && !strings.HasPrefix(r.Detail, names[slices.Index(picks, 1)]) {
			t.Errorf("%v: got %q, want the name of the check that failed", picks, r.Detail)
		}
	}
	if len(keys) != 27 {
		t.Errorf("got %d different probes, want 27", len(keys))
	}
}

// The echo is moved across the places at which details and bodies are cut off.
func TestEchoedSecretsAreMasked(t *testing.T) {
	for _, secret := range []string{"qz", "qzjx", "qzjx-and-a-long-tail"} {
		for _, limit := range []int{maxDetail, maxBodyShown} {
			for padding := limit - 45; padding < limit; padding++ {
				echo := strings.Repeat(".", padding) + secret
				for _, prefix := range []string{"", "HTTP/1.1 200 OK\r\nMeridian-Load: " + secret + "\r\n\r\n"} {
					target := targetFor(HTTP, serveRaw(t, respond(prefix+echo+"\r\n")))
					target.Check.Headers = []Header{{"X-A", "{{a}}"}}
					target.Check.Values = []NamedValue{{Reference: "{{a}}", Text: secret, Secret: true}}
					p := NewNetProber(ProberOptions{})
					shown := fmt.Sprint(p.Describe(t.Context(), target), p.Probe(t.Context(), target))
					if strings.Contains(shown, "qz") || !strings.Contains(shown, "X-A: ***") {
						t.Fatalf("got %s, want the secret to be masked", shown)
					}
				}
			}
		}
	}
}
