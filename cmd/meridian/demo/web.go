package demo

import (
	"context"
	"encoding/json"
	"log/slog"
	"net"
	"net/http"
	"net/http/httputil"
	"os"
	"time"

	"meridian/internal/panics"
)

// Limits of the HTTP servers.
const (
	headerTime = 5 * time.Second
	maxHeader  = 16 << 10 // bytes
)

// webServer is an HTTP server whose shutdown waits for its goroutine.
type webServer struct {
	server *http.Server
	addr   string
	done   chan struct{}
}

// serveWeb serves HTTP on l in the background.
func serveWeb(l net.Listener, h http.Handler) *webServer {
	w := &webServer{
		server: &http.Server{
			Handler: h, ReadHeaderTimeout: headerTime, MaxHeaderBytes: maxHeader,
			ErrorLog: panics.ServerLog(slog.New(slog.NewTextHandler(os.Stderr, nil))),
		},
		addr: l.Addr().String(), done: make(chan struct{}),
	}
	go func() {
		defer close(w.done)
		_ = w.server.Serve(l) // returns ErrServerClosed after shutdown
	}()
	return w
}

// shutdown waits for in-flight requests, and aborts them if ctx is canceled.
func (w *webServer) shutdown(ctx context.Context) error {
	err := w.server.Shutdown(ctx)
	if err != nil {
		_ = w.server.Close() // abort the requests that did not finish in time
	}
	<-w.done
	return err
}

// sampleResponse is the response body of the sample backend.
type sampleResponse struct {
	Location string `json:"location"`
	Path     string `json:"path"`
	Client   string `json:"client"`
}

// newBackend starts the sample backend of a location on a free port.
func newBackend(p place) (*webServer, error) {
	l, err := net.Listen("tcp", hostPort(p.Addr, 0))
	if err != nil {
		return nil, err
	}
	return serveWeb(l, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(sampleResponse{p.Display, r.URL.Path, r.Header.Get("X-Forwarded-For")}) // fails only if the client has disconnected
	})), nil
}

// newAdminAlias serves the admin API at a node's own address too, because other dashboards link to that. It
// redirects browsers, and forwards the calls of commands, which follow no redirects.
func newAdminAlias(address, admin string) (*webServer, error) {
	l, err := net.Listen("tcp", address)
	if err != nil {
		return nil, err
	}
	mux := http.NewServeMux()
	mux.Handle("GET /{$}", http.RedirectHandler("http://"+admin+"/", http.StatusFound))
	mux.Handle("/", &httputil.ReverseProxy{
		Rewrite:      func(r *httputil.ProxyRequest) { r.Out.URL.Scheme, r.Out.URL.Host = "http", admin },
		Transport:    &http.Transport{DisableKeepAlives: true},
		ErrorHandler: func(http.ResponseWriter, *http.Request, error) { panic(http.ErrAbortHandler) }, // as if it were down
	})
	return serveWeb(l, mux), nil
}
