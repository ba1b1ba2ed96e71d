//go:build linux

package dns

import (
	"fmt"
	"os"
	"regexp"
	"testing"

	"github.com/miekg/dns"

	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
)

// TestDNSSECOneBadServer breaks one of three name servers. PowerDNS Recursor tries another
// server after REFUSED, but not after a bogus answer.
func TestDNSSECOneBadServer(t *testing.T) {
	harness.Parallel(t)
	w := newSignedHierarchy(t, shortTTL)
	w.startNodes(t, "{enabled: false}")
	w.change(t, "plan", "apply", w.planFile(t, shortTimes("enabled: true")))
	w.publishDS(t)
	w.awaitState(t, "secure")
	n := w.nodes[2]
	wipe := func(t *testing.T) {
		if err := os.RemoveAll(n.Path("state")); err != nil {
			t.Fatal(err)
		}
	}
	for _, fault := range []struct {
		name  string
		apply func(*testing.T)
		then  []string // a command for the restarted node
	}{
		{name: "wrong secrets key", apply: func(t *testing.T) { harness.WritePrivate(t, n.Path("secrets.key"), harness.RandomHex()) }},
		{name: "also wiped, with an unsigned document", apply: wipe},
		{name: "standalone with its own key", apply: func(t *testing.T) {
			wipe(t)
			alone := regexp.MustCompile(`(?m)^(gateway|cluster|planSource):.*$`).ReplaceAllString(hosttest.Read(t, n.Path("node.yaml")), "")
			hosttest.Write(t, n.Dir, "node.yaml", alone, "service.yaml", w.service(t, shortTimes("enabled: true")))
		}, then: []string{"dnssec", "rollover", "--bypass", "dnssecKeys", "--reason", "test"}},
	} {
		n.Kill()
		fault.apply(t)
		n.Start(t)
		t.Run(fault.name, func(t *testing.T) {
			w.await(t, atNS3, "SOA gtm.test", "any reply", func(*dns.Msg) bool { return true })
			if fault.then != nil {
				hosttest.Run(t, append([]string{"meridian", "--server", n.Server(), "--timeout", "1m"}, fault.then...)...)
			}
			w.await(t, atNS3, "SOA gtm.test", "REFUSED", func(m *dns.Msg) bool { return m.Rcode == dns.RcodeRefused })
			v := w.startRecursor(t)
			for i := range 36 {
				w.authenticated(t, v, fmt.Sprintf("A name%d.wild.gtm.test", i))
			}
		})
	}
}
