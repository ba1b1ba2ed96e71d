//go:build linux

package main

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"

	"meridian/e2e/bench/rig"
)

// workloads lists the names that the flag -workloads accepts.
const workloads = "http,https,h2,http-paced,https-paced,h2-paced,backend-tls12,backend-tls13,compress,forward-auth," +
	"slow,browser,browser-h2,chunked,post,backend-h2,cache,download,relay"

// trials returns the chosen workloads.
func (o *options) trials(c *certificate) []rig.Trial {
	streams := min(o.streams, o.connections)
	var out []rig.Trial
	for _, t := range []rig.Trial{
		{Name: "http", Title: "HTTP/1.1", Connections: o.connections, Exchange: exchange()},
		{Name: "https", Title: "HTTP/1.1 over TLS", Connections: o.connections, Exchange: c.overTLS(exchange())},
		{Name: "h2", Title: fmt.Sprintf("HTTP/2 over TLS, %d streams per connection", streams), Connections: o.connections / streams, Exchange: c.overHTTP2(exchange(), streams)},
	} {
		t.Unit = "request"
		paced := t
		t.Title += ", saturated"
		paced.Name, paced.Title, paced.Rate = t.Name+"-paced", fmt.Sprintf("%s, %d requests/s", paced.Title, o.Rate), o.Rate
		out = append(out, t, paced)
	}
	for _, minor := range []string{"2", "3"} {
		out = append(out, rig.Trial{
			Name: "backend-tls1" + minor, Title: "HTTP/1.1, with TLS 1." + minor + " to the backends, saturated",
			Unit: "request", Connections: o.connections, Servers: "meridian,before,nginx",
			Exchange: exchangeWith("/tls1"+minor, ""),
		})
	}
	out = slices.Concat(out, o.ruleTrials(), o.trafficTrials(c))
	return slices.DeleteFunc(out, func(t rig.Trial) bool { return !rig.Chosen(o.workloads, t.Name) })
}

const target = "/orders/7?view=short"

// space is more than a response takes.
const space = 8 << 10

func exchange() rig.Exchange {
	want := answerBody()
	return rig.Exchange{
		Request: []byte("GET " + target + " HTTP/1.1\r\nHost: " + host + "\r\nUser-Agent: bench/1\r\nAccept: application/json\r\n" +
			"Accept-Language: en\r\nCookie: session=0123456789abcdef\r\nX-Client: load\r\n\r\n"),
		Space: space, IsLast: closesConnection,
		Judge: func(received []byte) (complete, right bool) { return judge(received, want) },
	}
}

// closesConnection reports whether a response is the last on its connection. Meridian closes
// connections for a while after DNS answers have changed, which they do when a cluster starts.
func closesConnection(response []byte) bool {
	head, _, _ := bytes.Cut(response, []byte("\r\n\r\n"))
	return bytes.Contains(head, []byte("\r\nConnection: close"))
}

// judge reports whether a response is complete, and whether it is the right
// one.
func judge(b, want []byte) (complete, right bool) {
	end := bytes.Index(b, []byte("\r\n\r\n"))
	if end < 0 {
		return len(b) == space, false
	}
	length, ok := lengthOf(b[:end+2])
	if !ok {
		return true, false
	}
	body := b[end+4:]
	if len(body) < length && length <= len(want) {
		return false, false
	}
	return true, bytes.HasPrefix(b, []byte("HTTP/1.1 200 ")) && bytes.Equal(body, want)
}

// lengthOf returns the Content-Length in a head.
func lengthOf(head []byte) (int, bool) {
	const name = "content-length:"
	for len(head) > 0 {
		line, rest, _ := bytes.Cut(head, []byte("\r\n"))
		head = rest
		if len(line) > len(name) && bytes.EqualFold(line[:len(name)], []byte(name)) {
			n, err := strconv.Atoi(string(bytes.TrimSpace(line[len(name):])))
			return n, err == nil && n >= 0
		}
	}
	return 0, false
}
