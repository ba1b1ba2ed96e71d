package healthprobe

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/miekg/dns"
)

// DNSQuery is the question of a DNS probe, and the conditions for its response.
type DNSQuery struct {
	Name   string
	Type   string    // such as "A"
	TCP    bool      // do not try UDP
	Rcodes []string  // such as "NXDOMAIN"; defaults to NOERROR with at least one answer record
	Expect BodyMatch // for the data of any one answer record, in zone file syntax
}

// dnsPayloadSize is the EDNS buffer size, which avoids fragmentation.
const dnsPayloadSize = 1232

// ValidateQueryName returns an error if name cannot be used as DNSQuery.Name.
func ValidateQueryName(name string) error {
	unusual := strings.ContainsFunc(name, func(r rune) bool { return r <= ' ' || r > '~' || strings.ContainsRune(`\"'();:@{}`, r) })
	if _, ok := dns.IsDomainName(name); !ok || unusual {
		return fmt.Errorf("%.80q must be a DNS name in ASCII, such as example.com", name)
	}
	return nil
}

func (c Check) validateDNS() error {
	if _, known := dns.StringToType[c.DNS.Type]; !known {
		return fmt.Errorf("DNS type %.20q: must be a record type such as A or SOA", c.DNS.Type)
	}
	return errors.Join(ValidateQueryName(c.DNS.Name), c.DNS.Expect.validate())
}

// probeDNS sends one query, and repeats it over TCP if the response is truncated. The query asks for
// recursion.
func (p *NetProber) probeDNS(ctx context.Context, x *exchange) (err error) {
	q := &x.target.Check.DNS
	query := new(dns.Msg).SetQuestion(dns.Fqdn(q.Name), dns.StringToType[q.Type]).SetEdns0(dnsPayloadSize, false)
	x.request = []byte(dns.Fqdn(q.Name) + " IN " + q.Type)
	var response *dns.Msg
	if !q.TCP {
		response, err = p.queryUDP(ctx, x, query)
	}
	if q.TCP || err == nil && response.Truncated {
		response, err = p.queryTCP(ctx, x, query)
	}
	if err != nil {
		return err
	}
	var records []string
	for _, rr := range response.Answer {
		records = append(records, strings.TrimPrefix(rr.String(), rr.Header().String()))
	}
	x.body = []byte(strings.Join(records, "\n"))
	x.reason, x.detail = q.judge(response.Rcode, records)
	return nil
}

func (p *NetProber) queryUDP(ctx context.Context, x *exchange, query *dns.Msg) (response *dns.Msg, _ error) {
	conn, err := p.dial(ctx, x, "udp")
	if err != nil {
		return nil, err
	}
	wire, err := query.Pack()
	if err != nil {
		return nil, err
	}
	err = x.repeat(ctx, conn, wire, func(packet []byte) bool {
		response = new(dns.Msg)
		complete := response.Unpack(packet) == nil
		return (complete || response.Truncated) && respondsTo(response, query)
	})
	return response, err
}

func (p *NetProber) queryTCP(ctx context.Context, x *exchange, query *dns.Msg) (*dns.Msg, error) {
	conn, err := p.open(ctx, x)
	if err != nil {
		return nil, err
	}
	x.phase = phaseBody
	start, framed := time.Now(), &dns.Conn{Conn: conn}
	if err := framed.WriteMsg(query); err != nil {
		return nil, err
	}
	response, err := framed.ReadMsg()
	x.phases.FirstByte = time.Since(start)
	if err == nil && !respondsTo(response, query) {
		err = errors.New("the DNS response does not match the query")
	}
	return response, err
}

// respondsTo reports whether r belongs to query. Errors and truncated responses may omit the question.
func respondsTo(r, query *dns.Msg) bool {
	if !r.Response || r.Id != query.Id {
		return false
	}
	if len(r.Question) == 0 {
		return r.Rcode != dns.RcodeSuccess || r.Truncated
	}
	got, want := r.Question[0], query.Question[0]
	return got.Qtype == want.Qtype && strings.EqualFold(got.Name, want.Name)
}

func (q *DNSQuery) judge(rcode int, records []string) (Reason, string) {
	name := cmp.Or(dns.RcodeToString[rcode], strconv.Itoa(rcode))
	detail, byDefault := "rcode "+name, len(q.Rcodes) == 0
	expected := slices.Contains(q.Rcodes, name) || byDefault && rcode == dns.RcodeSuccess
	matches := func(record string) bool { return q.Expect.mismatch([]byte(record)) == "" }
	switch {
	case !expected:
		return ReasonStatus, detail
	case len(records) == 0 && (byDefault || q.Expect.isSet()):
		return ReasonBody, detail + ", but the answer is empty"
	case q.Expect.isSet() && !slices.ContainsFunc(records, matches):
		return ReasonBody, detail + ", but " + q.Expect.mismatchIn("the answer", []byte(records[0]))
	}
	return ReasonOK, detail
}
