//go:build linux

package main

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"meridian/e2e/bench/rig"
	"meridian/node"
)

// TestMain lets the benchmark run the test binary as its child processes.
func TestMain(m *testing.M) {
	if slices.Contains(os.Args, "-role") {
		os.Exit(run(os.Args[1:]))
	}
	os.Exit(m.Run())
}

// TestRun runs the whole benchmark with the built-in proxy, to keep it working.
func TestRun(t *testing.T) {
	o, err := parse(strings.Fields("-servers control -workloads http,https,h2,http-paced,https-paced,h2-paced " +
		"-rounds 1 -duration 200ms -rate 200 -connections 4 -streams 2 -idle 20 -server-cpu -1 -client-cpu -1"))
	if err != nil {
		t.Fatal(err)
	}
	c, err := newCertificate()
	if err != nil {
		t.Fatal(err)
	}
	s, err := o.NewStage(t.TempDir(), backendCount)
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := s.Stop(); err != nil {
			t.Error(err)
		}
	}()
	if err := s.Launch(o.peers(c), o.ready(t.Context())); err != nil {
		t.Fatal(err)
	}
	for _, trial := range o.trafficTrials(c) {
		if !rig.Chosen(trial.Servers, "control") {
			continue
		}
		if err := s.Servers[0].Answers(startTime, trial.Exchange); err != nil {
			t.Errorf("%s: %v", trial.Name, err)
		}
	}
	r := &rig.Report{Settings: o.Settings, Stage: s, Trials: o.trials(c), Idle: o.idle, Kept: exchange()}
	if err := r.Measure(t.Context()); err != nil {
		t.Fatal(err)
	}
	var out bytes.Buffer
	r.Print(&out)
	if err := r.Verdict(); err != nil || strings.Count(out.String(), "| control ") != 6 {
		t.Errorf("got error %v and report:\n%s", err, &out)
	}
	for _, i := range []int{1, 3, 5} {
		paced := r.Samples(r.Trials[i], s.Servers[0])[0]
		if paced.Sent != 40 || paced.Answered != 40 || paced.Cost <= 0 || paced.Latency.Total() != 40 {
			t.Errorf("%s: got %d sent, %d answered, %v CPU per request, %d latencies; want 40 requests in 200 ms at 200 a second",
				r.Trials[i].Name, paced.Sent, paced.Answered, paced.Cost, paced.Latency.Total())
		}
	}
}

// TestConfigurationOfMeridian validates what the benchmark adds to the service document. The other
// proxies validate their configuration at startup.
func TestConfigurationOfMeridian(t *testing.T) {
	s := rig.Setup{Dir: t.TempDir()}
	for i := range uint16(backendCount) {
		s.Backends = append(s.Backends, netip.AddrPortFrom(netip.MustParseAddr(mainIP), 1+i))
	}
	backends, apis := additions(s)
	err := errors.Join(s.Write("node.yaml", `node: {name: bench-1, location: westeurope, roles: [gateway], dataDir: data}
gateway: {listen: [{address: "127.0.0.1:8080"}], backends: {allow: [127.0.0.1]}}
service: service.yaml
`), s.Write("service.yaml", `name: www
zone: gtm.test
nameServers: [{name: ns1.gtm.test, addresses: [127.0.0.1]}]
locations: [{name: westeurope}]
backends:
  - {name: nearest, url: "http://127.0.0.1:1"}
`+backends+"apis:\n"+apis))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := node.Check(filepath.Join(s.Dir, "node.yaml")); err != nil {
		t.Error(err)
	}
}

// TestClosedConnections checks that no request is lost if a proxy closes its connections gracefully.
func TestClosedConnections(t *testing.T) {
	c, err := newCertificate()
	if err != nil {
		t.Fatal(err)
	}
	pair, err := tls.X509KeyPair(c.certPEM, c.keyPEM)
	if err != nil {
		t.Fatal(err)
	}
	for name, x := range map[string]rig.Exchange{
		"http": exchange(), "https": c.overTLS(exchange()), "h2": c.overHTTP2(exchange(), 4),
	} {
		var seen atomic.Int32
		server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			if seen.Add(1)%5 == 0 {
				w.Header().Set("Connection", "close")
			}
			_, _ = w.Write(answerBody()) // the client checks the result
		}))
		t.Cleanup(server.Close)
		server.EnableHTTP2, server.TLS = name == "h2", &tls.Config{Certificates: []tls.Certificate{pair}}
		if x.TLS {
			server.StartTLS()
		} else {
			server.Start()
		}
		l, err := rig.NewLoad(server.Listener.Addr().(*net.TCPAddr).AddrPort(), 1, x)
		if err != nil {
			t.Fatal(err)
		}
		got, err := l.Run(2*time.Millisecond, 10_000)
		l.Close()
		if err != nil || got.Answered != 20 || got.Wrong+got.Lost > 0 {
			t.Errorf("%s: got %d responses, %d wrong, %d lost, error %v; want 20", name, got.Answered, got.Wrong, got.Lost, err)
		}
	}
}

// faultyServer answers every tenth request wrongly, and hangs up on every eleventh.
type faultyServer struct {
	mu   sync.Mutex
	seen int
}

func (c *faultyServer) serve(conn net.Conn) {
	defer conn.Close()
	in := bufio.NewReader(conn)
	for {
		if _, err := http.ReadRequest(in); err != nil {
			return
		}
		c.mu.Lock()
		c.seen++
		n := c.seen
		c.mu.Unlock()
		body := answerBody()
		switch {
		case n%11 == 0:
			return
		case n%10 == 0:
			body[7] = 'x'
		}
		if _, err := fmt.Fprintf(conn, "HTTP/1.1 200 OK\r\ncontent-LENGTH: %d\r\n\r\n%s", len(body), body); err != nil {
			return
		}
	}
}

func startFaultyServer(t *testing.T) (netip.AddrPort, *faultyServer) {
	t.Helper()
	l, err := new(net.ListenConfig).Listen(context.Background(), "tcp4", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	c := &faultyServer{}
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			go c.serve(conn)
		}
	}()
	return l.Addr().(*net.TCPAddr).AddrPort(), c
}

func TestLoadCounts(t *testing.T) {
	addr, c := startFaultyServer(t)
	l, err := rig.NewLoad(addr, 4, exchange())
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	got, err := l.Run(100*time.Millisecond, 1000)
	if err != nil {
		t.Fatal(err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if got.Sent != 100 || c.seen != 100 || got.Lost != 9 || got.Wrong != 10 || got.Answered != 91 || got.Latency.Total() != 91 {
		t.Errorf("got %d sent, %d answered, %d wrong, %d lost, %d latencies; the backend saw %d", got.Sent, got.Answered, got.Wrong, got.Lost, got.Latency.Total(), c.seen)
	}
}

// TestLatencyIncludesQueueing sends ten requests within 10 ms over one connection to a backend
// that takes 20 ms. Their queueing time must count as latency.
func TestLatencyIncludesQueueing(t *testing.T) {
	l, err := net.Listen("tcp4", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	go func() {
		conn, err := l.Accept()
		if err != nil {
			return
		}
		defer conn.Close()
		in := bufio.NewReader(conn)
		for {
			if _, err := http.ReadRequest(in); err != nil {
				return
			}
			<-time.After(20 * time.Millisecond)
			_, _ = io.WriteString(conn, "HTTP/1.1 200 OK\r\nContent-Length: 1024\r\n\r\n"+string(answerBody())) // the client checks the result
		}
	}()
	load, err := rig.NewLoad(l.Addr().(*net.TCPAddr).AddrPort(), 1, exchange())
	if err != nil {
		t.Fatal(err)
	}
	defer load.Close()
	got, err := load.Run(10*time.Millisecond, 1000)
	if err != nil || got.Answered != 10 {
		t.Fatalf("got %d answers, error %v", got.Answered, err)
	}
	if last := got.Latency.Quantile(0.95); last < 160*time.Millisecond {
		t.Errorf("got %v for the last of ten, want about 190 ms", last)
	}
}

func TestJudge(t *testing.T) {
	body := string(answerBody())
	for _, c := range []struct {
		name, wire      string
		complete, right bool
	}{
		{"right", "HTTP/1.1 200 OK\r\nContent-Length: 1024\r\n\r\n" + body, true, true},
		{"half a head", "HTTP/1.1 200 OK\r\nContent-Le", false, false},
		{"half a body", "HTTP/1.1 200 OK\r\nContent-Length: 1024\r\n\r\n" + body[:1000], false, false},
		{"another status", "HTTP/1.1 503 No\r\nContent-Length: 1024\r\n\r\n" + body, true, false},
		{"another body", "HTTP/1.1 200 OK\r\nContent-Length: 1024\r\n\r\n" + strings.ToUpper(body), true, false},
		{"no length", "HTTP/1.1 200 OK\r\n\r\n" + body, true, false},
		{"more than that", "HTTP/1.1 200 OK\r\nContent-Length: 1024\r\n\r\n" + body + "x", true, false},
	} {
		if complete, right := judge([]byte(c.wire), answerBody()); complete != c.complete || right != c.right {
			t.Errorf("%s: got complete %v, right %v", c.name, complete, right)
		}
	}
}

func TestJudgesOfWorkloads(t *testing.T) {
	body := string(answerBody())
	chunked, cached := chunkedExchange().Judge, cacheExchange().Judge
	const head = "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n"
	status := func(s string) string {
		return "HTTP/1.1 200 OK\r\nCache-Status: " + s + "\r\nContent-Length: 1024\r\n\r\n" + body
	}
	for _, c := range []struct {
		name            string
		judge           func([]byte) (complete, right bool)
		wire            string
		complete, right bool
	}{
		{"two chunks", chunked, head + "1\r\n0\r\n3ff\r\n" + body[1:] + "\r\n0\r\n\r\n", true, true},
		{"no last chunk", chunked, head + "400\r\n" + body + "\r\n", false, false},
		{"a chunk is missing", chunked, head + "3ff\r\n" + body[1:] + "\r\n0\r\n\r\n", true, false},
		{"hit", cached, status("Meridian; hit; ttl=5"), true, true},
		{"miss", cached, status("Meridian; fwd=miss"), true, false},
	} {
		if complete, right := c.judge([]byte(c.wire)); complete != c.complete || right != c.right {
			t.Errorf("%s: got complete %v, right %v", c.name, complete, right)
		}
	}
}

func TestInvalidSettings(t *testing.T) {
	for _, args := range []string{"-rounds 0", "-connections 0", "-duration 1ms", "-rate 1", "-server-cpu 4096", "-role king", "-idle -1", "-streams 0", "-workloads h3"} {
		if _, err := parse(strings.Fields(args)); err == nil {
			t.Errorf("%s: accepted", args)
		}
	}
}
