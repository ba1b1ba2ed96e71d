//go:build linux

package main

import (
	"bytes"
	"fmt"
	"strconv"

	"meridian/e2e/bench/rig"
)

func (o *options) trials() []rig.Trial {
	t := rig.Trial{Name: "saturated", Title: "as fast as it goes", Unit: "request", Connections: o.connections, Exchange: exchange()}
	paced := t
	paced.Name, paced.Title, paced.Rate = "paced", fmt.Sprintf("%d requests/s, each at its own moment", o.Rate), o.Rate
	return []rig.Trial{t, paced}
}

// space is more than a response takes.
const space = 8 << 10

func exchange() rig.Exchange {
	want := answerBody()
	return rig.Exchange{
		Request: []byte("GET /orders/7?view=short HTTP/1.1\r\nHost: api.bench.test\r\nUser-Agent: bench/1\r\nAccept: application/json\r\n" +
			"Accept-Language: en\r\nCookie: session=0123456789abcdef\r\nX-Client: load\r\n\r\n"),
		Space: space,
		Judge: func(received []byte) (complete, right bool) { return judge(received, want) },
	}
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
	if len(body) < length && len(b) < space {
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
