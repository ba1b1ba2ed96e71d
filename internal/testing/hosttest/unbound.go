package hosttest

import (
	"fmt"
	"net/netip"
	"regexp"
	"strings"
	"testing"
)

// Delegation returns the records that the output of init asks for in the parent zone.
func Delegation(output string) []string {
	return regexp.MustCompile(`\S+ \d+ IN (NS|A|AAAA) \S+`).FindAllString(output, -1)
}

// AddressRecord returns the A or AAAA record of a name, in zone-file syntax.
func AddressRecord(name, address string) string {
	if netip.MustParseAddr(address).Is6() {
		return name + ". 86400 IN AAAA " + address
	}
	return name + ". 86400 IN A " + address
}

func rootHints(root string) string {
	return ". 86400 IN NS root.\n" + AddressRecord("root", root) + "\n"
}

// StartRoot runs a root name server with the given records.
func (n Namespace) StartRoot(t *testing.T, address string, records ...string) {
	t.Helper()
	dir := Folder(t)
	soa := ". 86400 IN SOA root. root. 1 3600 600 86400 60\n"
	Write(t, dir, "root.zone", soa+rootHints(address)+strings.Join(records, "\n")+"\n")
	n.startUnbound(t, Resolver{address, address, address}, "auth-zone:\n  name: .\n  zonefile: "+dir+"/root.zone\n")
}

// Resolver holds the IP addresses of a caching resolver, which must be of one family.
type Resolver struct {
	Listen string
	Source string // of its own queries
	Root   string // of the root name server
}

// StartResolver runs a caching resolver.
func (n Namespace) StartResolver(t *testing.T, r Resolver) {
	t.Helper()
	n.startUnbound(t, r, "")
}

const unboundConfig = `server:
  interface: %s
  outgoing-interface: %s
  %s: no
  access-control: 0.0.0.0/0 allow_snoop
  access-control: ::/0 allow_snoop
  username: ""
  chroot: ""
  directory: %q
  use-syslog: no
  module-config: iterator
  root-hints: hints
`

func (n Namespace) startUnbound(t *testing.T, r Resolver, extra string) {
	t.Helper()
	Need(t, "unbound")
	dir, otherFamily := Folder(t), "do-ip6"
	if netip.MustParseAddr(r.Listen).Is6() {
		otherFamily = "do-ip4"
	}
	config := fmt.Sprintf(unboundConfig, r.Listen, r.Source, otherFamily, dir) + extra
	Write(t, dir, "hints", rootHints(r.Root), "unbound.conf", config)
	Start(t, nil, n.Command("unbound", "-d", "-p", "-c", dir+"/unbound.conf")...).Says(t, CommandTime, "start of service")
}
