//go:build linux

package rig

import (
	"bytes"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
)

// TestAllocationsAreExact uses a server that reports 7 allocations of 10 bytes for a request,
// and many more for a scrape and for one piece of background work.
func TestAllocationsAreExact(t *testing.T) {
	var total, requests atomic.Int64
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/metrics" {
			fmt.Fprintf(w, "go_memstats_mallocs_total %d\ngo_memstats_alloc_bytes_total %[1]d0\n", total.Add(5000))
		} else if total.Add(7); requests.Add(1) == 1 {
			total.Add(9000)
		}
	}))
	defer server.Close()
	at := server.Listener.Addr().(*net.TCPAddr).AddrPort()
	load, err := NewLoad(at, 2, Exchange{
		Request: []byte("GET / HTTP/1.1\r\nHost: x\r\n\r\n"), Space: 1000,
		Judge: func(b []byte) (complete, right bool) { return bytes.HasSuffix(b, []byte("\r\n\r\n")), true },
	})
	if err != nil {
		t.Fatal(err)
	}
	defer load.Close()
	got, err := (&Server{MetricsAddr: at}).allocationsPerResponse(t.Context(), load, 100)
	if want := (Counts{Allocations: 7, Bytes: 70}); err != nil || got != want {
		t.Errorf("got %+v, error %v, want %+v", got, err, want)
	}
}
