package resolver

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"strings"
	"time"

	"github.com/miekg/dns"

	"meridian/internal/network/dnswire"
	"meridian/internal/panics"
)

// Dial connects to a server over "udp" or "tcp". A UDP connection must discard datagrams from other
// senders, as a connected socket does.
type Dial func(ctx context.Context, network, address string) (net.Conn, error)

// Client sends queries to single servers. The zero value is ready for use.
type Client struct {
	Timeout time.Duration // timeout for one query and its reply; default 2s
	Dial    Dial          // defaults to the host's network
}

// maxStrays is how many unrelated datagrams are ignored before the query is
// repeated over TCP.
const maxStrays = 32

// maxDatagram is the size of the UDP read buffer in bytes. It is well above the advertised udpSize.
const maxDatagram = 4096

// These UDP errors cause the query to be retried over TCP.
var (
	errStrays = errors.New("too many replies that do not match the question")
	errCase   = errors.New("reply changes the case of the name")
	errLong   = errors.New("datagram exceeds the advertised UDP size")
)

// exchange sends q once over the given network and returns the matching reply, which may be
// truncated.
func (c Client) exchange(ctx context.Context, server netip.AddrPort, network string, q question) (msg *dns.Msg, err error) {
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(c.Timeout, 2*time.Second))
	defer cancel()
	out, err := q.pack()
	if err != nil {
		return nil, err
	}
	dial := c.Dial
	if dial == nil {
		dial = new(net.Dialer).DialContext
	}
	conn, err := dial(ctx, network, server.String())
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	if deadline, ok := ctx.Deadline(); ok {
		_ = conn.SetDeadline(deadline) // if this fails, the AfterFunc below still enforces the timeout
	}
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	if network == "tcp" {
		msg, err = overTCP(conn, out, q)
	} else {
		msg, err = overUDP(conn, out, q)
	}
	if err != nil && ctx.Err() != nil {
		err = ctx.Err()
	}
	return msg, err
}

func overUDP(conn net.Conn, out []byte, q question) (*dns.Msg, error) {
	if _, err := conn.Write(out); err != nil {
		return nil, err
	}
	buf := make([]byte, maxDatagram)
	for range maxStrays {
		n, err := conn.Read(buf)
		if err != nil {
			return nil, err
		}
		if n == len(buf) {
			return nil, errLong
		}
		msg, err := q.accept(buf[:n])
		switch {
		case err == nil:
			return msg, nil
		case errors.Is(err, errCase):
			return nil, err
		}
	}
	return nil, errStrays
}

func overTCP(conn net.Conn, out []byte, q question) (*dns.Msg, error) {
	framed := binary.BigEndian.AppendUint16(make([]byte, 0, len(out)+2), uint16(len(out)))
	if _, err := conn.Write(append(framed, out...)); err != nil {
		return nil, err
	}
	var length [2]byte
	if _, err := io.ReadFull(conn, length[:]); err != nil {
		return nil, fmt.Errorf("reading length: %w", err)
	}
	buf := make([]byte, binary.BigEndian.Uint16(length[:]))
	if _, err := io.ReadFull(conn, buf); err != nil {
		return nil, fmt.Errorf("reading %d bytes: %w", len(buf), err)
	}
	msg, err := q.accept(buf)
	if errors.Is(err, errCase) {
		err = nil // accept a name in different letter case over TCP; that check only detects forged UDP replies
	}
	return msg, err
}

// query sends q to one server over UDP. It retries over TCP if the reply is truncated or may be
// forged. It retries without EDNS if the server does not support EDNS (RFC 6891 §7).
func (c Client) query(ctx context.Context, server netip.AddrPort, q question) (*dns.Msg, error) {
	msg, err := c.exchange(ctx, server, "udp", q)
	if err == nil && q.edns && (msg.Rcode == dns.RcodeFormatError || msg.Rcode == dns.RcodeNotImplemented) {
		q.edns = false
		msg, err = c.exchange(ctx, server, "udp", q)
	}
	if err == nil && msg.Truncated || errors.Is(err, errCase) || errors.Is(err, errStrays) || errors.Is(err, errLong) {
		msg, err = c.exchange(ctx, server, "tcp", q)
	}
	return msg, err
}

// udpSize is the advertised EDNS buffer size. It is small enough to avoid IP fragmentation (RFC
// 9715).
const udpSize = 1232

// question is an outgoing query. To make forgery harder, the reply must repeat both the ID and the
// randomized case of the name.
type question struct {
	name   dnswire.Name
	rrtype uint16
	sent   string // name with randomized case
	id     uint16
	rd     bool
	cd     bool // checking disabled
	edns   bool
	do     bool         // DNSSEC OK
	client netip.Prefix // optional IPv4 client subnet
}

// newQuestion picks a random id and randomizes the case of the name.
func newQuestion(name dnswire.Name, rrtype uint16) question {
	var random [2 + dnswire.MaxNameOctets/8 + 1]byte
	_, _ = rand.Read(random[:]) // never fails (crypto/rand)
	sent, letters := []byte(name), random[2:]
	for i, c := range sent {
		bit := i % (8 * len(letters))
		if c >= 'a' && c <= 'z' && letters[bit/8]>>(bit%8)&1 == 1 {
			sent[i] = c - 'a' + 'A'
		}
	}
	return question{
		name: name, rrtype: rrtype, sent: string(sent), id: binary.BigEndian.Uint16(random[:2]), rd: true, edns: true,
	}
}

func (q question) pack() ([]byte, error) {
	msg := dns.Msg{Question: []dns.Question{{Name: q.sent, Qtype: q.rrtype, Qclass: dns.ClassINET}}}
	msg.Id, msg.RecursionDesired, msg.CheckingDisabled = q.id, q.rd, q.cd
	if q.edns {
		msg.SetEdns0(udpSize, q.do)
	}
	if opt := msg.IsEdns0(); opt != nil && q.client.IsValid() {
		opt.Option = append(opt.Option, dnswire.SubnetOption(q.client))
	}
	out, err := msg.Pack()
	if err != nil {
		return nil, fmt.Errorf("packing question for %q: %w", q.name, err)
	}
	return out, nil
}

// Errors for replies that are malformed or do not belong to the query.
var (
	errStray = errors.New("reply does not match the question")
	errForm  = errors.New("reply is malformed")
)

// accept parses a reply and checks that it matches q. If the error is errCase, it returns the
// message too. A truncated reply whose records cannot be parsed is returned without them.
func (q question) accept(data []byte) (*dns.Msg, error) {
	if len(data) < 12 || binary.BigEndian.Uint16(data) != q.id || data[2]&0xF8 != 0x80 {
		return nil, errStray // wrong ID, or not a response to a standard query
	}
	msg, err := unpack(data)
	if err != nil {
		return q.acceptTruncated(msg)
	}
	if len(msg.Question) == 0 && msg.Rcode != dns.RcodeSuccess && msg.Rcode != dns.RcodeNameError {
		return msg, nil // error replies may omit the question section
	}
	if len(msg.Question) != 1 {
		return nil, errStray
	}
	return msg, q.matches(msg.Question[0])
}

// acceptTruncated accepts a partly parsed reply if it has the TC bit and matches q.
func (q question) acceptTruncated(msg *dns.Msg) (*dns.Msg, error) {
	if msg == nil || !msg.Truncated || len(msg.Question) != 1 {
		return nil, errForm
	}
	if err := q.matches(msg.Question[0]); err != nil {
		return nil, err
	}
	msg.Answer, msg.Ns, msg.Extra = nil, nil, nil
	return msg, nil
}

func (q question) matches(got dns.Question) error {
	switch {
	case got.Qtype != q.rrtype || got.Qclass != dns.ClassINET:
	case got.Name == q.sent:
		return nil
	case strings.EqualFold(got.Name, q.sent):
		return errCase
	}
	return errStray
}

// unpack parses a message. It returns the header and question even if the records are malformed,
// and converts a panic in the parser to an error.
func unpack(data []byte) (msg *dns.Msg, err error) {
	defer func() {
		if p := recover(); p != nil {
			msg, err = nil, panics.Error("the message parser panicked", p)
		}
	}()
	msg = new(dns.Msg)
	return msg, dnswire.Unpack(msg, data)
}
