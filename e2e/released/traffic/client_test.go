//go:build linux

package traffic

import (
	"bufio"
	"cmp"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"

	"meridian/internal/testing/dnstest"
)

const defaultHost = "contoso.gtm.example"

// replay sends the requests of the document in order.
func (s *site) replay(t *testing.T) results {
	out := results{}
	for _, r := range s.requests {
		if r.until != "" {
			s.await(t, r.name+" has "+r.until, func() (bool, string) {
				result := s.send(t, r)
				return strings.Contains(result, r.until), result
			})
		}
		distinct := map[string]bool{}
		for range r.repeat {
			distinct[s.send(t, r)] = true
		}
		out[r.name] = strings.Join(slices.Sorted(maps.Keys(distinct)), "or\n")
	}
	return out
}

func (s *site) send(t *testing.T, r request) string {
	query, ok := strings.CutPrefix(r.firstLine, "dns ")
	if !ok {
		return s.call(t, r)
	}
	answer := s.query(t, cmp.Or(r.address, dnsAddress), query)
	if r.anyScope {
		answer = subnetScope.ReplaceAllString(answer, "$1*")
	}
	return answer
}

func (s *site) query(t *testing.T, address, line string) string {
	line, tcp := strings.CutPrefix(line, "tcp ")
	query, err := dnstest.Query(line)
	must(t, err)
	network := "udp"
	if tcp {
		network, query = "tcp", dnstest.Framed(query)
	}
	conn, err := s.dial(t, network, address)
	must(t, err)
	defer conn.Close()
	_, err = conn.Write(query)
	must(t, err)
	reply := make([]byte, 4096)
	if tcp {
		reply, err = dnstest.ReadFramed(conn)
	} else {
		var n int
		n, err = conn.Read(reply)
		reply = reply[:n]
	}
	if err != nil {
		t.Fatalf("query %s: %v", line, err)
	}
	text, err := dnstest.Show(reply)
	must(t, err)
	return formatAnswer(text)
}

// call sends a request on a new connection, and returns what the backend and the client received.
func (s *site) call(t *testing.T, r request) string {
	variables := maps.Clone(s.variables)
	if r.claims != "" {
		variables["token"] = signToken(t, r.claims)
	}
	head, content := s.encode(t, r.message)
	for name, value := range variables {
		head = strings.ReplaceAll(head, "$"+name, value)
	}

	s.backend.expect(r)
	exchange := s.exchangeHTTP1
	if r.http2Client != "" {
		exchange = s.exchangeHTTP2
	}
	response := exchange(t, r, head+content)
	text := s.backend.expect(request{}) + response
	for name, value := range variables {
		text = strings.ReplaceAll(text, value, "$"+name)
	}
	return s.maskWording(mask(text))
}

// encode returns the bytes of a request. It does not use net/http, which would correct them.
func (s *site) encode(t *testing.T, m message) (head, content string) {
	b, err := s.bodies.parse(m.body)
	must(t, err)
	lines := append([]string{m.firstLine}, m.headers...)
	if !strings.Contains(m.firstLine, " HTTP/") {
		lines[0] += " HTTP/1.1"
	}
	if !slices.ContainsFunc(m.headers, func(h string) bool { return strings.HasPrefix(h, "Host:") }) {
		lines = append(lines, "Host: "+defaultHost)
	}
	if b.coding != "" {
		lines = append(lines, "Content-Encoding: "+b.coding)
	}
	switch {
	case m.chunked:
		lines = append(lines, "Transfer-Encoding: chunked")
		b.data = fmt.Sprintf("%x\r\n%s\r\n0\r\n\r\n", len(b.data), b.data)
	case m.body != "":
		lines = append(lines, fmt.Sprintf("Content-Length: %d", len(b.data)))
	}
	return strings.Join(lines, "\r\n") + "\r\n\r\n", b.data
}

// exchangeHTTP1 sends a message and returns the final response. After a WebSocket handshake, its
// body is the backend's frame.
func (s *site) exchangeHTTP1(t *testing.T, r request, message string) string {
	conn, err := s.dial(t, "tcp", cmp.Or(r.address, gatewayAddress))
	must(t, err)
	var sending sync.WaitGroup
	defer sending.Wait()
	defer conn.Close()
	sending.Go(func() { io.WriteString(conn, message) }) // the response can arrive before the body is sent

	reader := bufio.NewReader(conn)
	method, _, _ := strings.Cut(r.firstLine, " ")
	for {
		response, err := http.ReadResponse(reader, &http.Request{Method: method})
		if err != nil {
			t.Fatalf("%s: %v", r.name, err)
		}
		if response.StatusCode == http.StatusContinue {
			continue // whether it is sent depends on when the body arrives
		}
		var content io.Reader = response.Body
		if response.StatusCode == http.StatusSwitchingProtocols {
			io.WriteString(conn, clientFrame)
			content = io.LimitReader(reader, int64(len(backendFrame)))
		}
		return s.readBody(r, response, content)
	}
}

func (s *site) readBody(r request, response *http.Response, content io.Reader) string {
	data, err := io.ReadAll(content)
	return received{
		title: fmt.Sprint("client: ", response.StatusCode), header: response.Header, trailer: response.Trailer,
		transferEncoding: response.TransferEncoding, body: data, err: err,
	}.format(s.bodies, r.allHeaders)
}
