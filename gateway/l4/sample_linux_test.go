package l4_test

import (
	"io"
	"net/netip"
	"testing"
	"time"

	"meridian/gateway/l4"
	"meridian/gateway/sampling"
)

// sampleLog is a sampling.Sink that passes on the addresses of the samples, and the
// reasons of those that were skipped.
type sampleLog chan string

func (s sampleLog) Enabled() bool                             { return true }
func (s sampleLog) Record(client netip.Addr, _ time.Duration) { s <- client.String() }
func (s sampleLog) Skip(r sampling.Reason)                    { s <- r.String() }

func TestSampling(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, header, data        string
		trusted, staysOpen, reset bool
		want                      string
	}{
		{name: "short connection", data: "hello", want: "127.0.0.1"},
		{name: "reset by the client", data: "hello", reset: true, want: "127.0.0.1"},
		{name: "open connection", data: "hello", staysOpen: true, want: "127.0.0.1"},
		{name: "probe"},
		{name: "trusted proxy", data: "hello", trusted: true, want: "proxy"},
		{name: "PROXY protocol", header: "PROXY TCP4 192.0.2.7 192.0.2.1 4711 443\r\n", data: "hello", trusted: true, want: "proxy"},
	} {
		t.Run(c.name, func(t *testing.T) {
			log := make(sampleLog, 10)
			w := start(t, map[string]string{"echo": echo(t)}, func(o *l4.Options) {
				o.Samples = log
				if !c.staysOpen {
					o.Limits.Sweep = time.Hour
				}
				if c.trusted {
					o.Trusted = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}
				}
			}, l4.Listener{Name: "l", Target: "echo", AcceptProxy: c.header != ""})
			connect := func() (got string) {
				client := w.connect("l")
				io.WriteString(client, c.header+c.data)
				io.ReadFull(client, make([]byte, len(c.data)))
				if c.staysOpen {
					select {
					case got = <-log:
					case <-time.After(soon):
						t.Fatal("got no sample of the open connection")
					}
				}
				if c.reset {
					client.SetLinger(0)
				}
				client.Close()
				w.last()
				for len(log) > 0 {
					got += <-log
				}
				return got
			}
			got := connect()
			if got == "unmeasured" { // by chance, the handshake took a whole number of milliseconds
				got = connect()
			}
			if got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}
