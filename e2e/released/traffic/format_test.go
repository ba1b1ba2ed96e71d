//go:build linux

package traffic

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// received is an HTTP message as it arrived at the backend or the client.
type received struct {
	title            string
	header, trailer  http.Header
	transferEncoding []string
	body             []byte
	err              error // from reading the body
}

// routineHeaders are on nearly every message, so only requests with all-headers record them.
var routineHeaders = []string{
	"Date", "Forwarded", "Host", "Traceparent", "Via",
	"X-Forwarded-For", "X-Forwarded-Host", "X-Forwarded-Proto", "X-Request-Id",
}

func (m received) format(known bodies, allHeaders bool) string {
	lines := []string{m.title}
	for _, name := range slices.Sorted(maps.Keys(m.header)) {
		if !allHeaders && slices.Contains(routineHeaders, name) {
			continue
		}
		for _, value := range m.header[name] {
			// A correct length says nothing that the body does not, and a wrong one fails the read.
			if name != "Content-Length" || value != strconv.Itoa(len(m.body)) || allHeaders {
				lines = append(lines, name+": "+value)
			}
		}
	}
	for _, coding := range m.transferEncoding {
		lines = append(lines, "Transfer-Encoding: "+coding)
	}
	if len(m.body) > 0 {
		lines = append(lines, "body "+known.format(string(m.body)))
	}
	for _, name := range slices.Sorted(maps.Keys(m.trailer)) {
		lines = append(lines, "trailer "+name+": "+m.trailer.Get(name))
	}
	if m.err != nil {
		lines = append(lines, "the body is incomplete")
	}
	return strings.Join(lines, "\n  ") + "\n"
}

func (known bodies) format(data string) string {
	for _, b := range known {
		if b.data == data {
			return "@" + b.name
		}
	}
	switch {
	case len(data) > 1000:
		return fmt.Sprintf("of %d bytes with SHA-256 %x", len(data), sha256.Sum256([]byte(data)))
	case strconv.CanBackquote(data) && data == strings.TrimSpace(data):
		return data
	}
	return strconv.QuoteToASCII(data)
}

// changingValues matches the text before a value that depends on time or chance, and that value.
var changingValues = regexp.MustCompile(`(?m)` + strings.Join([]string{
	`(  (?:Date|Age|Retry-After|Grpc-Message): ).*`,
	`(  Via: .* )meridian\S*`,
	`(  X-Request-Id: )[0-9a-f]{32}`,
	`(  Traceparent: 00-)[0-9a-f]{32}-[0-9a-f]{16}`,
	`(  Cache-Status: .*ttl=)-?\d+`,
	`("activityId": ?")[^"]*`,
	`( IN SOA \S+ \S+ )\d+`,                  // the serial
	`( IN RRSIG \S+ \d+ \d+ \d+ ).*`,         // the validity, the key and the signature
	`( IN C?DNSKEY \d+ \d+ \d+ | IN CDS ).*`, // the key
}, "|"))

func mask(text string) string {
	return changingValues.ReplaceAllStringFunc(text, func(match string) string {
		return strings.Join(changingValues.FindStringSubmatch(match)[1:], "") + "*"
	})
}

var errorMessage = regexp.MustCompile(`(\{"statusCode": ?\d+, ?"message": ?)("(?:[^"\\]|\\.)*")`)

// maskWording hides the messages of the gateway's own errors, whose wording may change. It keeps
// those that a file of the document sets.
func (d document) maskWording(text string) string {
	return errorMessage.ReplaceAllStringFunc(text, func(match string) string {
		parts := errorMessage.FindStringSubmatch(match)
		for _, file := range d.files {
			if strings.Contains(file, parts[2]) {
				return match
			}
		}
		return parts[1] + `"*"`
	})
}

var subnetScope = regexp.MustCompile(`( subnet=\S+/)\d+`)

// formatAnswer masks the output of dnstest.Show, and sorts each record set, whose order has no
// meaning (RFC 2181 §5).
func formatAnswer(text string) string {
	lines := slices.Collect(strings.Lines(mask(text)))
	setOf := func(line string) string {
		words := strings.Fields(line) // section, name, TTL, class and type
		return strings.Join(words[:min(5, len(words))], " ")
	}
	for start, end := 0, 0; start < len(lines); start = end {
		for end < len(lines) && setOf(lines[end]) == setOf(lines[start]) {
			end++
		}
		slices.Sort(lines[start:end])
	}
	return strings.Join(lines, "")
}
