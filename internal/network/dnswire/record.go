package dnswire

import (
	"fmt"
	"net/netip"
	"strings"

	"github.com/miekg/dns"
)

// Record is one resource record of a zone.
type Record struct {
	Name Name
	Type uint16
	TTL  uint32 // seconds; 0 .. MaxTTL
	Line int    // 1-based line number in the zone file
	RR   dns.RR // parsed record; names in its data keep their case

	Wire string // see AppendData; empty unless the record was parsed
}

// AppendData appends the result of RData. Unlike RData, it does not write to the RR, which plans may share.
func (r *Record) AppendData(out []byte) ([]byte, error) {
	if r.Wire != "" {
		return append(out, r.Wire...), nil
	}
	data, err := RData(dns.Copy(r.RR))
	return append(out, data...), err
}

// Addr returns the address of an A or AAAA record; ok is false for other types.
func (r *Record) Addr() (a netip.Addr, ok bool) {
	switch rr := r.RR.(type) {
	case *dns.A:
		return netip.AddrFromSlice(rr.A.To4())
	case *dns.AAAA:
		return netip.AddrFromSlice(rr.AAAA)
	}
	return netip.Addr{}, false
}

// Target returns the name a CNAME, DNAME, NS, PTR, MX, SRV, SVCB or HTTPS
// record points at; ok is false for other types.
func (r *Record) Target() (name Name, ok bool) {
	var text string
	switch rr := r.RR.(type) {
	case *dns.CNAME:
		text = rr.Target
	case *dns.DNAME:
		text = rr.Target
	case *dns.NS:
		text = rr.Ns
	case *dns.PTR:
		text = rr.Ptr
	case *dns.MX:
		text = rr.Mx
	case *dns.SRV:
		text = rr.Target
	case *dns.SVCB:
		text = rr.Target
	case *dns.HTTPS:
		text = rr.Target
	default:
		return "", false
	}
	name, err := ParseName(text)
	return name, err == nil
}

// RecordError is an error in a zone file.
type RecordError struct {
	Line    int // 1-based
	Column  int // 1-based, or 0 if the error applies to the whole entry
	Problem string
}

// Error returns "line 3, column 7: …".
func (e RecordError) Error() string {
	if e.Column == 0 {
		return fmt.Sprintf("line %d: %s", e.Line, e.Problem)
	}
	return fmt.Sprintf("line %d, column %d: %s", e.Line, e.Column, e.Problem)
}

// TypeName returns a record type's mnemonic, TYPEnnn for types without one
// (RFC 3597 §5).
func TypeName(t uint16) string {
	name, ok := dns.TypeToString[t]
	if !ok || strings.HasPrefix(name, "TYPE") {
		return fmt.Sprintf("TYPE%d", t)
	}
	return name
}

// ParseType reads a record type: a mnemonic in either case, or TYPEnnn.
func ParseType(s string) (uint16, error) {
	upper := strings.ToUpper(s)
	if t, ok := dns.StringToType[upper]; ok && t != dns.TypeNone {
		return t, nil
	}
	var t uint16
	if n, err := fmt.Sscanf(upper, "TYPE%d", &t); err == nil && n == 1 && fmt.Sprintf("TYPE%d", t) == upper {
		return t, nil
	}
	return 0, fmt.Errorf("record type %q: must be a name such as AAAA, or TYPE0 to TYPE65535", s)
}

// ParseTTL reads seconds, or numbers with the units s, m, h, d and w as in
// "1h30m".
func ParseTTL(s string) (uint32, error) {
	if s == "" || strings.Contains(s, " ") {
		return 0, fmt.Errorf("TTL %q: must be a single value between 0 and %d seconds", s, MaxTTL)
	}
	units := map[byte]uint64{'s': 1, 'm': 60, 'h': 3600, 'd': 86400, 'w': 604800}
	var total, number uint64
	pending := false
	for i := range len(s) {
		c := s[i]
		if digit(c) {
			number, pending = number*10+uint64(c-'0'), true
		} else if unit := units[c|0x20]; unit > 0 && pending {
			total, number, pending = total+number*unit, 0, false
		} else {
			return 0, fmt.Errorf("TTL %q: must be a number of seconds or a duration such as 1h30m", s)
		}
		if total+number > MaxTTL {
			return 0, fmt.Errorf("TTL %q: must be between 0 and %d seconds", s, MaxTTL)
		}
	}
	return uint32(total + number), nil
}

// The record types that other packages of this module query.
const (
	TypeA     = dns.TypeA
	TypeNS    = dns.TypeNS
	TypeCNAME = dns.TypeCNAME
	TypeSOA   = dns.TypeSOA
	TypeAAAA  = dns.TypeAAAA
)

// Limits of ParseRecords.
const (
	// MaxTextOctets is the maximum size of zone-file text, which equals the size limit of a
	// plan.
	MaxTextOctets = 8 << 20
	// MaxRecords is the maximum number of records in one text.
	MaxRecords = 100_000
	// MaxSetRecords is the maximum number of records in one RRset.
	MaxSetRecords = 1000
	// MaxSetOctets is the maximum wire size of an RRset: the space left in a TCP message
	// after the header, the question and an OPT record.
	MaxSetOctets = 65535 - 12 - (MaxNameOctets + 4) - 512
	// MaxEntryOctets is the maximum size of the text of one record.
	MaxEntryOctets = 256 << 10
	// MaxAliases is the maximum length of a CNAME chain inside a zone.
	MaxAliases = 8
	// MaxTTL is the longest time to live, in seconds (RFC 2181 §8).
	MaxTTL = 1<<31 - 1
	// MaxErrors is the maximum number of errors reported for one text.
	MaxErrors = 200
)

// SOA holds the configurable fields of a zone's SOA record, which excludes the serial number and
// the primary server. Zero means unset. Times are in seconds.
type SOA struct {
	Contact Name // administrator's email address, with the local part as the first label
	Refresh uint32
	Retry   uint32
	Expire  uint32
	Minimum uint32 // how long a negative answer may be cached (RFC 2308 §4)
}

// SOA returns the fields of a SOA record; ok is false for other types.
func (r *Record) SOA() (soa SOA, ok bool) {
	rr, ok := r.RR.(*dns.SOA)
	if !ok {
		return SOA{}, false
	}
	contact, err := ParseName(rr.Mbox)
	return SOA{contact, rr.Refresh, rr.Retry, rr.Expire, rr.Minttl}, err == nil
}

// ParseContact parses an email address such as hostmaster@example.com, or its zone file form
// hostmaster.example.com (RFC 1035 §8).
func ParseContact(s string) (Name, error) {
	local, domain, address := strings.Cut(s, "@")
	if !address {
		end := Name(s).labelEnd(0)
		local, domain = s[:min(end, len(s))], s[min(end+1, len(s)):]
	}
	host, err := ParseHostName(domain)
	if err != nil || local == "" {
		return "", fmt.Errorf("contact %q: must be an email address such as hostmaster@example.com", s)
	}
	if address {
		local = strings.NewReplacer(`\`, `\\`, ".", `\.`).Replace(local)
	}
	return host.Child(local)
}

// recordHead is the wire size of a record's header, assuming that its name is compressed to two
// bytes.
const recordHead = 2 + 2 + 2 + 4 + 2

// RData returns a record's data in wire format, without the length prefix. Names are not
// compressed, so the result can be copied into any message.
func RData(rr dns.RR) ([]byte, error) {
	buf := make([]byte, dns.Len(rr)+64)
	end, err := dns.PackRR(rr, buf, 0, nil, false)
	if err != nil {
		return nil, fmt.Errorf("packing %s record of %q: %w", TypeName(rr.Header().Rrtype), rr.Header().Name, err)
	}
	_, off, err := dns.UnpackDomainName(buf[:end], 0)
	if err != nil || off+10 > end {
		return nil, fmt.Errorf("packing %s record of %q: the owner name is truncated", TypeName(rr.Header().Rrtype), rr.Header().Name)
	}
	return buf[off+10 : end : end], nil
}

// PortableData is like Data, but uses the generic syntax of RFC 3597 for CERT records and the ohttp
// parameter. Other servers may not know the mnemonics in them, and would reject the whole file.
func (r *Record) PortableData() string {
	var generic dns.RFC3597
	oblivious := (r.Type == dns.TypeSVCB || r.Type == dns.TypeHTTPS) && strings.Contains(r.Data(), " ohttp=")
	if (oblivious || r.Type == dns.TypeCERT) && generic.ToRFC3597(r.RR) == nil {
		return fmt.Sprintf(`\# %d %s`, len(generic.Rdata)/2, generic.Rdata)
	}
	return r.Data()
}
