package healthprobe

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"meridian/internal/redact"
)

// Description is the detailed report of an on-demand probe, with the request and
// response for every address.
type Description struct {
	Target  TargetID
	Host    string
	At      time.Time
	Reason  Reason // the outcome, as Probe would have it
	Detail  string
	Resolve time.Duration
	Tries   []Try // one per address and check
}

// Try is the exchange with one address.
type Try struct {
	Addr       netip.AddrPort
	Check      string // the summary of an additional check; empty for the main one
	Reason     Reason
	Detail     string
	Phases     Phases
	Request    []string             // request line and headers as sent
	TLS        *tls.ConnectionState // nil if there was no handshake
	StatusLine string
	Headers    []string // response headers and then trailers, each sorted by name
	Body       string   // its first 512 bytes
}

// Limits of a Description.
const (
	maxChainShown = 10
	maxNamesShown = 20
)

// Describe implements Describer. It completes the probe of every address of t.
func (p *NetProber) Describe(ctx context.Context, t Target) Description {
	d := Description{Target: t.ID, Host: t.Host, At: time.Now()}
	tries, res := p.look(ctx, t, true)
	d.Resolve, d.Reason, d.Detail = res.Phases.Resolve, res.Reason, res.Detail
	if len(tries) > 0 {
		best := mostRelevant(tries)
		d.Reason, d.Detail = best.Reason, best.Detail
	}
	for _, x := range tries {
		d.Tries = append(d.Tries, x.describe())
		for _, other := range x.additional {
			try := other.describe()
			try.Check = other.target.Check.Summary()
			d.Tries = append(d.Tries, try)
		}
	}
	return d.withoutCredentials()
}

// withoutCredentials masks the values of headers such as Authorization and Set-Cookie, also where
// the response repeats them.
func (d Description) withoutCredentials() Description {
	var credentials redact.Set
	for _, try := range d.Tries {
		for _, lines := range [][]string{try.Request, try.Headers} {
			for i, line := range lines {
				if name, value, ok := strings.Cut(line, ": "); ok && redact.IsCredential(name) {
					credentials.AddWithParts(value)
					credentials.AddWithParts(value[strings.LastIndexByte(value, ' ')+1:]) // without a scheme
					lines[i] = name + ": " + redact.Mask
				}
			}
		}
	}
	d.Detail = credentials.Replace(d.Detail)
	for i := range d.Tries {
		try := &d.Tries[i]
		for _, text := range []*string{&try.Detail, &try.StatusLine, &try.Body} {
			*text = credentials.Replace(*text)
		}
		for k, line := range try.Headers {
			try.Headers[k] = credentials.Replace(line)
		}
	}
	return d
}

func (x *exchange) describe() Try {
	body := x.mask(string(x.body))
	try := Try{
		Addr:   netip.AddrPortFrom(x.addr, x.target.Check.Port),
		Reason: x.reason, Detail: x.detail, Phases: x.phases, TLS: x.tls,
		Body: strings.ToValidUTF8(body[:min(len(body), maxBodyShown)], "\ufffd"),
	}
	if len(x.request) > 0 {
		try.Request = strings.Split(strings.TrimRight(x.mask(string(x.request)), "\r\n"), "\r\n")
	}
	if x.response != nil {
		try.StatusLine = x.mask(x.response.Proto + " " + x.response.Status)
		try.Headers = append(headerLines(x.response.Header), headerLines(x.response.Trailer)...)
		for i, line := range try.Headers {
			try.Headers[i] = x.mask(line)
		}
	}
	return try
}

func headerLines(h http.Header) []string {
	var out []string
	for name, values := range h {
		for _, v := range values {
			out = append(out, name+": "+v)
		}
	}
	slices.Sort(out)
	return out
}

// NamesOf returns the names and addresses that a certificate is for, 20 at most.
func NamesOf(c *x509.Certificate) []string {
	names := slices.Clone(c.DNSNames)
	for _, ip := range c.IPAddresses {
		names = append(names, ip.String())
	}
	return names[:min(len(names), maxNamesShown)]
}

// String returns d for people: "> " before sent lines, "< " before received
// ones. Received bytes are quoted if they are not plain text.
func (d Description) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s: %s", d.Target, d.Reason)
	if d.Detail != "" && d.Detail != string(d.Reason) {
		fmt.Fprintf(&b, " (%s)", plain(d.Detail))
	}
	b.WriteByte('\n')
	if d.Host != "" {
		addresses := "addresses"
		n := len(slices.DeleteFunc(slices.Clone(d.Tries), func(t Try) bool { return t.Check != "" }))
		if n == 1 {
			addresses = "address"
		}
		fmt.Fprintf(&b, "  looked up %s: %d %s in %s\n", plain(d.Host), n, addresses, ms(d.Resolve))
	}
	for _, try := range d.Tries {
		try.writeText(&b)
	}
	return b.String()
}

func (t Try) writeText(b *strings.Builder) {
	where := strings.TrimSuffix(t.Addr.String(), ":0") // ICMP has no port
	if t.Check != "" {
		where = t.Addr.Addr().String() + ", " + plain(t.Check)
	}
	fmt.Fprintf(b, "  %s: %s", where, t.Reason)
	if t.Detail != "" {
		fmt.Fprintf(b, " (%s)", plain(t.Detail))
	}
	fmt.Fprintf(b, "\n    connect %s, tls %s, first byte %s, total %s\n",
		ms(t.Phases.Connect), ms(t.Phases.TLS), ms(t.Phases.FirstByte), ms(t.Phases.Total))
	if t.TLS != nil {
		writeTLS(b, t.TLS)
	}
	writeLines(b, "    > ", t.Request)
	if t.StatusLine != "" {
		writeLines(b, "    < ", append([]string{t.StatusLine}, t.Headers...))
	}
	if t.Body != "" {
		fmt.Fprintf(b, "    < body: %s\n", strconv.Quote(t.Body))
	}
}

func writeTLS(b *strings.Builder, s *tls.ConnectionState) {
	fmt.Fprintf(b, "    %s, %s, server name %s\n", tls.VersionName(s.Version), tls.CipherSuiteName(s.CipherSuite), plain(s.ServerName))
	for i, c := range s.PeerCertificates[:min(len(s.PeerCertificates), maxChainShown)] {
		fmt.Fprintf(b, "    certificate %d: %s\n      issued by %s\n      valid %s to %s", i, plain(c.Subject.String()), plain(c.Issuer.String()),
			c.NotBefore.UTC().Format(time.RFC3339), c.NotAfter.UTC().Format(time.RFC3339))
		if names := NamesOf(c); len(names) > 0 {
			fmt.Fprintf(b, "\n      names %s", plain(strings.Join(names, " ")))
		}
		b.WriteByte('\n')
	}
}

func writeLines(b *strings.Builder, prefix string, lines []string) {
	for _, line := range lines {
		b.WriteString(prefix + plain(line) + "\n")
	}
}

// plain quotes s if it holds anything a terminal would act on.
func plain(s string) string {
	if strings.ContainsFunc(s, func(r rune) bool { return !strconv.IsPrint(r) }) {
		return strconv.Quote(s)
	}
	return s
}

// ms is a duration in milliseconds, a dash for a step not reached.
func ms(d time.Duration) string {
	if d == 0 {
		return "-"
	}
	return fmt.Sprintf("%.1f ms", float64(d)/float64(time.Millisecond))
}
