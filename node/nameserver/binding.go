package nameserver

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"os"
	"strings"
	"syscall"

	"meridian/configs"
	"meridian/node/delegation"
)

// stubAdvice is how to free port 53 from the stub of systemd-resolved.
const stubAdvice = `systemd-resolved listens at 127.0.0.53:53, as Debian and Ubuntu install it, and takes port 53 from an address that stands for all. Either list the machine's own addresses under dns.listen, such as ["192.0.2.1:53"], or turn the stub off:
  mkdir -p /etc/systemd/resolved.conf.d
  printf '[Resolve]\nDNSStubListener=no\n' > /etc/systemd/resolved.conf.d/meridian.conf
  ln -sf /run/systemd/resolve/resolv.conf /etc/resolv.conf
  systemctl restart systemd-resolved`

// explainBinding adds to the error of a DNS address what to do about it.
func explainBinding(address string, err error) error {
	switch {
	case errors.Is(err, syscall.EADDRINUSE) && stubbed(address):
		return fmt.Errorf("%w: %s", err, stubAdvice)
	case errors.Is(err, syscall.EADDRINUSE):
		return fmt.Errorf("%w: another program has it, which this names: ss -lunpt; stop that, or give another address under dns.listen", err)
	case errors.Is(err, syscall.EACCES):
		return fmt.Errorf("%w: ports below 1024 want the capability CAP_NET_BIND_SERVICE, which the systemd unit gives", err)
	case errors.Is(err, syscall.EADDRNOTAVAIL):
		return fmt.Errorf("%w: no interface has it yet: see ip addr, and dns.listen", err)
	}
	return err
}

// Occupied warns of a DNS address that this machine's own resolver occupies.
func Occupied(path string, c *configs.Node) configs.Problems {
	if !c.Roles.DNS || !stubbed(c.DNS.Listen...) {
		return nil
	}
	return configs.Problems{{File: path, Line: 1, Column: 1, Path: "dns.listen", Warning: true, Message: "in use on this machine: " + stubAdvice}}
}

// stubbed reports whether the stub of systemd-resolved occupies one of some DNS
// addresses.
func stubbed(listen ...string) bool {
	for _, text := range listen {
		if strings.HasPrefix(text, ":") {
			text = "0.0.0.0" + text
		}
		a, err := netip.ParseAddrPort(text)
		if err == nil && a.Port() == delegation.DNSPort && (a.Addr() == netip.IPv4Unspecified() || a.Addr() == stubAddr()) && stubListens("/proc/net/udp") {
			return true
		}
	}
	return false
}

// stubAddr is where systemd-resolved answers local programs.
func stubAddr() netip.Addr { return netip.AddrFrom4([4]byte{127, 0, 0, 53}) }

// stubListens looks for the stub among the machine's UDP sockets.
func stubListens(table string) bool {
	f, err := os.Open(table)
	if err != nil {
		return false
	}
	defer func() { _ = f.Close() }() // read only
	lines := bufio.NewScanner(io.LimitReader(f, 16<<20))
	for lines.Scan() {
		if fields := strings.Fields(lines.Text()); len(fields) > 1 && (fields[1] == "3500007F:0035" || fields[1] == "7F000035:0035") { // in the order of the machine's octets
			return true
		}
	}
	return false
}
