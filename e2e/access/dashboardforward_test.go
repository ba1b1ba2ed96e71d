//go:build linux

package access

import (
	"fmt"
	"io"
	"net"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"meridian/admin/api"
	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
)

// forwardPort returns another address and port that lead to target, as a NAT does.
func forwardPort(t *testing.T, target string) string {
	t.Helper()
	l, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	forward := func(client net.Conn) {
		defer client.Close()
		server, err := new(net.Dialer).DialContext(t.Context(), "tcp", target)
		if err != nil {
			return
		}
		go func() {
			defer server.Close()
			_, _ = io.Copy(server, client) // either side may end the connection
		}()
		_, _ = io.Copy(client, server)
	}
	go func() {
		for client, err := l.Accept(); err == nil; client, err = l.Accept() {
			go forward(client)
		}
	}()
	return l.Addr().String()
}

// TestDashboardBehindNAT scales a location, and follows a drill while the dashboard's node restarts.
func TestDashboardBehindNAT(t *testing.T) {
	harness.Parallel(t)
	hosttest.Need(t, "chromium")
	c := harness.NewCluster(t, harness.ClusterOptions{})
	r := c.Regions[1]
	listen := fmt.Sprintf("admin: {listen: %q, auth: auto, ", r.AdminAddress())
	scaling := fmt.Sprintf("scaling: {command: {run: [/bin/sh, %s], count: [/bin/cat, %s]}}\n", r.Path("scale"), r.Path("units"))
	hosttest.Write(t, r.Dir, "units", "1\n", "scale", "echo $MERIDIAN_UNITS >"+r.Path("units"),
		"node.yaml", strings.Replace(c.NodeFile(r), "admin: {", listen, 1)+scaling)
	c.Start(t)
	c.AwaitHealthy(t)
	s := startBrowser(t)
	s.do(t, chromedp.Navigate("http://"+forwardPort(t, r.AdminAddress())))

	s.click(t, `//details[.//button[normalize-space()="Scale"]]/summary`)
	s.press(t, "Scale "+r.Display)
	s.fill(t, "units", "3")
	s.confirm(t, "a sale")
	hosttest.Eventually(t, harness.StartTime, "three units", func() (bool, string) {
		units := hosttest.Read(t, r.Path("units"))
		return units == "3\n", units
	})

	c.Regions[0].StartDrill(t, api.DrillOrder{Location: c.Regions[2].ID, For: "10m"})
	s.open(t, "drills")
	s.waitFor(t, `!!document.querySelector(".plot path")`)
	r.Kill()
	r.Start(t)
	r.Ready(t)
	s.do(t, script(`window.drawn = document.querySelector(".plot")?.innerHTML`))
	s.waitFor(t, `![undefined, drawn].includes(document.querySelector(".plot")?.innerHTML)`)
	s.waitFor(t, `!document.querySelector(".plot").innerHTML.includes("NaN")`)
	s.screenshots(t, "drill-after-restart")
}
