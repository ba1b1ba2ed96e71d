//go:build linux

package dns

import (
	"bytes"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
)

// packetCapture records the traffic of the name servers.
type packetCapture struct {
	*hosttest.Process
	w    *dnsHierarchy
	file string
}

// ours matches packets from our name servers; clients without an address of
// their own use the server's.
const ours = "(ip.src == 10.53.0.11 || ip.src == 10.53.0.12 || ipv6.src == fd53::11 || ipv6.src == fd53::12) && (udp.srcport == 53 || tcp.srcport == 53)"

// capture begins to capture; every packet is on the loopback interface of the
// namespace.
func (w *dnsHierarchy) capture(t *testing.T) *packetCapture {
	t.Helper()
	c := &packetCapture{w: w, file: w.dir + "/packets.pcapng"}
	c.Process = hosttest.Start(t, nil, w.ns.Command("tshark", "-q", "-i", "lo", "-B", "64", "-w", c.file, "-f",
		"port 53")...)
	c.marked(t, "start-of-capture")
	return c
}

// marked queries a marker name until it appears in the capture file.
func (c *packetCapture) marked(t *testing.T, label string) {
	t.Helper()
	hosttest.Eventually(t, harness.StartTime, "capturing "+label, func() (bool, string) {
		c.w.ask(t, at(atNS1), "A "+label+".gtm.test")
		data, err := os.ReadFile(c.file)
		if err != nil {
			return false, err.Error()
		}
		return bytes.Contains(data, []byte(label)), hosttest.Tail(c.Log.String())
	})
}

// tshark reads the capture with a display filter and returns the fields given,
// one line a packet.
func (c *packetCapture) tshark(t *testing.T, filter string, fields ...string) []string {
	t.Helper()
	args := []string{"tshark", "-r", c.file, "-Y", filter, "-T", "fields"}
	for _, f := range fields {
		args = append(args, "-e", f)
	}
	var out []string
	for line := range strings.Lines(hosttest.Run(t, args...)) {
		if !strings.HasPrefix(line, "Running as user") {
			out = append(out, strings.TrimRight(line, "\n"))
		}
	}
	return out
}

// minReplies is a lower bound on the number of our replies in the capture.
const minReplies = 500

// check ends the capture, and checks that tshark decodes all our replies without warnings.
func (c *packetCapture) check(t *testing.T) {
	c.marked(t, "end-of-capture")
	hosttest.Eventually(t, harness.StartTime, "capture at rest", func() (bool, string) { return c.atRest(t), c.file })
	if err := c.Stop(t, syscall.SIGINT); err != nil {
		t.Fatalf("ending the capture: %v", err)
	}
	if c.Log.String() != "" && strings.Contains(c.Log.String(), "dropped") && !strings.Contains(c.Log.String(), "0 packets dropped") {
		t.Errorf("the capture is not whole: %s", hosttest.Tail(c.Log.String()))
	}
	replies := c.tshark(t, "dns.flags.response == 1 && "+ours, "frame.number")
	if len(replies) < minReplies {
		t.Errorf("decoded %d replies, want at least %d", len(replies), minReplies)
	}
	t.Logf("decoded %d replies of ours", len(replies))
	// tshark flags deliberately repeated queries as retransmissions, which is no fault of the
	// reply.
	marks := c.tshark(t, ours+" && (udp || dns) && !icmp && !icmpv6 && (_ws.malformed || _ws.expert.severity >= 0x00600000) && !dns.retransmission",
		"frame.number", "frame.protocols", "_ws.expert.message", "dns.qry.name", "dns.id")
	for _, m := range marks {
		t.Errorf("tshark marks a reply of ours: %s", m)
	}
	if undecoded := c.tshark(t, ours+" && udp.srcport == 53 && !dns && !icmp && !icmpv6", "frame.number", "udp.payload"); len(undecoded) > 0 {
		t.Errorf("tshark does not take these for DNS: %q", undecoded)
	}
	volunteered := c.tshark(t, ours+" && dns.flags.response == 1 && (dns.flags.recavail == 1 || dns.flags.authenticated == 1)", "frame.number", "dns.qry.name")
	for _, m := range volunteered {
		t.Errorf("RA or AD set in a reply of ours: %s", m)
	}
}

// atRest reports whether the file has not grown for a moment.
func (c *packetCapture) atRest(t *testing.T) bool {
	t.Helper()
	before := size(c.file)
	wait := time.NewTimer(300 * time.Millisecond)
	defer wait.Stop()
	<-wait.C
	return before > 0 && before == size(c.file)
}

func size(path string) int64 {
	info, err := os.Stat(path)
	if err != nil {
		return -1
	}
	return info.Size()
}
