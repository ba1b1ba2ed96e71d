package dnstest

import (
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"strings"

	"github.com/miekg/dns"
)

// Show formats a reply: a line with status and flags, the question, the records
// of each section and the OPT record with its options in hex. Of cookies only
// the length is shown. It returns an error if miekg/dns cannot parse the
// bytes.
func Show(reply []byte) (string, error) {
	var m dns.Msg
	if err := m.Unpack(reply); err != nil {
		return "", fmt.Errorf("unpacking %d bytes: %w", len(reply), err)
	}
	var b strings.Builder
	b.WriteString(status(&m))
	for _, q := range m.Question {
		fmt.Fprintf(&b, "question %s %s %s\n", q.Name, dns.Class(q.Qclass), dns.Type(q.Qtype))
	}
	section(&b, "answer", m.Answer)
	section(&b, "authority", m.Ns)
	section(&b, "additional", m.Extra)
	return b.String(), nil
}

func status(m *dns.Msg) string {
	words := []string{dns.RcodeToString[m.Rcode], "qr"}
	if m.Rcode == dns.RcodeBadVers {
		words[0] = "BADVERS"
	}
	for _, f := range []struct {
		set  bool
		name string
	}{
		{m.Authoritative, "aa"},
		{m.Truncated, "tc"},
		{m.RecursionDesired, "rd"},
		{m.RecursionAvailable, "ra"},
		{m.AuthenticatedData, "ad"},
		{m.CheckingDisabled, "cd"},
		{m.Zero, "z"},
	} {
		if f.set {
			words = append(words, f.name)
		}
	}
	return strings.Join(words, " ") + "\n"
}

func section(b *strings.Builder, name string, rrs []dns.RR) {
	for _, rr := range rrs {
		if opt, ok := rr.(*dns.OPT); ok {
			showOPT(b, opt)
			continue
		}
		fmt.Fprintf(b, "%s %s\n", name, strings.Join(strings.Fields(rr.String()), " "))
	}
}

func showOPT(b *strings.Builder, opt *dns.OPT) {
	fmt.Fprintf(b, "edns %d %d", opt.Version(), opt.UDPSize())
	if opt.Do() {
		b.WriteString(" do")
	}
	if z := opt.Z(); z != 0 {
		fmt.Fprintf(b, " z=%d", z)
	}
	for _, o := range opt.Option {
		b.WriteString(" " + option(o))
	}
	b.WriteString("\n")
}

func option(o dns.EDNS0) string {
	switch o := o.(type) {
	case *dns.EDNS0_SUBNET:
		return fmt.Sprintf("subnet=%s/%d/%d", o.Address, o.SourceNetmask, o.SourceScope)
	case *dns.EDNS0_COOKIE:
		return fmt.Sprintf("cookie=%d", len(o.Cookie)/2)
	case *dns.EDNS0_EDE:
		return fmt.Sprintf("ede=%d", o.InfoCode)
	case *dns.EDNS0_NSID:
		text, _ := hex.DecodeString(o.Nsid) // always valid hex
		return fmt.Sprintf("nsid=%s", text)
	case *dns.EDNS0_TCP_KEEPALIVE:
		return fmt.Sprintf("keepalive=%d", o.Timeout)
	}
	return fmt.Sprintf("opt%d=%x", o.Option(), o.String())
}

// Option returns the raw data of the first EDNS option with the given code.
func Option(reply []byte, code uint16) (data []byte, ok bool) {
	var m dns.Msg
	if m.Unpack(reply) != nil {
		return nil, false
	}
	rest := optData(reply, len(m.Question))
	for len(rest) >= 4 {
		end := 4 + int(binary.BigEndian.Uint16(rest[2:])) // Unpack has checked the lengths
		if binary.BigEndian.Uint16(rest) == code {
			return rest[4:end], true
		}
		rest = rest[end:]
	}
	return nil, false
}

// optData returns the data of the OPT record in a valid reply, or nil if there is none.
func optData(reply []byte, questions int) []byte {
	off := 12
	for range questions {
		_, end, _ := dns.UnpackDomainName(reply, off)
		off = end + 4
	}
	for off < len(reply) {
		var rr dns.RR
		rr, off, _ = dns.UnpackRR(reply, off) // after an error, off is the end of the reply
		if opt, ok := rr.(*dns.OPT); ok {
			return reply[off-int(opt.Hdr.Rdlength) : off]
		}
	}
	return nil
}
