//go:build linux

package main

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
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
	o, err := parse(strings.Fields("-servers control -rounds 1 -duration 200ms -rate 200 -connections 4 -streams 2 -idle 20 -server-cpu -1 -client-cpu -1"))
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
	if err := s.Launch(new(options).peers(c), ready); err != nil {
		t.Fatal(err)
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

// TestConfigurationOfMeridian validates the benchmark's Meridian configuration. The other proxies
// validate theirs at startup.
func TestConfigurationOfMeridian(t *testing.T) {
	s := rig.Setup{Dir: t.TempDir(), Addr: netip.MustParseAddrPort("127.0.0.1:1"), TLSAddr: netip.MustParseAddrPort("127.0.0.1:4"), Backends: []netip.AddrPort{
		netip.MustParseAddrPort("127.0.0.1:2"), netip.MustParseAddrPort("127.0.0.1:3"),
	}}
	s.Backends, s.MetricsAddr = slices.Repeat(s.Backends, backendCount/2), netip.MustParseAddrPort("127.0.0.1:5")
	c, err := newCertificate()
	if err != nil {
		t.Fatal(err)
	}
	if _, err := new(options).peers(c)[0].Prepare(s); err != nil {
		t.Fatal(err)
	}
	if _, err := node.Check(filepath.Join(s.Dir, "node.yaml")); err != nil {
		t.Error(err)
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

func TestInvalidSettings(t *testing.T) {
	for _, args := range []string{"-rounds 0", "-connections 0", "-duration 1ms", "-rate 1", "-server-cpu 4096", "-role king", "-idle -1", "-streams 0", "-workloads h3"} {
		if _, err := parse(strings.Fields(args)); err == nil {
			t.Errorf("%s: accepted", args)
		}
	}
}
