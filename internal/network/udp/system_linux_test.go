package udp

import (
	"net/netip"
	"testing"

	"golang.org/x/sys/unix"
)

// TestOptions checks the socket options for fragmentation and source addresses.
func TestOptions(t *testing.T) {
	for at, wildcard := range map[string]int{"127.0.0.1:0": 0, "0.0.0.0:0": 1} {
		s := serve(t, options(at), echo)
		for _, o := range []struct {
			name              string
			level, code, want int
		}{
			{"path MTU discovery", unix.IPPROTO_IP, unix.IP_MTU_DISCOVER, unix.IP_PMTUDISC_OMIT},
			{"IP_PKTINFO", unix.IPPROTO_IP, unix.IP_PKTINFO, wildcard},
			{"SO_REUSEPORT", unix.SOL_SOCKET, unix.SO_REUSEPORT, 1},
		} {
			if got, err := unix.GetsockoptInt(s.fd, o.level, o.code); err != nil || got != o.want {
				t.Errorf("%s: got %s %d, error %v, want %d", at, o.name, got, err, o.want)
			}
		}
	}
}

// TestReplyControl parses control messages truncated at every length.
func TestReplyControl(t *testing.T) {
	info := unix.PktInfo4(&unix.Inet4Pktinfo{Ifindex: 3, Spec_dst: [4]byte{192, 0, 2, 1}})
	for size := range info {
		replyControl(append([]byte(nil), info[:size]...))
	}
	reply := replyControl(append([]byte(nil), info...))
	if len(reply) != len(info) {
		t.Fatalf("got %x of %x", reply, info)
	}
	data := reply[unix.CmsgLen(0):]
	if got := netip.AddrFrom4([4]byte(data[4:8])); got.String() != "192.0.2.1" || data[0] != 0 {
		t.Errorf("got source %v, interface %d, want 192.0.2.1 and none", got, data[0])
	}
}
