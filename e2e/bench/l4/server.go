//go:build linux

package main

import (
	"io"
	"net"
	"net/netip"
	"sync/atomic"
)

// backend sends back what it gets, by TCP and UDP, at very low cost.
func backend(at netip.AddrPort) error {
	l, err := net.ListenTCP("tcp", net.TCPAddrFromAddrPort(at))
	if err != nil {
		return err
	}
	datagrams, err := net.ListenUDP("udp", net.UDPAddrFromAddrPort(at))
	if err != nil {
		return err
	}
	errs := make(chan error, 2)
	go func() { errs <- echoDatagrams(datagrams) }()
	go func() { errs <- accept(l, echo) }()
	return <-errs
}

func accept(l *net.TCPListener, serve func(*net.TCPConn)) error {
	for {
		c, err := l.AcceptTCP()
		if err != nil {
			return err
		}
		go serve(c)
	}
}

func echo(c *net.TCPConn) {
	defer c.Close()
	buf := make([]byte, 4<<10)
	for {
		n, err := c.Read(buf)
		if err != nil {
			return
		}
		if _, err := c.Write(buf[:n]); err != nil || buf[n-1] == last {
			return
		}
		if n == len(buf) {
			_, _ = io.Copy(c, c) // much comes: the kernel sends it back by itself until the client ends
			return
		}
	}
}

func echoDatagrams(c *net.UDPConn) error {
	buf := make([]byte, 64<<10)
	for {
		n, from, err := c.ReadFromUDPAddrPort(buf)
		if err != nil {
			return err
		}
		if _, err := c.WriteToUDPAddrPort(buf[:n], from); err != nil {
			return err
		}
	}
}

// control is a proxy of a few lines: io.Copy in both directions, which splices.
func control(at netip.AddrPort, to []netip.AddrPort) error {
	l, err := net.ListenTCP("tcp", net.TCPAddrFromAddrPort(at))
	if err != nil {
		return err
	}
	var next atomic.Uint64
	return accept(l, func(client *net.TCPConn) {
		defer client.Close()
		server, err := net.DialTCP("tcp", nil, net.TCPAddrFromAddrPort(to[next.Add(1)%uint64(len(to))]))
		if err != nil {
			return
		}
		defer server.Close()
		back := make(chan struct{})
		go func() {
			defer close(back)
			forward(client, server)
		}()
		forward(server, client)
		<-back
	})
}

// forward copies until one side ends, and passes the end on.
func forward(to, from *net.TCPConn) {
	_, _ = io.Copy(to, from) // whatever ended it, the other direction may go on
	_ = to.CloseWrite()      // it may be closed already
}
