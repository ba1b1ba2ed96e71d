package demo

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"strings"
	"syscall"
)

// socket is a port that the demo binds in all of its locations.
type socket struct {
	port        *int
	defaultPort int
	flag        string // flag that sets the port; empty if any free port is used
	addrs       []netip.Addr
	networks    []string
}

// sockets lists the ports that the demo binds.
func sockets(o *Options) []socket {
	var gateways []netip.Addr
	for _, p := range places() {
		gateways = append(gateways, p.Addr)
	}
	admins := append([]netip.Addr{places()[0].Admin}, gateways...)
	return []socket{
		{&o.DNSPort, DefaultDNSPort, "--dns-port", gateways, []string{"udp", "tcp"}},
		{&o.GatewayPort, DefaultGatewayPort, "--gateway-port", gateways, []string{"tcp"}},
		{&o.AdminPort, DefaultAdminPort, "--admin-port", admins, []string{"tcp"}},
		{&o.gossipPort, 0, "", gateways, []string{"udp", "tcp"}},
		{&o.peerPort, 0, "", gateways, []string{"tcp"}},
	}
}

// choosePorts checks that every port of the demo can be bound, and replaces each port 0
// in o with a free port. Its error tells the user how to fix each problem.
func choosePorts(o *Options) error {
	var refused []bindFailure
	var flags []string        // flags for running the demo on other ports
	n := rand.IntN(portCount) //nolint:gosec // no secret: it keeps two demos apart
	next := func() int { n++; return firstPort + n%portCount }
	for _, s := range sockets(o) {
		asked := *s.port
		bad := s.choosePort(next)
		refused = append(refused, bad...)
		switch {
		case s.flag == "":
		case refusedPort(bad):
			flags = append(flags, fmt.Sprintf("%s %d", s.flag, alternativePort(asked)))
		case asked != s.defaultPort:
			flags = append(flags, fmt.Sprintf("%s %d", s.flag, asked))
		}
	}
	if len(refused) == 0 {
		return nil
	}
	return errors.New(advice(refused, flags))
}

// refusedPort reports whether choosing another port would help.
func refusedPort(refused []bindFailure) bool {
	return slices.ContainsFunc(refused, func(r bindFailure) bool { return !errors.Is(r.err, syscall.EADDRNOTAVAIL) })
}

// bindFailure is a socket that could not be bound.
type bindFailure struct {
	network string
	addr    netip.Addr
	port    int
	err     error
}

// Free ports are picked from this range. It lies below the kernel's ephemeral ports,
// which another program could take while a node is stopped.
const firstPort, portCount = 25000, 5000

// portAttempts is how many ports to try when looking for a free one.
const portAttempts = 20

// choosePort checks that the port can be bound on all addresses. If the port is 0, it
// uses the first port from next that works.
func (s socket) choosePort(next func() int) (bad []bindFailure) {
	if *s.port != 0 {
		return s.try(*s.port)
	}
	for range portAttempts {
		port := next()
		if bad = s.try(port); len(bad) == 0 {
			*s.port = port
			break
		}
	}
	return bad
}

func (s socket) try(port int) (bad []bindFailure) {
	for _, addr := range s.addrs {
		for _, network := range s.networks {
			if err := bind(network, hostPort(addr, port)); err != nil {
				bad = append(bad, bindFailure{network, addr, port, err})
			}
		}
	}
	return bad
}

// bind binds a socket and closes it again.
func bind(network, address string) (err error) {
	var c io.Closer
	if network == "udp" {
		c, err = net.ListenPacket(network, address)
	} else {
		c, err = net.Listen(network, address)
	}
	if err != nil {
		return err
	}
	return c.Close()
}

// advice explains how to fix the bind failures. flags are the command-line flags that
// select other ports.
func advice(refused []bindFailure, flags []string) string {
	var lines, missing []string
	for _, r := range refused {
		switch {
		case errors.Is(r.err, syscall.EADDRNOTAVAIL):
			missing = append(missing, fmt.Sprintf("    sudo ip address add %s/32 dev lo", r.addr))
		case errors.Is(r.err, syscall.EADDRINUSE):
			lines = append(lines, fmt.Sprintf("%s port %d on %s is in use by another program", r.network, r.port, r.addr))
		default:
			lines = append(lines, fmt.Sprintf("cannot bind %s port %d on %s: %v", r.network, r.port, r.addr, r.err))
		}
	}
	if len(lines) > 0 {
		lines = append(lines, "to use other ports, run: meridian demo "+strings.Join(flags, " "))
	}
	slices.Sort(missing)
	if missing = slices.Compact(missing); len(missing) > 0 {
		lines = append(lines, "the demo needs more loopback addresses on this machine; to add them, run:")
	}
	return strings.Join(append(lines, missing...), "\n")
}

// alternativePort suggests an unprivileged port to use instead of port.
func alternativePort(port int) int {
	if port < 1024 || port > 55535 {
		return 15300
	}
	return port + 10000
}
