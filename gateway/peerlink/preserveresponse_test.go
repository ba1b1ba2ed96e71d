package peerlink

import (
	"bufio"
	"bytes"
	"net/http"
	"testing"
)

func TestLastResponseOfConnectionIsPreserved(t *testing.T) {
	h, wire := http.Header{"Pragma": {"no-cache"}}, bytes.NewBufferString("HTTP/1.1 204 No Content\r\n")
	PreserveResponse(h)
	h.Set("Connection", "close")
	_ = h.Write(wire)
	wire.WriteString("\r\n")
	res, err := http.ReadResponse(bufio.NewReader(wire), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	if RestoreResponse(res.Header); len(res.Header) != 1 {
		t.Errorf("got %v, want only Pragma", res.Header)
	}
}
