package demo

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"syscall"
	"time"
)

// outcome is the HTTP trailer with the error of a request; empty: it succeeded.
const outcome = "Meridian-Outcome"

// control is the server on the unix socket that controls a running demo.
type control struct {
	path     string
	listener net.Listener
	web      *web
	act      func(ctx context.Context, verb, location string, w io.Writer) error
}

// socketPath is the socket of the demo with a DNS port.
func socketPath(dir string, dnsPort int) string {
	return filepath.Join(dir, fmt.Sprintf("%d.sock", dnsPort))
}

// newControl binds the socket in a folder that only this user can access.
func newControl(dir string, dnsPort int, act func(context.Context, string, string, io.Writer) error) (*control, error) {
	if err := ownFolder(dir); err != nil {
		return nil, err
	}
	c := &control{path: socketPath(dir, dnsPort), act: act}
	if err := alone(dir, dnsPort); err != nil {
		return nil, err
	}
	if err := os.Remove(c.path); err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, fmt.Errorf("removing the socket of an earlier demo: %w", err)
	}
	var err error
	if c.listener, err = net.Listen("unix", c.path); err != nil {
		return nil, fmt.Errorf("binding the demo's socket: %w", err)
	}
	return c, nil
}

// alone returns an error if a demo with a DNS port is running already.
func alone(dir string, dnsPort int) error {
	conn, err := net.DialTimeout("unix", socketPath(dir, dnsPort), time.Second)
	if running := err == nil; running {
		conn.Close()
		return fmt.Errorf("a demo with dns port %d runs already: end it, or choose other ports with --dns-port, --gateway-port and --admin-port", dnsPort)
	}
	return nil
}

// ownFolder makes a folder that only this user can enter.
func ownFolder(dir string) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return fmt.Errorf("making the demo's socket folder: %w", err)
	}
	info, err := os.Lstat(dir)
	if err != nil {
		return fmt.Errorf("looking at the demo's socket folder: %w", err)
	}
	if !info.IsDir() || info.Mode().Perm() != 0o700 || !ours(info) {
		return fmt.Errorf("socket folder %s: want a folder of your own with mode 0700, got %s", dir, info.Mode())
	}
	return nil
}

// ours reports whether a file belongs to this user.
func ours(info os.FileInfo) bool {
	owner, ok := info.Sys().(*syscall.Stat_t)
	return ok && int(owner.Uid) == os.Getuid()
}

// serve answers until shutdown. Nodes are stopped and started under ctx, to the
// end even if the caller has disconnected: the next one finds a settled state.
func (c *control) serve(ctx context.Context) {
	mux := http.NewServeMux()
	mux.HandleFunc("POST /{verb}", func(w http.ResponseWriter, r *http.Request) {
		c.handle(ctx, w, r)
	})
	c.web = serveWeb(c.listener, mux)
}

// handle carries out a request and writes each step as it happens.
func (c *control) handle(ctx context.Context, w http.ResponseWriter, r *http.Request) {
	verb, location := r.PathValue("verb"), r.URL.Query().Get("location")
	if verb != "stop" && verb != "start" && verb != "load" {
		http.NotFound(w, r)
		return
	}
	if verb == "load" { // it changes nothing that must be settled
		bounded, cancel := context.WithCancel(ctx)
		defer cancel()
		defer context.AfterFunc(r.Context(), cancel)()
		ctx = bounded
	}
	w.Header().Set("Trailer", outcome)
	w.WriteHeader(http.StatusOK)
	if err := c.act(ctx, verb, location, flushing{w}); err != nil {
		w.Header().Set(outcome, oneLine(err.Error()))
	}
}

// flushing sends every line at once.
type flushing struct{ http.ResponseWriter }

func (f flushing) Write(b []byte) (int, error) {
	n, err := f.ResponseWriter.Write(b)
	if err == nil {
		err = http.NewResponseController(f.ResponseWriter).Flush()
	}
	return n, err
}

// oneLine makes a text valid for a header field.
func oneLine(s string) string {
	out := []byte(s)
	for i, b := range out {
		if b < ' ' || b > '~' {
			out[i] = ' '
		}
	}
	return string(out)
}

// shutdown closes and removes the socket and waits for requests in progress;
// the context of serve has ended.
func (c *control) shutdown(ctx context.Context) error {
	if c.web == nil {
		return c.listener.Close()
	}
	return c.web.shutdown(ctx)
}

// ErrNotRunning is returned if this user has no running demo.
var ErrNotRunning = errors.New("no demo runs; start one with: meridian demo")

// Command has the running demo whose name servers have dnsPort stop or start
// (verb) the gateway of a location, and copies its report to w. The folder of
// its socket is runtime, or RuntimeDir() if that is empty. An error says what
// failed, or which promise was not kept.
func Command(ctx context.Context, runtime string, dnsPort int, verb, location string, w io.Writer) error {
	if _, err := findPlace(location); err != nil {
		return err
	}
	if runtime == "" {
		runtime = RuntimeDir()
	}
	transport := socketTransport(socketPath(runtime, dnsPort))
	defer transport.CloseIdleConnections()
	target := "http://demo/" + verb + "?" + url.Values{"location": {location}}.Encode()
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, target, http.NoBody)
	if err != nil {
		return err
	}
	resp, err := transport.RoundTrip(req)
	if err != nil {
		return unreached(err)
	}
	defer func() { _ = resp.Body.Close() }() // read only
	return pass(resp, w)
}

// socketTransport sends HTTP over a unix socket.
func socketTransport(path string) *http.Transport {
	return &http.Transport{
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			d := net.Dialer{Timeout: time.Second}
			return d.DialContext(ctx, "unix", path)
		},
	}
}

// unreached explains why a demo could not be reached.
func unreached(err error) error {
	if dial, ok := errors.AsType[*net.OpError](err); ok && dial.Op == "dial" {
		return fmt.Errorf("%w (%w)", ErrNotRunning, err)
	}
	return fmt.Errorf("calling the demo: %w", err)
}

// pass copies the demo's report, and returns its error.
func pass(resp *http.Response, w io.Writer) error {
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("calling the demo: it answered %s", resp.Status)
	}
	if _, err := io.Copy(w, resp.Body); err != nil {
		return fmt.Errorf("the demo ended before its answer was complete: %w", err)
	}
	if failure := resp.Trailer.Get(outcome); failure != "" {
		return errors.New(failure)
	}
	return nil
}
