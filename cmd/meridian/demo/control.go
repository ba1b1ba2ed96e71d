package demo

import (
	"cmp"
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

// outcomeTrailer is the HTTP trailer that carries the error of a control request. It is
// empty on success.
const outcomeTrailer = "Meridian-Outcome"

// control is the server on the Unix socket through which "demo stop", "demo start" and
// "demo load" reach a running demo.
type control struct {
	path     string
	listener net.Listener
	web      *webServer
	act      func(ctx context.Context, action, location string, w io.Writer) error
}

// socketPath returns the control socket of the demo that uses the given DNS port.
func socketPath(dir string, dnsPort int) string {
	return filepath.Join(dir, fmt.Sprintf("%d.sock", dnsPort))
}

// newControl binds the control socket, in a directory that only this user can access.
func newControl(dir string, dnsPort int, act func(context.Context, string, string, io.Writer) error) (*control, error) {
	if err := makePrivateDir(dir); err != nil {
		return nil, err
	}
	c := &control{path: socketPath(dir, dnsPort), act: act}
	if err := checkNotRunning(dir, dnsPort); err != nil {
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

// checkNotRunning returns an error if a demo is already running on the given DNS port.
func checkNotRunning(dir string, dnsPort int) error {
	conn, err := net.DialTimeout("unix", socketPath(dir, dnsPort), time.Second)
	if running := err == nil; running {
		conn.Close()
		return fmt.Errorf("a demo is already running on DNS port %d; stop it, or choose other ports with --dns-port, --gateway-port and --admin-port", dnsPort)
	}
	return nil
}

// makePrivateDir creates a directory that only this user can access, or verifies an
// existing one.
func makePrivateDir(dir string) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return fmt.Errorf("creating the demo's socket directory: %w", err)
	}
	info, err := os.Lstat(dir)
	if err != nil {
		return fmt.Errorf("checking the demo's socket directory: %w", err)
	}
	owner, known := info.Sys().(*syscall.Stat_t)
	if !info.IsDir() || info.Mode().Perm() != 0o700 || !known || int(owner.Uid) != os.Getuid() {
		return fmt.Errorf("%s must be a directory that you own, with mode 0700; its mode is %s", dir, info.Mode())
	}
	return nil
}

// serve handles requests until shutdown. Stopping or starting a node runs to completion
// under ctx even if the caller disconnects, so that the next request finds a stable
// state.
func (c *control) serve(ctx context.Context) {
	mux := http.NewServeMux()
	mux.HandleFunc("POST /{action}", func(w http.ResponseWriter, r *http.Request) {
		c.handle(ctx, w, r)
	})
	c.web = serveWeb(c.listener, mux)
}

// handle executes a request and streams its progress.
func (c *control) handle(ctx context.Context, w http.ResponseWriter, r *http.Request) {
	action, location := r.PathValue("action"), r.URL.Query().Get("location")
	if action != "stop" && action != "start" && action != "load" {
		http.NotFound(w, r)
		return
	}
	if action == "load" { // safe to cancel when the caller disconnects
		bounded, cancel := context.WithCancel(ctx)
		defer cancel()
		defer context.AfterFunc(r.Context(), cancel)()
		ctx = bounded
	}
	w.Header().Set("Trailer", outcomeTrailer)
	w.WriteHeader(http.StatusOK)
	if err := c.act(ctx, action, location, flushWriter{w}); err != nil {
		w.Header().Set(outcomeTrailer, oneLine(err.Error()))
	}
}

// flushWriter flushes after every write.
type flushWriter struct{ http.ResponseWriter }

func (f flushWriter) Write(b []byte) (int, error) {
	n, err := f.ResponseWriter.Write(b)
	if err == nil {
		err = http.NewResponseController(f.ResponseWriter).Flush()
	}
	return n, err
}

// oneLine makes s a valid header value.
func oneLine(s string) string {
	out := []byte(s)
	for i, b := range out {
		if b < ' ' || b > '~' {
			out[i] = ' '
		}
	}
	return string(out)
}

// shutdown closes and removes the socket, and waits for in-flight requests. The context
// passed to serve must already be canceled.
func (c *control) shutdown(ctx context.Context) error {
	if c.web == nil {
		return c.listener.Close()
	}
	return c.web.shutdown(ctx)
}

// ErrNotRunning is returned if this user has no running demo.
var ErrNotRunning = errors.New("no demo is running; start one with \"meridian demo\"")

// Command sends an action ("stop", "start" or "load") for a location to the demo that
// is running on dnsPort, and copies its report to w. runtime is the directory of the
// control socket, and defaults to RuntimeDir(). Command also returns an error if the
// action ran but one of its checks failed.
func Command(ctx context.Context, runtime string, dnsPort int, action, location string, w io.Writer) error {
	if _, err := findPlace(location); err != nil {
		return err
	}
	runtime = cmp.Or(runtime, RuntimeDir())
	transport := &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return (&net.Dialer{Timeout: time.Second}).DialContext(ctx, "unix", socketPath(runtime, dnsPort))
	}}
	defer transport.CloseIdleConnections()
	target := "http://demo/" + action + "?" + url.Values{"location": {location}}.Encode()
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, target, http.NoBody)
	if err != nil {
		return err
	}
	resp, err := transport.RoundTrip(req)
	if err != nil {
		return connectError(err)
	}
	defer func() { _ = resp.Body.Close() }() // read only
	return copyReport(resp, w)
}

// connectError explains why a demo could not be reached.
func connectError(err error) error {
	if dial, ok := errors.AsType[*net.OpError](err); ok && dial.Op == "dial" {
		return fmt.Errorf("%w (%w)", ErrNotRunning, err)
	}
	return fmt.Errorf("calling the demo: %w", err)
}

// copyReport copies the demo's report to w, and returns the error in its trailer.
func copyReport(resp *http.Response, w io.Writer) error {
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("calling the demo: unexpected status %s", resp.Status)
	}
	if _, err := io.Copy(w, resp.Body); err != nil {
		return fmt.Errorf("the demo exited before its report was complete: %w", err)
	}
	if failure := resp.Trailer.Get(outcomeTrailer); failure != "" {
		return errors.New(failure)
	}
	return nil
}
