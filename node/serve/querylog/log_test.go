package querylog

import (
	"bytes"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	dnstap "github.com/dnstap/golang-dnstap"
	"github.com/miekg/dns"
	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/protobuf/proto"

	"meridian/configs/nodefile"
	"meridian/dnsserver"
	"meridian/internal/network/dnswire"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newLog(t *testing.T, kind, target string) *Log {
	t.Helper()
	l, err := New(Options{
		Config: nodefile.QueryLog{Kind: kind, Target: target, MaxBytes: 1 << 20, MaxFiles: 3},
		Logger: slog.New(slog.DiscardHandler), Registerer: prometheus.NewRegistry(),
	})
	check(t, err)
	return l
}

// record logs n queries without replies.
func record(l *Log, n int) {
	var query [500]byte
	for range n {
		l.Record(dnsserver.LogEntry{Client: netip.MustParseAddrPort("192.0.2.1:53"), Query: query[:]})
	}
}

// count returns the number of messages in a file, which must be well-formed.
func count(t *testing.T, path string) int {
	t.Helper()
	data, err := os.ReadFile(path)
	check(t, err)
	r, err := dnstap.NewReader(bytes.NewReader(data), nil)
	check(t, err)
	frame := make([]byte, maxFrame)
	for n := 0; ; n++ {
		size, err := r.ReadFrame(frame)
		if errors.Is(err, io.EOF) {
			return n
		}
		check(t, err)
		check(t, proto.Unmarshal(frame[:size], &dnstap.Dnstap{}))
	}
}

func TestFileIsContinued(t *testing.T) {
	for name, c := range map[string]struct {
		change func(path string) error
		kept   int
	}{
		"unchanged":        {func(string) error { return nil }, 3},
		"deleted":          {os.Remove, 0},
		"emptied":          {func(p string) error { return os.Truncate(p, 0) }, 0},
		"incomplete start": {func(p string) error { return os.Truncate(p, 10) }, 0},
		"incomplete frame": {func(p string) error { return os.Truncate(p, 1400) }, 2},
		"trailing zeros":   {func(p string) error { return os.Truncate(p, 8192) }, 3},
		"long damage":      {func(p string) error { return os.Truncate(p, 2*maxFrame) }, 0},
	} {
		for _, restart := range []bool{false, true} {
			path := filepath.Join(t.TempDir(), "new", "log")
			l := newLog(t, "file", path)
			record(l, 3)
			l.flush(t.Context())
			if restart {
				l.output.close()
				l = newLog(t, "file", path)
			}
			check(t, c.change(path))
			record(l, 1)
			l.Start()
			l.Shutdown(t.Context())
			<-l.done
			if got := count(t, path); got != c.kept+1 {
				t.Errorf("%s, restart %v: got %d messages, want %d", name, restart, got, c.kept+1)
			}
		}
	}
}

func TestRotation(t *testing.T) {
	path := filepath.Join(t.TempDir(), "log")
	l := newLog(t, "file", path)
	defer l.output.close()
	for round := range 2 {
		record(l, 5000)
		l.flush(t.Context())
		files, _ := filepath.Glob(path + "*")
		total := 0
		for _, name := range files {
			total += count(t, name)
			if info, _ := os.Stat(name); info.Size() > 1<<20 {
				t.Errorf("%s has %d bytes, want at most 1 MiB", name, info.Size())
			}
		}
		if len(files) != 3 || l.lost.Load() != 0 || round == 0 && total != 5000 {
			t.Errorf("round %d: got %d messages in %v, and %d lost", round, total, files, l.lost.Load())
		}
	}
}

func TestUnusableOutput(t *testing.T) {
	t.Chdir(t.TempDir())
	check(t, syscall.Mkfifo("fifo", 0o600))
	check(t, os.WriteFile("text", []byte("important"), 0o600))
	other := newLog(t, "file", "shared")
	other.flush(t.Context())
	defer other.output.close()
	for _, c := range [][3]string{
		{"file", "fifo", "not a regular file"},
		{"file", "text", "not a dnstap file"},
		{"file", "shared", "in use"},
		{"unix", "absent", "no such file"},
	} {
		l := newLog(t, c[0], c[1])
		record(l, 7)
		l.flush(t.Context())
		if p := l.Problems(time.Now()); l.lost.Load() != 7 || len(p) != 1 || !strings.Contains(p[0].Text, c[2]) {
			t.Errorf("%s: got %d lost and %v, want 7 and %q", c[1], l.lost.Load(), p, c[2])
		}
	}
	if data, _ := os.ReadFile("text"); string(data) != "important" {
		t.Errorf("another program's file was changed to %q", data)
	}
}

func TestStalledReader(t *testing.T) {
	for _, handshake := range []bool{false, true} {
		t.Chdir(t.TempDir())
		listener, err := net.Listen("unix", "socket")
		check(t, err)
		l := newLog(t, "unix", "socket")
		l.Start()
		conn, err := listener.Accept()
		check(t, err)
		if handshake {
			_, err = dnstap.NewReader(conn, &dnstap.ReaderOptions{Bidirectional: true})
			check(t, err)
		}
		const total = 3 * maxEntries
		record(l, total)
		if len(l.Problems(time.Now())) != 1 {
			t.Error("the loss is not reported")
		}
		check(t, l.Shutdown(t.Context()))
		<-l.done
		if written, lost := l.written.Load(), l.lost.Load(); written+lost != total {
			t.Errorf("got %d written and %d lost, want %d together", written, lost, total)
		}
		conn.Close()
		listener.Close()
	}
}

func TestRecordIsCheap(t *testing.T) {
	l := newLog(t, "file", "unused")
	e := dnsserver.LogEntry{Query: make([]byte, 50), Reply: make([]byte, 100)}
	if n := testing.AllocsPerRun(500, func() { l.Record(e) }); n != 0 || len(l.queue.ready) != 0 {
		t.Errorf("got %v allocations and %d wake-ups, want none", n, len(l.queue.ready))
	}
}

func TestWarningExpires(t *testing.T) {
	l := newLog(t, "file", "unused")
	record(l, maxEntries+1)
	if now, later := l.Problems(time.Now()), l.Problems(time.Now().Add(2*warningDuration)); len(now) != 1 || len(later) != 0 {
		t.Errorf("got %v and later %v, want one problem and later none", now, later)
	}
}

func TestTruncation(t *testing.T) {
	cut := &truncation{20, 48}
	pack := func(subnet string, others ...dns.EDNS0) []byte {
		m := new(dns.Msg).SetQuestion("example.", dns.TypeA).SetEdns0(1232, true)
		m.Id, m.IsEdns0().Option = 1, append(others, dnswire.SubnetOption(netip.MustParsePrefix(subnet)))
		wire, err := m.Pack()
		check(t, err)
		return wire
	}
	for from, to := range map[string]string{
		"198.51.100.77/32":    "198.51.96.0/20",
		"198.51.0.0/16":       "198.51.0.0/16",
		"2001:db8:1:2::3/128": "2001:db8:1::/48",
		"2002:c633:644d::/48": "2002:c633:6000::/36",
	} {
		if got := cut.address(netip.MustParsePrefix(from).Addr()); got != netip.MustParsePrefix(to).Addr() {
			t.Errorf("%s: got address %s, want %s", from, got, to)
		}
		wire := pack(from, &dns.EDNS0_COOKIE{Cookie: "0102030405060708"}, &dns.EDNS0_LOCAL{Code: 65001, Data: []byte("device")})
		if got := cut.message(wire); !bytes.Equal(got, pack(to)) {
			t.Errorf("%s: got %x, want %x", from, got, pack(to))
		}
		if got := cut.message(wire[:len(wire)-1]); len(got) != 12 {
			t.Errorf("%s, malformed: got %x, want only a header", from, got)
		}
	}
}

// TestTruncationOfDamagedQueries tries every value for each byte of the OPT record.
func TestTruncationOfDamagedQueries(t *testing.T) {
	m := new(dns.Msg).SetQuestion("example.", dns.TypeA)
	start := m.Len()
	m.SetEdns0(1232, false).IsEdns0().Option = []dns.EDNS0{dnswire.SubnetOption(netip.MustParsePrefix("198.51.100.77/32"))}
	wire, err := m.Pack()
	check(t, err)
	for i := start; i < len(wire); i++ {
		damaged := bytes.Clone(wire)
		for value := range 256 {
			damaged[i] = byte(value)
			if got := (&truncation{24, 24}).message(damaged); bytes.Contains(got, []byte{198, 51, 100, 77}) {
				t.Errorf("byte %d set to %d: %x contains the full address", i, value, got)
			}
		}
	}
}
