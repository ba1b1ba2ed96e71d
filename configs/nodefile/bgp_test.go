package nodefile_test

import (
	"fmt"
	"strings"
	"testing"

	"meridian/configs/nodefile"
)

const bgpNode = `node: {name: a, location: b, roles: [dns, gateway, admin]}
cluster: {bind: "192.0.2.1:7946", join: ["192.0.2.2:7946"], keyFile: k}
dns: {listen: ["198.18.53.53:53", "[::]:53"]}
gateway: {advertise: [198.18.1.10, "2001:db8:1::10"], listen: [{address: ":80"}]}
bgp:
  routes:
    - {name: meridian_gateway, address: 198.18.1.10, kind: gateway}
    - {name: meridian_gateway6, address: "2001:DB8:1::10", kind: gateway}
    - {name: meridian_backup, address: 198.18.2.10, kind: backup}
    - {name: meridian_dns, address: 198.18.53.53, kind: nameServer}
    - {name: meridian_dns6, address: "2001:db8:53::53", kind: nameServer}
`

func TestBGPRoutes(t *testing.T) {
	n, err := nodefile.Parse("node.yaml", []byte(bgpNode), noEnv)
	if err != nil {
		t.Fatal(err)
	}
	const want = "[198.18.1.10 2001:db8:1::10 198.18.2.10 198.18.53.53 2001:db8:53::53]"
	if got := fmt.Sprint(n.RoutedAddresses()); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	for _, tt := range []struct{ old, with, want string }{
		{"name: meridian_backup", "name: backup", `routes[2].name: "backup" must be meridian_ followed by`},
		{"name: meridian_backup", "name: meridian_a b", "must be meridian_ followed by"},
		{"name: meridian_backup", "name: meridian_gateway", "already the name of routes[0]"},
		{"198.18.2.10", "198.18.2.0/24", "is not an IP address"},
		{"198.18.2.10", "198.18.1.10", "already the address of routes[0]"},
		{"198.18.2.10", "192.0.2.1", "must never move"},
		{"kind: backup", "kind: spare", "routes[2].kind"},
		{"kind: backup", "kind: gateway", "add it to gateway.advertise"},
		{"advertise: [", "advertise: [198.18.2.10, ", "cannot be a backup"},
		{`{address: ":80"}`, `{address: ":80"}, {address: "198.18.1.10:81"}`, "not listen on port 81 of 198.18.2.10"},
		{`":80"`, `"198.18.1.10:80"`, "probes this gateway at its address in the cluster"},
		{`"198.18.53.53:53", `, "", `add "198.18.53.53:53" to dns.listen`},
		{"[::]:53", "0.0.0.0:53", `add "[2001:db8:53::53]:53" to dns.listen`},
		{"[dns, ", "[", "nameServer requires the dns role"},
		{"gateway, admin", "admin", "backup requires the gateway role"},
		{", admin]", "]", "requires the admin role"},
		{"cluster: ", "service: s.yaml\n# ", "requires a cluster section"},
	} {
		_, err := nodefile.Parse("node.yaml", []byte(strings.Replace(bgpNode, tt.old, tt.with, 1)), noEnv)
		if !strings.Contains(fmt.Sprint(err), tt.want) {
			t.Errorf("%q instead of %q: got %v, want %q", tt.with, tt.old, err, tt.want)
		}
	}
}
