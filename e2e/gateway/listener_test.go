//go:build linux

package gateway

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
)

// startEcho starts a TCP server that sends the client address from the PROXY header, and then
// echoes lines.
func startEcho(t *testing.T) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			go func() {
				defer func() { _ = c.Close() }()
				lines := bufio.NewReader(c)
				head, _ := lines.ReadString('\n') // PROXY TCP4 client local port port
				if words := strings.Fields(head); len(words) == 6 {
					fmt.Fprintf(c, "%s:%s\n", words[2], words[4])
				}
				_, _ = io.Copy(c, lines)
			}()
		}
	}()
	return l.Addr().String()
}

// echoClient is a client of the server of startEcho.
type echoClient struct {
	net.Conn
	lines *bufio.Reader
}

// connect opens a connection through a listener, and checks that the server sees
// its address.
func connect(t *testing.T, address string) *echoClient {
	t.Helper()
	c, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	out := &echoClient{c, bufio.NewReader(c)}
	_ = c.SetDeadline(time.Now().Add(time.Minute))
	if seen, err := out.lines.ReadString('\n'); err != nil || strings.TrimSpace(seen) != c.LocalAddr().String() {
		t.Fatalf("the server sees a client at %q, %v; want %s", seen, err, c.LocalAddr())
	}
	return out
}

// says sends a line and reads its echo.
func (c *echoClient) says(text string) error {
	if _, err := fmt.Fprintln(c, text); err != nil {
		return err
	}
	if got, err := c.lines.ReadString('\n'); err != nil || got != text+"\n" {
		return errors.Join(fmt.Errorf("got %q, want %q", got, text), err)
	}
	return nil
}

// TestListenerDrains checks that TCP connections to a disabled location stay open for the
// configured time, while new ones are served elsewhere.
func TestListenerDrains(t *testing.T) {
	harness.Parallel(t)
	const clients, drain, port = 500, 10 * time.Second, "9000"
	c := harness.StartCluster(t, harness.ClusterOptions{Allow: "127.0.0.0/8", Extra: fmt.Sprintf(`
listeners: [{name: echo, port: %s, backend: echo, drainTimeout: %v}]
backends: [{name: echo, url: "tcp://%s", proxyProtocol: v1}]
`, port, drain, startEcho(t))})
	off, on := c.Regions[0], c.Regions[1]
	address := net.JoinHostPort(off.Address.String(), port)
	open := make([]*echoClient, clients)
	for i := range open {
		open[i] = connect(t, address)
	}
	begin := time.Now()
	on.MustSetDisabled(t, off.ID, true)
	harness.AwaitDisabled(t, harness.StartTime, off.ID, true, off)

	late := connect(t, address)
	if err := late.says("late"); err != nil {
		t.Errorf("a new connection: %v", err)
	}
	_ = late.Close()
	hosttest.Eventually(t, harness.StartTime, "the new connection being served elsewhere", func() (bool, string) {
		l, err := off.API.Listener(t.Context(), "echo")
		relayed, taken := uint64(0), uint64(0)
		for _, n := range l.Nodes {
			relayed, taken = relayed+n.Outcomes["relayed"], taken+n.Outcomes["relayed_in"]
		}
		return relayed == 1 && taken == 1, fmt.Sprintf("%v %+v", err, l.Nodes)
	})
	l, err := off.API.Location(t.Context(), off.ID)
	if err != nil || l.Arrivals == nil || l.Arrivals.LastLate == nil || l.Arrivals.SafeToStop {
		t.Errorf("got %+v, %v of the disabled location; want a late client, and that it is not safe to stop", l.Arrivals, err)
	}

	ended := make(chan time.Duration, clients)
	var all sync.WaitGroup
	for i, client := range open {
		all.Go(func() {
			pause := time.NewTicker(200 * time.Millisecond)
			defer pause.Stop()
			for n := 0; ; n++ {
				if err := client.says(fmt.Sprint(i, n)); err != nil {
					ended <- time.Since(begin)
					return
				}
				<-pause.C
			}
		})
	}
	all.Wait()
	close(ended)
	for after := range ended {
		if after < drain {
			t.Errorf("a connection broke %v after the location was disabled; want all to stay for %v", after, drain)
		}
	}
	if p, unbound := on.Problem(t, "listener_not_bound"); unbound {
		t.Errorf("got problem %+v; want every listener bound", p)
	}
}
