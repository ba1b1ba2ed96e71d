//go:build linux

package gateway

import (
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
)

// slowConnections is the number of connections that slowhttptest opens.
const slowConnections = 1000

// TestSlowHTTP runs each mode of slowhttptest with 1,000 connections. Normal clients must be
// served, memory must stay bounded, and every slow connection must be closed. The header timeout is
// the default 10 s, and the stall timeout for bodies is shortened to 6 s.
func TestSlowHTTP(t *testing.T) {
	harness.Parallel(t)
	hosttest.Need(t, "slowhttptest", "prlimit")
	for _, mode := range []struct {
		name, path string
		words      string // arguments of slowhttptest
	}{
		{"header", "/x", "-H -i 1"},
		{"body", "/x", "-B -i 15 -s 100000"},
		{"read", "/large", "-X -w 1 -y 512 -n 1 -z 5"},
	} {
		t.Run(mode.name, func(t *testing.T) { slowHTTP(t, mode.path, strings.Fields(mode.words)) })
	}
}

func slowHTTP(t *testing.T, path string, words []string) {
	backend := startOrigin(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/large" {
			_, _ = w.Write(make([]byte, 1<<20)) // nobody reads all of it
			return
		}
		_, _ = io.Copy(io.Discard, r.Body) // it breaks off
	}))
	file := strings.Replace(harness.GatewayNode("West US", "127.0.0.1:0", harness.ClosedAddress), "gateway: {",
		"gateway: {limits: {stallTimeout: 6s}, ", 1)
	// The memory bound below is about connections, so the overrides replace the location data.
	n, url := harness.ServeGateway(t, file, harness.APIService("West US", fmt.Sprintf(`
geo: {overrides: [{cidr: 0.0.0.0/0, code: DE, location: West US}, {cidr: "::/0", code: DE, location: West US}]}
backends: [{name: b, url: %q}]
apis: [{name: b, path: /, backend: b}]
`, backend)))
	h := startSteadyClient(t, url+"/x", 20, false)
	before, peakMemory := harness.WatchMemory(t, n.Process)
	slow := hosttest.Start(t, []string{"TERM=dumb"}, append([]string{
		"prlimit", "--nofile=4096:", "slowhttptest", "-c", fmt.Sprint(slowConnections), "-r", "1000", "-l", "240", "-u", url + path,
	}, words...)...)
	port := url[strings.LastIndex(url, ":")+1:]
	most := 0
	hosttest.Eventually(t, 2*harness.StartTime, "many slow connections being there at once", func() (bool, string) {
		most = max(most, connections(t, port))
		return most >= slowConnections/4, fmt.Sprintf("%d at most; %s", most, hosttest.Tail(slow.Log.String()))
	})
	closed := hosttest.Eventually(t, time.Minute, "the slow connections being closed", func() (bool, string) {
		open := connections(t, port)
		most = max(most, open) // all, unless the machine is so busy that the first are closed before the last come
		return open < slowConnections/20, fmt.Sprint(open)
	})
	h.served(t, "beside slow clients", 0.99)
	hosttest.Eventually(t, 2*harness.StartTime, "no connection being left", func() (bool, string) {
		open := connections(t, port)
		return open == 0, fmt.Sprint(open)
	})
	peak := peakMemory()
	t.Logf("%d at once, closed within %v; %d MiB at most, %d more than before", most, closed, peak>>20, (peak-before)>>20)
	// The limit applies to the node's total, because connections reuse memory that
	// startup has freed. Each connection gets 64 KiB, enough for a request header or
	// for a piece of a body plus two connection buffers. The rest is for the node.
	if bound := slowConnections*64<<10 + 31<<20; peak > bound {
		t.Errorf("with %d slow connections the node had %d MiB, want at most %d", slowConnections, peak>>20, bound>>20)
	}
}

// connections counts the kernel's connections on a port of 127.0.0.1. It includes those that are
// closing, except in TIME_WAIT.
func connections(t *testing.T, port string) (open int) {
	t.Helper()
	const listening, timeWait = "0A", "06"
	number, err := strconv.Atoi(port)
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(hosttest.Read(t, "/proc/net/tcp")) {
		f := strings.Fields(line)
		if f[1] == fmt.Sprintf("0100007F:%04X", number) && f[3] != listening && f[3] != timeWait {
			open++
		}
	}
	return open
}
