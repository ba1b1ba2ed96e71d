//go:build linux

package dns

import (
	"fmt"
	"testing"

	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
)

// TestFilteredChecks blocks probes in ways that make the socket return a permission error.
func TestFilteredChecks(t *testing.T) {
	harness.Parallel(t)
	hosttest.Need(t, "nft")
	for hook, action := range map[string]string{"output": "drop", "input": "reject with icmpx type admin-prohibited"} {
		t.Run(hook, func(t *testing.T) {
			harness.Parallel(t)
			n := newCheckedNode(t, map[string]string{
				"icmp": "protocol: ICMP", "tcp": "protocol: TCP, port: 53", "dns": "protocol: DNS, port: 53, dns: {name: a.zz}",
			})
			hosttest.Run(t, n.NS.Command("nft", fmt.Sprintf(`add table inet t; add chain inet t c {type filter hook %s priority 0;}
add rule inet t c meta l4proto {tcp, udp} th dport 53 %s
add rule inet t c icmp type echo-request %[2]s
add rule inet t c icmpv6 type echo-request %[2]s`, hook, action))...)
			n.Start(t)
			n.Ready(t)
			n.expect(t, "down")
		})
	}
}
