package integration

import (
	"fmt"
	"io"
	"net"
	"strings"
	"testing"

	"meridian/admin/api"
	"meridian/internal/testing/porttest"
)

// startUppercaseServer starts a server that reads to EOF and replies in upper case.
func startUppercaseServer(t *testing.T) string {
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
			said, _ := io.ReadAll(c)
			_, _ = io.WriteString(c, strings.ToUpper(string(said)))
			_ = c.Close()
		}
	}()
	return l.Addr().String()
}

// exchangeText sends a text to an address and returns the reply.
func exchangeText(address, text string) (string, error) {
	c, err := net.Dial("tcp", address)
	if err != nil {
		return "", err
	}
	defer c.Close()
	_, _ = io.WriteString(c, text)
	_ = c.(*net.TCPConn).CloseWrite()
	got, err := io.ReadAll(c)
	return string(got), err
}

// TestListeners checks that a listener binds its port as soon as it is free, and releases it when
// it is removed from the plan.
func TestListeners(t *testing.T) {
	t.Parallel()
	taken, err := net.Listen("tcp", porttest.Reserve(t, "127.0.0.1").String())
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	_, port, _ := net.SplitHostPort(taken.Addr().String())
	plan := head + fmt.Sprintf(`
backends: [{name: upper, url: "tcp://%s"}]
listeners: [{name: loud, port: %s, backend: upper}]
`, startUppercaseServer(t), port)
	s := startGatewayNode(t, newNodeDir(t, plan), allowLoopback, nil)
	problems := s.Serve.Edge.Problems()
	if len(problems) != 1 || problems[0].Code != "listener_not_bound" || problems[0].Subject != "listener/loud" || !strings.Contains(problems[0].Text, "in use") {
		t.Errorf("got problems %+v while another program has the port; want one that says so", problems)
	}
	_ = taken.Close()
	wait(t, "the listener being bound", func() bool { return len(s.Serve.Edge.Problems()) == 0 })
	if got, err := exchangeText(taken.Addr().String(), "hello"); got != "HELLO" || err != nil {
		t.Errorf("got %q, %v; want HELLO", got, err)
	}
	var all api.Listeners
	wait(t, "the connection being counted", func() bool {
		status := get(t, s.Node, "GET", "/v1/listeners", &all)
		return status == 200 && len(all.Listeners) == 1 && len(all.Listeners[0].Nodes) == 1 && all.Listeners[0].Nodes[0].Outcomes["here"] == 1
	})
	if n := all.Listeners[0].Nodes[0]; n.Received != 5 || n.Sent != 5 || n.Open != 0 || len(n.Addresses) != 1 || !n.Addresses[0].Bound {
		t.Errorf("got state %+v; want 5 bytes each way and one bound address", n)
	}
	s.write(t, "service.yaml", head)
	if _, err := s.Reload(t.Context()); err == nil || !strings.Contains(err.Error(), "removes listener loud") {
		t.Fatalf("removing a listener that has traffic: got %v, want the plan held", err)
	}
	s.write(t, "service.yaml", head+"safety: {allowRemoval: [listener/loud]}\n")
	if _, err := s.Reload(t.Context()); err != nil {
		t.Fatal(err)
	}
	wait(t, "the port being closed", func() bool {
		_, err := exchangeText(taken.Addr().String(), "hello")
		return err != nil
	})
}
