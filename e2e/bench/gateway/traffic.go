//go:build linux

package main

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http/httputil"
	"slices"
	"strings"

	"meridian/e2e/bench/rig"
)

const (
	// slowRequests is the number of concurrent requests to a slow backend, for up to 4,000 a second.
	slowRequests = 200
	downloads    = 4 // concurrent
)

// trafficTrials returns the workloads that differ from http in the ways that real traffic does.
func (o *options) trafficTrials(c *certificate) []rig.Trial {
	slow := func(name, title string, x rig.Exchange) rig.Trial {
		return rig.Trial{
			Name: name, Title: fmt.Sprintf("%s, backend takes %v", title, backendDelay), Unit: "request",
			Connections: slowRequests / max(1, x.Streams), MinDuration: 6 * backendDelay, Exchange: x,
		}
	}
	saturated := func(name, title, servers string, x rig.Exchange) rig.Trial {
		return rig.Trial{
			Name: name, Title: "HTTP/1.1, " + title + ", saturated", Unit: "request",
			Connections: o.connections, Servers: servers, Exchange: x,
		}
	}
	return []rig.Trial{
		slow("slow", "HTTP/1.1", exchangeWith("/slow", "")),
		slow("browser", "HTTP/1.1 over TLS, a browser's headers", c.overTLS(browserExchange("/slow"))),
		slow("browser-h2", "HTTP/2 over TLS, a browser's headers", c.overHTTP2(browserExchange("/slow"), o.streams)),
		saturated("chunked", "chunked response", "", chunkedExchange()),
		saturated("post", "POST of 1 KiB", "", postExchange()),
		saturated("backend-h2", "to HTTPS backends that offer HTTP/2", "meridian,before,nginx,haproxy,caddy",
			exchangeWith("/tlsh2", "")),
		saturated("cache", "cache hit with a browser's headers", "meridian,before,nginx,haproxy", cacheExchange()),
		{
			Name: "download", Title: "HTTP/1.1 over TLS, download of 10 MB", Unit: "request",
			Connections: downloads, Exchange: c.overTLS(downloadExchange()),
		},
		saturated("relay", "relayed by a disabled location, both nodes together", "meridian,before", relayedExchange()),
	}
}

// browserHeaders are those of a script's request in Chrome, apart from Host and Cookie.
const browserHeaders = `Sec-Ch-Ua: "Chromium";v="140", "Not=A?Brand";v="24", "Google Chrome";v="140"
Sec-Ch-Ua-Mobile: ?0
Sec-Ch-Ua-Platform: "Windows"
Sec-Ch-Ua-Platform-Version: "19.0.0"
User-Agent: Mozilla/5.0 (Windows NT 10.0; Win64; x64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/140.0.0.0 Safari/537.36
Accept: application/json, text/plain, */*
Accept-Encoding: gzip, deflate, br, zstd
Accept-Language: en-US,en;q=0.9,de;q=0.8
Origin: https://www.bench.test
Referer: https://www.bench.test/account/orders?page=2
Sec-Fetch-Site: same-site
Sec-Fetch-Mode: cors
Sec-Fetch-Dest: empty
Sec-Gpc: 1
Dnt: 1
Priority: u=1, i
X-Requested-With: XMLHttpRequest
Traceparent: 00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-00
`

// browserExchange is the plain exchange with another base path and 20 headers, including 2 kB of cookies.
func browserExchange(api string) rig.Exchange {
	random, value := rand.NewChaCha8([32]byte{}), make([]byte, 180)
	var cookies []string
	for i := range 8 {
		_, _ = random.Read(value) // it cannot fail
		cookies = append(cookies, fmt.Sprintf("cookie%d=%s", i, base64.RawURLEncoding.EncodeToString(value)))
	}
	x := exchange()
	x.Request = fmt.Appendf(nil, "GET %s HTTP/1.1\r\nHost: %s\r\n%sCookie: %s\r\n\r\n", strings.Replace(target, "/orders", api, 1),
		host, strings.ReplaceAll(browserHeaders, "\n", "\r\n"), strings.Join(cookies, "; "))
	return x
}

func chunkedExchange() rig.Exchange {
	x, want := exchangeWith("/chunked", ""), answerBody()
	x.Judge = func(received []byte) (complete, right bool) { return judgeChunked(received, want) }
	return x
}

// judgeChunked is like judge, but also accepts a chunked response.
func judgeChunked(received, want []byte) (complete, right bool) {
	head, chunks, found := bytes.Cut(received, []byte("\r\n\r\n"))
	if !found || !bytes.Contains(head, []byte(": chunked")) {
		return judge(received, want)
	}
	if !bytes.HasSuffix(chunks, []byte("0\r\n\r\n")) {
		return len(received) == space, false
	}
	body, err := io.ReadAll(httputil.NewChunkedReader(bytes.NewReader(chunks)))
	return true, err == nil && bytes.HasPrefix(head, []byte("HTTP/1.1 200 ")) && bytes.Equal(body, want)
}

// postExchange sends its body together with its headers. The backend checks the body.
func postExchange() rig.Exchange {
	x := exchangeWith("/orders", fmt.Sprintf("Content-Type: application/json\r\nContent-Length: %d\r\n", answerSize))
	x.Request = slices.Concat([]byte("POST"), bytes.TrimPrefix(x.Request, []byte("GET")), answerBody())
	return x
}

// cacheExchange counts a response as wrong unless its Cache-Status header reports a hit.
func cacheExchange() rig.Exchange {
	x, want := browserExchange("/cache/cacheable"), answerBody()
	x.Judge = func(received []byte) (complete, right bool) {
		complete, right = judge(received, want)
		return complete, right && (bytes.Contains(received, []byte("; hit")) || bytes.Contains(received, []byte("; HIT")))
	}
	return x
}

func downloadExchange() rig.Exchange {
	x, want := exchangeWith("/download", ""), downloadBody()
	x.Space += len(want)
	x.Judge = func(received []byte) (complete, right bool) { return judge(received, want) }
	return x
}

func relayedExchange() rig.Exchange {
	x := exchange()
	x.Relayed = true
	return x
}

// printRelayCost compares a relayed request with a local one, if both workloads have run.
func printRelayCost(w io.Writer, r *rig.Report) {
	for _, s := range r.Stage.Servers {
		relayed, local := r.Samples(rig.Trial{Name: "relay"}, s), r.Samples(rig.Trial{Name: "http"}, s)
		if relayed != nil && local != nil {
			fmt.Fprintf(w, "\n%s, relay ÷ http: %s\n", s.Name, rig.PairedRatio(relayed, local))
		}
	}
}
