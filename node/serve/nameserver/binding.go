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

	"meridian/configs/nodefile"
	"meridian/configs/yamldoc"
	"meridian/node/declare/delegation"
)

// stubAdvice explains how to resolve a conflict with the stub listener of
// systemd-resolved.
const stubAdvice = `systemd-resolved listens on 127.0.0.53:53 (the default on Debian and Ubuntu), which prevents binding port 53 on a wildcard address. Either list the machine's own addresses under dns.listen, such as ["192.0.2.1:53"], or turn off its stub listener:
  mkdir -p /etc/systemd/resolved.conf.d
  printf '[Resolve]\nDNSStubListener=no\n' > /etc/systemd/resolved.conf.d/meridian.conf
  ln -sf /run/systemd/resolve/resolv.conf /etc/resolv.conf
  systemctl restart systemd-resolved`

// explainBindError adds advice to the error from binding a DNS address.
func explainBindError(address string, err error) error {
	switch {
	case errors.Is(err, syscall.EADDRINUSE) && conflictsWithStub(address):
		return fmt.Errorf("%w: %s", err, stubAdvice)
	case errors.Is(err, syscall.EADDRINUSE):
		return fmt.Errorf("%w; another program is using the port: find it with `ss -lunpt` and stop it, or change dns.listen", err)
	case errors.Is(err, syscall.EACCES):
		return fmt.Errorf("%w; ports below 1024 require the CAP_NET_BIND_SERVICE capability, which Meridian's systemd unit grants", err)
	case errors.Is(err, syscall.EADDRNOTAVAIL):
		return fmt.Errorf("%w; no network interface has this address yet: compare dns.listen with the output of `ip addr`", err)
	}
	return err
}

// CheckListen warns if a DNS address in a node file conflicts with systemd-resolved on
// this machine.
func CheckListen(path string, c *nodefile.Node) yamldoc.Problems {
	if !c.Roles.DNS || !conflictsWithStub(c.DNS.Listen...) {
		return nil
	}
	return yamldoc.Problems{{File: path, Line: 1, Column: 1, Path: "dns.listen", Warning: true, Message: "the port is in use on this machine: " + stubAdvice}}
}

// conflictsWithStub reports whether any of the addresses conflicts with a running stub
// listener of systemd-resolved.
func conflictsWithStub(listen ...string) bool {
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

// stubAddr returns the address of the stub listener of systemd-resolved.
func stubAddr() netip.Addr { return netip.AddrFrom4([4]byte{127, 0, 0, 53}) }

// stubListens reports whether the kernel's table of UDP sockets lists the stub
// listener.
func stubListens(table string) bool {
	f, err := os.Open(table)
	if err != nil {
		return false
	}
	defer func() { _ = f.Close() }() // read only
	lines := bufio.NewScanner(io.LimitReader(f, 16<<20))
	for lines.Scan() {
		if fields := strings.Fields(lines.Text()); len(fields) > 1 && (fields[1] == "3500007F:0035" || fields[1] == "7F000035:0035") { // the address is in host byte order
			return true
		}
	}
	return false
}
