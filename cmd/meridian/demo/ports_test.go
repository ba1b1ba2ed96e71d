package demo

import (
	"net"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
)

func TestClaimPicksPorts(t *testing.T) {
	o := Options{}
	if err := choosePorts(&o); err != nil {
		t.Fatal(err)
	}
	ports := []int{o.DNSPort, o.GatewayPort, o.AdminPort, o.gossipPort, o.peerPort}
	slices.Sort(ports)
	if ports[0] < 1024 || ports[4] >= 32768 || len(slices.Compact(slices.Clone(ports))) != 5 {
		t.Errorf("got ports %v, want five that the kernel gives to no other program", ports)
	}
}

// TestPortsInUse checks that one error lists every port that is in use, and the flags
// that change them.
func TestPortsInUse(t *testing.T) {
	packet, err := net.ListenPacket("udp", "127.0.2.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer packet.Close()
	stream, err := net.Listen("tcp", "127.0.3.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer stream.Close()
	o := Options{DNSPort: packet.LocalAddr().(*net.UDPAddr).Port, GatewayPort: stream.Addr().(*net.TCPAddr).Port}
	err = choosePorts(&o)
	if err == nil {
		t.Fatal("got no error, want one for each taken port")
	}
	for _, want := range []string{
		"--admin-port 0", // as it was asked for
		"udp port " + strconv.Itoa(o.DNSPort) + " on 127.0.2.1 is in use", "--dns-port ",
		"tcp port " + strconv.Itoa(o.GatewayPort) + " on 127.0.3.1 is in use", "--gateway-port ",
	} {
		if !strings.Contains(err.Error(), want) {
			t.Errorf("got %q, want it to say %q", err, want)
		}
	}
}

// TestAdvice checks that a missing address is reported with the command that adds it.
func TestAdvice(t *testing.T) {
	missing := func(a string) bindFailure {
		return bindFailure{"udp", netip.MustParseAddr(a), 5300, &net.OpError{Op: "listen", Err: os.NewSyscallError("bind", syscall.EADDRNOTAVAIL)}}
	}
	refused := []bindFailure{missing("127.0.2.1"), missing("127.0.1.1"), missing("127.0.1.1")}
	const want = "to add them, run:\n    sudo ip address add 127.0.1.1/32 dev lo\n    sudo ip address add 127.0.2.1/32 dev lo"
	if got := advice(refused, nil); !strings.HasSuffix(got, want) || strings.Contains(got, "to use other ports") {
		t.Errorf("got %q, want it to end in %q", got, want)
	}
	privileged := bindFailure{"tcp", netip.MustParseAddr("127.0.1.1"), 80, os.ErrPermission}
	if got := advice([]bindFailure{privileged}, []string{"--gateway-port 15300"}); !strings.Contains(got, "cannot bind tcp port 80 on 127.0.1.1: permission denied") || !strings.Contains(got, "--gateway-port 15300") {
		t.Errorf("got %q, want the cause and the flag", got)
	}
}
