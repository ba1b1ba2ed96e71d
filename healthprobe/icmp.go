package healthprobe

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"

	"golang.org/x/net/icmp"
	"golang.org/x/net/ipv4"
	"golang.org/x/net/ipv6"
)

const detailNoICMP = "ICMP is not permitted; add the node's group (%d) to the sysctl net.ipv4.ping_group_range, " +
	"or add CAP_NET_RAW to the service's AmbientCapabilities and CapabilityBoundingSet"

// probeICMP sends echo requests until one is answered.
func (p *NetProber) probeICMP(ctx context.Context, x *exchange) error {
	// Connecting a UDP socket sends nothing, but applies the node's address rules and finds a missing route.
	if _, err := p.dial(ctx, x, "udp"); err != nil {
		return err
	}
	to := cmp.Or(x.via, x.addr).Unmap()
	conn, err := x.openICMP(ctx, to)
	if errors.Is(err, os.ErrPermission) {
		x.skip(fmt.Sprintf(detailNoICMP, os.Getegid()))
		return nil
	}
	if err != nil {
		return err
	}
	var requestType, replyType icmp.Type = ipv4.ICMPTypeEcho, ipv4.ICMPTypeEchoReply
	if to.Is6() {
		requestType, replyType = ipv6.ICMPTypeEchoRequest, ipv6.ICMPTypeEchoReply
	}
	// Ping sockets replace the ID, so the payload identifies the reply.
	payload := []byte(rand.Text())
	echo := &icmp.Echo{ID: int(binary.BigEndian.Uint16(payload)), Seq: 1, Data: payload}
	request, err := (&icmp.Message{Type: requestType, Body: echo}).Marshal(nil)
	if err != nil {
		return err
	}
	x.request = []byte("echo request")
	err = x.repeat(ctx, conn, request, func(packet []byte) bool {
		m, err := icmp.ParseMessage(replyType.Protocol(), packet)
		return err == nil && m.Type == replyType && bytes.HasSuffix(packet, payload)
	})
	if err == nil {
		x.reason, x.detail = ReasonOK, "echo reply"
	}
	return err
}

// openICMP opens an unprivileged ping socket, or else a raw socket.
// The former needs the process's group in net.ipv4.ping_group_range, which also applies to IPv6 despite its
// name. The latter needs CAP_NET_RAW.
func (x *exchange) openICMP(ctx context.Context, to netip.Addr) (datagramConn, error) {
	ping, raw, local := "udp4", "ip4:1", "0.0.0.0"
	if to.Is6() {
		ping, raw, local = "udp6", "ip6:58", "::"
	}
	var peer net.Addr = &net.UDPAddr{IP: to.AsSlice(), Zone: to.Zone()}
	conn, err := icmp.ListenPacket(ping, local)
	if err != nil {
		peer = &net.IPAddr{IP: to.AsSlice(), Zone: to.Zone()}
		conn, err = icmp.ListenPacket(raw, local)
	}
	if err != nil {
		return nil, err
	}
	x.own(ctx, conn)
	return icmpConn{conn, peer}, nil
}

// icmpConn sends to one peer. Its socket is not connected, so an ICMP error has the effect of a lost packet.
type icmpConn struct {
	net.PacketConn
	peer net.Addr
}

func (c icmpConn) Write(b []byte) (int, error) { return c.WriteTo(b, c.peer) }

func (c icmpConn) Read(b []byte) (int, error) {
	n, _, err := c.ReadFrom(b)
	return n, err
}
