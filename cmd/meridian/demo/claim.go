package demo

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/netip"
	"runtime"
	"slices"
	"strings"
	"syscall"
)

// socket is a port of the demo, at all its locations.
type socket struct {
	port     *int
	usual    int
	flag     string // flag that changes it; empty: any free port is used
	addrs    []netip.Addr
	networks []string
}

// sockets lists what the demo binds.
func sockets(o *Options) []socket {
	var gateways, admins []netip.Addr
	for _, p := range places() {
		gateways, admins = append(gateways, p.Addr), append(admins, p.Admin)
	}
	return []socket{
		{&o.DNSPort, DefaultDNSPort, "--dns-port", gateways, []string{"udp", "tcp"}},
		{&o.GatewayPort, DefaultGatewayPort, "--gateway-port", gateways, []string{"tcp"}},
		{&o.AdminPort, DefaultAdminPort, "--admin-port", admins, []string{"tcp"}},
		{&o.gossipPort, 0, "", gateways, []string{"udp", "tcp"}},
		{&o.peerPort, 0, "", gateways, []string{"tcp"}},
	}
}

// claim checks whether every socket of the demo can be bound, and picks ports
// where the options leave that open. Its error explains for every other socket
// what to do.
func claim(o *Options) error {
	var refused []refusal
	var flags []string        // that a demo at other ports needs
	n := rand.IntN(portCount) //nolint:gosec // no secret: it keeps two demos apart
	next := func() int { n++; return firstPort + n%portCount }
	for _, s := range sockets(o) {
		asked := *s.port
		bad := s.claim(next)
		refused = append(refused, bad...)
		switch {
		case s.flag == "":
		case refusedPort(bad):
			flags = append(flags, fmt.Sprintf("%s %d", s.flag, other(asked)))
		case asked != s.usual:
			flags = append(flags, fmt.Sprintf("%s %d", s.flag, asked))
		}
	}
	if len(refused) == 0 {
		return nil
	}
	return errors.New(advice(refused, flags, runtime.GOOS))
}

// refusedPort reports whether another port would help.
func refusedPort(refused []refusal) bool {
	return slices.ContainsFunc(refused, func(r refusal) bool { return !errors.Is(r.err, syscall.EADDRNOTAVAIL) })
}

// refusal is a socket that cannot be bound, with the error.
type refusal struct {
	network string
	addr    netip.Addr
	port    int
	err     error
}

// Where any free port will do, it is one of these: below those that the kernel
// gives out by itself, which another program could get while a node is not running.
const firstPort, portCount = 25000, 5000

// claimTries is how many ports are tried if any free one is allowed.
const claimTries = 20

// claim checks whether the port can be bound at all addresses; port 0 becomes the
// first from next that can.
func (s socket) claim(next func() int) (bad []refusal) {
	if *s.port != 0 {
		return s.try(*s.port)
	}
	for range claimTries {
		port := next()
		if bad = s.try(port); len(bad) == 0 {
			*s.port = port
			break
		}
	}
	return bad
}

func (s socket) try(port int) (bad []refusal) {
	for _, addr := range s.addrs {
		for _, network := range s.networks {
			if err := bind(network, hostPort(addr, port)); err != nil {
				bad = append(bad, refusal{network, addr, port, err})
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

// advice explains what to do about sockets that cannot be bound; flags are
// those that change unavailable ports.
func advice(refused []refusal, flags []string, goos string) string {
	var lines, missing []string
	for _, r := range refused {
		switch {
		case errors.Is(r.err, syscall.EADDRNOTAVAIL):
			missing = append(missing, "    "+addAddress(r.addr, goos))
		case errors.Is(r.err, syscall.EADDRINUSE):
			lines = append(lines, fmt.Sprintf("%s port %d of %s is taken by another program", r.network, r.port, r.addr))
		default:
			lines = append(lines, fmt.Sprintf("%s port %d of %s cannot be bound: %v", r.network, r.port, r.addr, r.err))
		}
	}
	if len(lines) > 0 {
		lines = append(lines, "move the demo with: meridian demo "+strings.Join(flags, " "))
	}
	slices.Sort(missing)
	if missing = slices.Compact(missing); len(missing) > 0 {
		lines = append(lines, "this machine lacks loopback addresses that the demo needs; add them with:")
	}
	return strings.Join(append(lines, missing...), "\n")
}

// addAddress is the command that adds a loopback address.
func addAddress(a netip.Addr, goos string) string {
	if goos == "linux" {
		return fmt.Sprintf("sudo ip address add %s/32 dev lo", a)
	}
	return fmt.Sprintf("sudo ifconfig lo0 alias %s up", a)
}

// other proposes a port that is not privileged.
func other(port int) int {
	if port < 1024 || port > 55535 {
		return 15300
	}
	return port + 10000
}
