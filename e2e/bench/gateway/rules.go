//go:build linux

package main

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"

	"meridian/e2e/bench/rig"
)

// ruleTrials returns the workloads that use a rule of an API.
func (o *options) ruleTrials() []rig.Trial {
	compressed, want := exchangeWith("/compress/page", "Accept-Encoding: gzip\r\n"), pageBody()
	compressed.Judge = func(received []byte) (complete, right bool) { return judgeCompressed(received, want) }
	trial := func(name, title string, x rig.Exchange) rig.Trial {
		return rig.Trial{
			Name: name, Title: "HTTP/1.1, " + title + ", saturated", Unit: "request",
			Connections: o.connections, Servers: "meridian,before,nginx,caddy", Exchange: x,
		}
	}
	return []rig.Trial{
		trial("compress", "gzip of 16 KiB of JSON", compressed),
		trial("forward-auth", "with forward authentication", exchangeWith("/auth/private", "")),
	}
}

// pageBody returns 16 KiB of JSON that compresses to about a fifth.
func pageBody() (body []byte) {
	random := rand.New(rand.NewPCG(1, 2))
	states := []string{"open", "paid", "shipped", "returned"}
	for len(body) < 16<<10 {
		body = fmt.Appendf(body, `{"order":%d,"customer":"%08x","state":%q,"total":%.2f,"currency":"EUR"}`+"\n",
			random.IntN(1e6), random.Uint32(), states[random.IntN(len(states))], 500*random.Float64())
	}
	return body[:16<<10]
}

// judgeCompressed is like judge for a response that must be compressed, and may be chunked.
func judgeCompressed(received, want []byte) (complete, right bool) {
	if !bytes.Contains(received, []byte("\r\n\r\n")) {
		return len(received) == space, false
	}
	res, err := http.ReadResponse(bufio.NewReader(bytes.NewReader(received)), nil)
	if err != nil {
		return true, false
	}
	defer res.Body.Close()
	packed, err := io.ReadAll(res.Body)
	if err != nil {
		return len(received) == space, false
	}
	unpacker, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		return true, false
	}
	body, err := io.ReadAll(unpacker)
	return true, errors.Join(err, unpacker.Close()) == nil && res.StatusCode == http.StatusOK && bytes.Equal(body, want)
}
