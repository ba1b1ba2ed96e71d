package hosttest

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
)

// routerScript enables forwarding. It also turns off duplicate address detection, which would
// delay IPv6 on each new link.
const routerScript = `
cd /proc/sys/net
echo 1 > ipv4/ip_forward
[ -d ipv6 ] || exit 0
echo 1 > ipv6/conf/all/forwarding
echo 0 > ipv6/conf/default/accept_dad`

// NewRouter is like NewNamespace, but the namespace forwards packets.
func NewRouter(t *testing.T, addresses ...string) Namespace {
	t.Helper()
	n := NewNamespace(t, addresses...)
	Run(t, n.Command("sh", "-ec", routerScript)...)
	return n
}

// Connect links two namespaces. The device has the same name in both, and no address.
func Connect(t *testing.T, a, b Namespace, device string) {
	t.Helper()
	a.IP(t, "link add name %s up type veth peer name %[1]s netns %s", device, b)
	b.IP(t, "link set dev %s up", device)
}

// Batch runs several ip commands in the namespace, with one process.
func (n Namespace) Batch(t *testing.T, commands ...string) {
	t.Helper()
	dir := Folder(t)
	Write(t, dir, "batch", strings.Join(commands, "\n")+"\n")
	Run(t, "ip", "-n", string(n), "-batch", dir+"/batch")
}

// Drop discards the packets that arrive in the namespace and match one of the nftables
// expressions. Their sender gets no error. Neighbor discovery continues, as ARP does.
func (n Namespace) Drop(t *testing.T, matches ...string) (repair func()) {
	t.Helper()
	table := fmt.Sprint("table inet fault", rand.Uint32())
	const keepNeighbors = "icmpv6 type { nd-neighbor-solicit, nd-neighbor-advert } accept; "
	rules := keepNeighbors + strings.Join(matches, " drop; ") + " drop;"
	Run(t, n.Command("nft", table+" { chain arrivals { type filter hook prerouting priority 0; "+rules+" }; }")...)
	return func() { Run(t, n.Command("nft", "delete "+table)...) }
}
