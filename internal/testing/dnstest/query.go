package dnstest

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"io"
	"net"
	"net/netip"
	"strconv"
	"strings"
	"time"

	"github.com/miekg/dns"
)

// message is a query that is being built.
type message struct {
	dns.Msg
	opt        *dns.OPT
	class      uint16
	headerOnly bool
}

// Query builds a query from a line with a type, a name and options that begin
// with "+": rd, cd, ad, do, noedns, edns=VERSION, bufsize=N, ednsflags=N,
// opcode=N, class=CH, id=N, header-only, subnet=PREFIX, cookie=HEX, nsid,
// keepalive, zoneversion, ednsopt=CODE[:HEX]. Without +noedns there is an OPT
// record with a size of 1232. The name keeps its case.
func Query(line string) ([]byte, error) {
	m := message{class: dns.ClassINET}
	m.Id, m.opt = 0x1d0c, m.SetEdns0(1232, false).IsEdns0()
	var words []string
	for w := range strings.FieldsSeq(line) {
		word, isFlag := strings.CutPrefix(w, "+")
		if !isFlag {
			words = append(words, w)
			continue
		}
		name, value, _ := strings.Cut(word, "=")
		if err := m.set(name, value); err != nil {
			return nil, fmt.Errorf("reading query %q: %s: %w", line, w, err)
		}
	}
	if err := m.setQuestion(words); err != nil {
		return nil, fmt.Errorf("reading query %q: %w", line, err)
	}
	return m.Pack()
}

// setQuestion parses the type and the name.
func (m *message) setQuestion(words []string) error {
	if m.headerOnly {
		return nil
	}
	if len(words) != 2 {
		return fmt.Errorf("%d words: want a type and a name", len(words))
	}
	rrtype, err := typeOf(words[0])
	m.Question = []dns.Question{{Name: dns.Fqdn(words[1]), Qtype: rrtype, Qclass: m.class}}
	return err
}

func typeOf(s string) (uint16, error) {
	if t, ok := dns.StringToType[strings.ToUpper(s)]; ok {
		return t, nil
	}
	n, err := strconv.ParseUint(strings.TrimPrefix(strings.ToUpper(s), "TYPE"), 10, 16)
	return uint16(n), err
}

// set applies one option.
func (m *message) set(name, value string) error {
	switch name {
	case "rd":
		m.RecursionDesired = true
	case "cd":
		m.CheckingDisabled = true
	case "ad":
		m.AuthenticatedData = true
	case "do":
		m.opt.SetDo()
	case "noedns":
		m.Extra = nil
	case "header-only":
		m.headerOnly = true
	case "class":
		m.class = dns.StringToClass[value]
	case "nsid", "keepalive", "zoneversion", "cookie", "subnet", "ednsopt":
		return m.setOption(name, value)
	default:
		return m.setNumber(name, value)
	}
	return nil
}

func (m *message) setNumber(name, value string) error {
	n, err := strconv.ParseUint(value, 0, 16)
	if err != nil {
		return err
	}
	switch name {
	case "edns":
		m.opt.SetVersion(uint8(n))
	case "bufsize":
		m.opt.SetUDPSize(uint16(n))
	case "ednsflags":
		m.opt.Hdr.Ttl |= uint32(n)
	case "opcode":
		m.Opcode = int(n)
	case "id":
		m.Id = uint16(n)
	default:
		return fmt.Errorf("unknown word")
	}
	return nil
}

func (m *message) setOption(name, value string) error {
	code := map[string]uint16{"nsid": 3, "cookie": 10, "keepalive": 11, "zoneversion": 19}[name]
	var data []byte
	var err error
	switch name {
	case "subnet":
		code = 8
		data, err = subnet(value)
	case "ednsopt":
		number, rest, _ := strings.Cut(value, ":")
		var n uint64
		if n, err = strconv.ParseUint(number, 10, 16); err != nil {
			return err
		}
		code = uint16(n)
		data, err = hex.DecodeString(rest)
	default:
		data, err = hex.DecodeString(value)
	}
	m.opt.Option = append(m.opt.Option, &dns.EDNS0_LOCAL{Code: code, Data: data}) // sent unchanged
	return err
}

// subnet returns the data of a client subnet option.
func subnet(value string) ([]byte, error) {
	p, err := netip.ParsePrefix(value)
	if err != nil {
		return nil, err
	}
	family := byte(1)
	if p.Addr().Is6() {
		family = 2
	}
	data := []byte{0, family, byte(p.Bits()), 0}
	return append(data, p.Masked().Addr().AsSlice()[:(p.Bits()+7)/8]...), nil
}

// Patience is how long a client waits for a reply.
const Patience = 5 * time.Second

// UDP sends a query from a new socket and returns the server's first reply.
func UDP(to netip.AddrPort, query []byte, timeout time.Duration) ([]byte, error) {
	conn, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(to))
	if err != nil {
		return nil, fmt.Errorf("dialing %v: %w", to, err)
	}
	defer conn.Close()
	if err := conn.SetDeadline(time.Now().Add(timeout)); err != nil {
		return nil, err
	}
	if _, err := conn.Write(query); err != nil {
		return nil, fmt.Errorf("sending to %v: %w", to, err)
	}
	buf := make([]byte, 65536)
	n, err := conn.Read(buf)
	if err != nil {
		return nil, fmt.Errorf("reading from %v: %w", to, err)
	}
	return bytes.Clone(buf[:n]), nil // the copy keeps buf off the heap
}

// TCP sends one message over a new connection and returns the reply.
func TCP(to netip.AddrPort, query []byte, timeout time.Duration) ([]byte, error) {
	conn, err := net.DialTimeout("tcp", to.String(), timeout)
	if err != nil {
		return nil, fmt.Errorf("dialing %v: %w", to, err)
	}
	defer conn.Close()
	if err := conn.SetDeadline(time.Now().Add(timeout)); err != nil {
		return nil, err
	}
	if _, err := conn.Write(Framed(query)); err != nil {
		return nil, fmt.Errorf("sending to %v: %w", to, err)
	}
	return ReadFramed(conn)
}

// Framed adds the two-byte length prefix used over TCP.
func Framed(msg []byte) []byte {
	return append(binary.BigEndian.AppendUint16(nil, uint16(len(msg))), msg...)
}

// ReadFramed reads one length-prefixed message.
func ReadFramed(r io.Reader) ([]byte, error) {
	var length [2]byte
	if _, err := io.ReadFull(r, length[:]); err != nil {
		return nil, fmt.Errorf("reading a length: %w", err)
	}
	msg := make([]byte, binary.BigEndian.Uint16(length[:]))
	if _, err := io.ReadFull(r, msg); err != nil {
		return nil, fmt.Errorf("reading a message of %d bytes: %w", len(msg), err)
	}
	return msg, nil
}

// Case is a query and the expected reply.
type Case struct {
	Line    int    // line number of the query
	Comment string // the "#" lines before it
	Query   string // in the syntax of Query; the prefix "tcp" selects TCP
	Want    string // in the format of Show, or a line with "-" if no reply is expected
}

// Cases parses test cases. Each is a "> QUERY" line followed by the expected reply and a blank
// line.
func Cases(text string) ([]Case, error) {
	var out []Case
	open := false
	comment := ""
	for i, line := range strings.Split(text, "\n") {
		query, starts := strings.CutPrefix(line, "> ")
		switch {
		case starts:
			out = append(out, Case{Line: i + 1, Comment: strings.TrimSpace(comment), Query: query})
			open, comment = true, ""
		case line == "":
			open = false
		case strings.HasPrefix(line, "#"):
			comment += strings.TrimPrefix(line, "#")
		case !open:
			return nil, fmt.Errorf("line %d: %q: want a query, \"> TYPE NAME …\"", i+1, line)
		default:
			out[len(out)-1].Want += line + "\n"
		}
	}
	return out, nil
}
