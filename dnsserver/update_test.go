package dnsserver

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/miekg/dns"

	"meridian/internal/network/dnswire"
	"meridian/internal/testing/clocktest"
)

const (
	testKey    = dnswire.Name("certbot.")
	testKeyB64 = "MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY="
)

// updater keeps the edits that it is given, and has them answered.
type updater struct {
	mu     sync.Mutex
	server *Server
	texts  []Text
	err    error
	log    logBuffer
}

// logBuffer collects log output.
type logBuffer struct {
	mu   sync.Mutex
	text strings.Builder
}

func (b *logBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.Write(p)
}

// take returns what was logged since the previous call.
func (b *logBuffer) take() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	defer b.text.Reset()
	return b.text.String()
}

func (u *updater) update(_ context.Context, key dnswire.Name, edits []TextEdit) error {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.err != nil || key != testKey {
		return errors.Join(u.err, errors.New("refused"))
	}
	for _, e := range edits {
		u.texts = slices.DeleteFunc(slices.Clone(u.texts), func(t Text) bool { return t.Name == e.Name && t.Text == e.Text.Text })
		if !e.Delete {
			u.texts = append(u.texts, e.Text)
		}
	}
	u.server.Publish(u.server.view.Load().WithTexts(u.texts))
	return nil
}

// startUpdated serves the test zone with a key for challenges.
func startUpdated(t *testing.T) *updater {
	t.Helper()
	u := &updater{}
	o := testOptions()
	o.Update, o.Logger = u.update, slog.New(slog.NewTextHandler(&u.log, nil))
	content := newWorld(t).content
	challenges, err := dnswire.ParsePattern("_acme-challenge.*")
	if err != nil {
		t.Fatal(err)
	}
	content.Keys = []Key{{Name: testKey, Secret: testKeyB64, Names: []dnswire.Pattern{challenges}}, {Name: "elsewhere."}}
	view, err := Build(content, nil)
	if err != nil {
		t.Fatal(err)
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	u.server = startServer(t, o, view)
	return u
}

// send signs an update with a key and sends it.
func (u *updater) send(t *testing.T, network, key, secret string, skew time.Duration, m *dns.Msg) (*dns.Msg, error) {
	t.Helper()
	c := dns.Client{Net: network, Timeout: 10 * time.Second}
	if key != "" {
		m.SetTsig(key, dns.HmacSHA256, 300, time.Now().Add(skew).Unix())
		c.TsigSecret = map[string]string{key: secret}
	}
	reply, _, err := c.Exchange(m, u.server.Addrs()[0].String())
	return reply, err
}

func updateOf(t *testing.T, do func(m *dns.Msg, rr func(string) []dns.RR)) *dns.Msg {
	t.Helper()
	m := new(dns.Msg)
	m.SetUpdate(string(testZone))
	do(m, func(text string) []dns.RR {
		rr, err := dns.NewRR(text)
		if err != nil {
			t.Fatal(err)
		}
		return []dns.RR{rr}
	})
	return m
}

// TestUpdates: records are added and deleted in one update after the other, and
// answered as soon as the reply is there; what may not be has the response code
// of the RFCs.
func TestUpdates(t *testing.T) {
	const name = "_acme-challenge.www.gtm.test. "
	for _, network := range []string{"udp", "tcp"} {
		t.Run(network, func(t *testing.T) {
			t.Parallel()
			u := startUpdated(t)
			for _, c := range []struct {
				what string
				do   func(m *dns.Msg, rr func(string) []dns.RR)
				want int
				left string
			}{
				{"add", func(m *dns.Msg, rr func(string) []dns.RR) { m.Insert(rr(name + `60 TXT "a"`)) }, dns.RcodeSuccess, "a"},
				{"add another", func(m *dns.Msg, rr func(string) []dns.RR) { m.Insert(rr(name + `60 TXT "b"`)) }, dns.RcodeSuccess, "a b"},
				{"if there is none", func(m *dns.Msg, rr func(string) []dns.RR) {
					m.RRsetNotUsed(rr(name + `0 TXT "x"`))
					m.Insert(rr(name + `60 TXT "c"`))
				}, dns.RcodeYXRrset, "a b"},
				{"if the name is free", func(m *dns.Msg, rr func(string) []dns.RR) { m.NameNotUsed(rr(name + `0 TXT "x"`)) }, dns.RcodeYXDomain, "a b"},
				{"if a name is used", func(m *dns.Msg, rr func(string) []dns.RR) { m.NameUsed(rr(`nx.nx.gtm.test. 0 TXT "x"`)) }, dns.RcodeNameError, "a b"},
				{"if a profile is there", func(m *dns.Msg, rr func(string) []dns.RR) { m.RRsetUsed(rr(`single.gtm.test. 0 A 192.0.2.1`)) }, dns.RcodeSuccess, "a b"},
				{"if just this is there", func(m *dns.Msg, rr func(string) []dns.RR) { m.Used(rr(name + `0 TXT "a"`)) }, dns.RcodeNXRrset, "a b"},
				{"if just these are there", func(m *dns.Msg, rr func(string) []dns.RR) {
					m.Used(append(rr(name+`0 TXT "b"`), rr(name+`0 TXT "a"`)...))
					m.Remove(rr(name + `0 TXT "a"`))
				}, dns.RcodeSuccess, "b"},
				{"replace all", func(m *dns.Msg, rr func(string) []dns.RR) {
					m.RemoveRRset(rr(name + `0 TXT "x"`))
					m.Insert(rr(name + `60 TXT "b"`))
					m.Insert(rr(name + `60 TXT "d"`))
				}, dns.RcodeSuccess, "b d"},
				{"another type", func(m *dns.Msg, rr func(string) []dns.RR) { m.Insert(rr(name + `60 A 192.0.2.1`)) }, dns.RcodeRefused, "b d"},
				{"a name that the key may not set", func(m *dns.Msg, rr func(string) []dns.RR) { m.Insert(rr(`www2.gtm.test. 60 TXT "a"`)) }, dns.RcodeRefused, "b d"},
				{"a name of another zone", func(m *dns.Msg, rr func(string) []dns.RR) { m.Insert(rr(`_acme-challenge.example.com. 60 TXT "a"`)) }, dns.RcodeNotZone, "b d"},
				{"another zone", func(m *dns.Msg, _ func(string) []dns.RR) { m.Question[0].Name = "example.com." }, dns.RcodeNotAuth, "b d"},
				{"no zone but a name", func(m *dns.Msg, _ func(string) []dns.RR) { m.Question[0].Name = "single.gtm.test." }, dns.RcodeNotAuth, "b d"},
				{"a question", func(m *dns.Msg, _ func(string) []dns.RR) { m.Question[0].Qtype = dns.TypeA }, dns.RcodeFormatError, "b d"},
				{"delete a name that the key may not set", func(m *dns.Msg, rr func(string) []dns.RR) { m.RemoveName(rr(`www.gtm.test. 0 TXT "x"`)) }, dns.RcodeRefused, "b d"},
				{"delete the name and add", func(m *dns.Msg, rr func(string) []dns.RR) {
					m.Insert(rr(name + `60 TXT "e"`))
					m.RemoveName(rr(name + `0 TXT "x"`))
					m.Insert(rr(name + `60 TXT "f"`))
				}, dns.RcodeSuccess, "f"},
				{"delete all", func(m *dns.Msg, rr func(string) []dns.RR) { m.RemoveRRset(rr(name + `0 TXT "x"`)) }, dns.RcodeSuccess, ""},
			} {
				reply, err := u.send(t, network, string(testKey), testKeyB64, 0, updateOf(t, c.do))
				if err != nil && c.want != dns.RcodeNotAuth || reply == nil || reply.Rcode != c.want || reply.IsTsig() == nil {
					t.Fatalf("%s: got %v, %v, want %s, signed", c.what, reply, err, dns.RcodeToString[c.want])
				}
				if log := u.log.take(); strings.Contains(log, "rcode="+dns.RcodeToString[c.want]+" reason=") != (c.want != dns.RcodeSuccess) {
					t.Errorf("%s: got log %q, want a reason for every refusal", c.what, log)
				}
				if got := u.left(t); got != c.left {
					t.Errorf("%s: got %q, want %q", c.what, got, c.left)
				}
			}
		})
	}
}

// left is what is answered at the name of the test.
func (u *updater) left(t *testing.T) string {
	t.Helper()
	reply, err := u.server.view.Load().Ask(Question{Name: "_acme-challenge.www.gtm.test.", Type: dns.TypeTXT, Resolver: someClient(UDP).Addr})
	if err != nil {
		t.Fatal(err)
	}
	var out []string
	for _, a := range reply.Answers {
		out = append(out, strings.Trim(a.Data, `"`))
	}
	slices.Sort(out)
	return strings.Join(out, " ")
}

// TestUpdateSignatures: what is not signed with a known key changes nothing, and
// the reply says why (RFC 8945 §5.2).
func TestUpdateSignatures(t *testing.T) {
	u := startUpdated(t)
	for _, c := range []struct {
		what, key, secret string
		skew              time.Duration
		rcode             int
		tsig              uint16
	}{
		{"unsigned", "", "", 0, dns.RcodeRefused, 0},
		{"an unknown key", "nobody.", testKeyB64, 0, dns.RcodeNotAuth, dns.RcodeBadKey},
		{"a key that is not here", "elsewhere.", testKeyB64, 0, dns.RcodeNotAuth, dns.RcodeBadKey},
		{"another secret", string(testKey), "YWJjZGVmZ2hpamtsbW5vcA==", 0, dns.RcodeNotAuth, dns.RcodeBadSig},
		{"an old one", string(testKey), testKeyB64, -time.Hour, dns.RcodeNotAuth, dns.RcodeBadTime},
	} {
		m := updateOf(t, func(m *dns.Msg, rr func(string) []dns.RR) { m.Insert(rr(`_acme-challenge.www.gtm.test. 60 TXT "a"`)) })
		reply, _ := u.send(t, "udp", c.key, c.secret, c.skew, m) // of these replies few are signed
		if reply == nil || reply.Rcode != c.rcode {
			t.Errorf("%s: got %v, want %s", c.what, reply, dns.RcodeToString[c.rcode])
			continue
		}
		if t1 := reply.IsTsig(); c.tsig != 0 && (t1 == nil || t1.Error != c.tsig || (t1.MACSize > 0) != (c.tsig == dns.RcodeBadTime)) {
			t.Errorf("%s: got %v, want error %d", c.what, t1, c.tsig)
		}
		if got := u.left(t); got != "" {
			t.Errorf("%s: got %q, want nothing set", c.what, got)
		}
	}
}

// TestSignatureErrorsAreLogged: the log explains each TSIG error, both for an update
// and for the signed query with which nsupdate looks for the zone.
func TestSignatureErrorsAreLogged(t *testing.T) {
	u := startUpdated(t)
	for _, c := range []struct {
		key, algorithm, secret string
		skew                   time.Duration
		want                   string
	}{
		{"certbot.", dns.HmacSHA1, testKeyB64, 0, `rcode=BADKEY reason="TSIG algorithm hmac-sha1 is not supported; configure the client to use hmac-sha256`},
		{"nobody.", dns.HmacSHA256, testKeyB64, 0, `rcode=BADKEY reason="the plan has no key`},
		{"elsewhere.", dns.HmacSHA256, testKeyB64, 0, "check node.secretsKeyFile"},
		{"certbot.", dns.HmacSHA512, "YWJjZGVmZ2hpamtsbW5vcA==", 0, `rcode=BADSIG reason="the signature does not match`},
		{"certbot.", dns.HmacSHA256, testKeyB64, time.Hour, "check both clocks"},
	} {
		for _, m := range []*dns.Msg{new(dns.Msg).SetUpdate(string(testZone)), new(dns.Msg).SetQuestion(string(testZone), dns.TypeSOA)} {
			m.SetTsig(c.key, c.algorithm, 300, time.Now().Add(c.skew).Unix())
			client := dns.Client{Timeout: 10 * time.Second, TsigSecret: map[string]string{c.key: c.secret}}
			reply, _, _ := client.Exchange(m, u.server.Addrs()[0].String()) // the client rejects the reply too
			log := u.log.take()
			if reply == nil || reply.Rcode != dns.RcodeNotAuth || !strings.Contains(log, c.want) || !strings.Contains(log, "client=127.0.0.1 key="+c.key) {
				t.Errorf("opcode %d: got %v and log %q, want NOTAUTH and %q", m.Opcode, reply, log, c.want)
			}
		}
	}
}

// TestUnverifiedRefusalsAreLimited: updates without a key are logged, but cannot flood the log.
func TestUnverifiedRefusalsAreLimited(t *testing.T) {
	msg, err := new(dns.Msg).SetUpdate(string(testZone)).Pack()
	if err != nil {
		t.Fatal(err)
	}
	view := newWorld(t).view
	clocktest.Bubble(t, func(t *testing.T) {
		var log logBuffer
		o := unlimited()
		o.Logger = slog.New(slog.NewTextHandler(&log, nil))
		w := newTestWorker(t, o, view)
		for range logsPerMinute + 7 {
			w.respond(nil, msg, someClient(UDP), time.Now())
		}
		if got := strings.Count(log.take(), "the plan defines no keys"); got != logsPerMinute {
			t.Errorf("got %d lines, want %d", got, logsPerMinute)
		}
		time.Sleep(time.Minute)
		w.respond(nil, msg, someClient(UDP), time.Now())
		if got := log.take(); !strings.Contains(got, "suppressed=7") {
			t.Errorf("a minute later: got %q, want suppressed=7", got)
		}
	})
}

// TestPrerequisitesIgnoreWildcards: data that a name inherits from a wildcard does not
// put the name in use.
func TestPrerequisitesIgnoreWildcards(t *testing.T) {
	u := startUpdated(t)
	for _, do := range []func(m *dns.Msg, rr func(string) []dns.RR){
		func(m *dns.Msg, rr func(string) []dns.RR) {
			m.Insert(rr(`_acme-challenge.y.wild.gtm.test. 60 TXT "a"`))
		},
		func(m *dns.Msg, rr func(string) []dns.RR) { m.NameNotUsed(rr(`y.wild.gtm.test. 0 TXT "x"`)) },
	} {
		if reply, err := u.send(t, "udp", string(testKey), testKeyB64, 0, updateOf(t, do)); err != nil || reply.Rcode != dns.RcodeSuccess {
			t.Errorf("got %v, %v, want success", reply, err)
		}
	}
}

// TestSignedQueries: the reply to a signed query is signed, whatever it is.
func TestSignedQueries(t *testing.T) {
	u := startUpdated(t)
	for name, want := range map[string]int{"gtm.test.": dns.RcodeSuccess, "nx.gtm.test.": dns.RcodeNameError, "big.gtm.test.": dns.RcodeSuccess} {
		m := new(dns.Msg).SetQuestion(name, dns.TypeSOA)
		if name == "big.gtm.test." {
			m.Question[0].Qtype = dns.TypeTXT
			m.SetEdns0(1232, false)
		}
		reply, err := u.send(t, "udp", string(testKey), testKeyB64, 0, m)
		if err != nil || reply.Rcode != want || reply.IsTsig() == nil || reply.Truncated != (name == "big.gtm.test.") {
			t.Errorf("%s: got %v, %v, want %s, signed", name, reply, err, dns.RcodeToString[want])
		}
	}
	reply, _ := u.send(t, "udp", "nobody.", testKeyB64, 0, new(dns.Msg).SetQuestion("gtm.test.", dns.TypeSOA))
	if reply == nil || reply.Rcode != dns.RcodeNotAuth || len(reply.Answer) > 0 {
		t.Errorf("unknown key: got %v, want NOTAUTH", reply)
	}
}

// TestUpdateWaits: queries are answered while an update waits for name servers.
func TestUpdateWaits(t *testing.T) {
	begun, release := make(chan struct{}), make(chan struct{})
	u := startUpdated(t)
	o := testOptions()
	o.Limits.Sockets = 1
	o.Update = func(context.Context, dnswire.Name, []TextEdit) error {
		close(begun)
		<-release
		return nil
	}
	u.server = startServer(t, o, u.server.view.Load())
	done := make(chan *dns.Msg)
	go func() {
		m := updateOf(t, func(m *dns.Msg, rr func(string) []dns.RR) { m.Insert(rr(`_acme-challenge.gtm.test. 60 TXT "a"`)) })
		reply, _ := u.send(t, "udp", string(testKey), testKeyB64, 0, m)
		done <- reply
	}()
	<-begun
	m := new(dns.Msg).SetQuestion("single.gtm.test.", dns.TypeA)
	reply, _, err := new(dns.Client).Exchange(m, u.server.Addrs()[0].String())
	if err != nil || len(reply.Answer) != 1 {
		t.Errorf("meanwhile: got %v, %v, want an answer", reply, err)
	}
	close(release)
	if reply := <-done; reply == nil || reply.Rcode != dns.RcodeSuccess {
		t.Errorf("got %v, want success", reply)
	}
}

// FuzzUpdate: no message ends the process or changes anything without a key.
func FuzzUpdate(f *testing.F) {
	m := new(dns.Msg)
	m.SetUpdate(string(testZone))
	packed, err := m.Pack()
	if err != nil {
		f.Fatal(err)
	}
	f.Add(packed)
	w := newTestWorker(f, testOptions(), newWorld(f).view)
	w.server.updates = make(chan struct{}, 1)
	f.Fuzz(func(t *testing.T, msg []byte) {
		if len(msg) < headerSize {
			return
		}
		if reply := w.server.answerUpdate(msg, someClient(UDP)); len(reply) < headerSize || w.server.lastPanic.Load() != 0 {
			t.Errorf("%x: got %x", msg, reply)
		}
	})
}
