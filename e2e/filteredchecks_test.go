//go:build linux

package e2e

import (
	"fmt"
	"testing"
)

// TestFilteredChecks blocks probes in ways that make the socket return a permission error.
func TestFilteredChecks(t *testing.T) {
	t.Parallel()
	need(t, "nft")
	for hook, action := range map[string]string{"output": "drop", "input": "reject with icmpx type admin-prohibited"} {
		t.Run(hook, func(t *testing.T) {
			t.Parallel()
			n := newCheckedNode(t, map[string]string{
				"icmp": "protocol: ICMP", "tcp": "protocol: TCP, port: 53", "dns": "protocol: DNS, port: 53, dns: {name: a.zz}",
			})
			run(t, n.ns.Command("nft", fmt.Sprintf(`add table inet t; add chain inet t c {type filter hook %s priority 0;}
add rule inet t c meta l4proto {tcp, udp} th dport 53 %s
add rule inet t c icmp type echo-request %[2]s
add rule inet t c icmpv6 type echo-request %[2]s`, hook, action))...)
			n.start(t)
			n.ready(t)
			n.expect(t, "down")
		})
	}
}
