//go:build linux

package kubernetes

import (
	"context"
	"io"
	"net"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"time"
)

// shopEntrypoint is the path under which the test binary acts as the application in
// testdata/shop.yaml.
const shopEntrypoint = "/shop"

// serveShop echoes each request body after the delay in the query, and reports the request's
// route in headers. On SIGTERM it finishes the running requests.
func serveShop() error {
	terminated, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	server := &http.Server{Addr: ":8080", Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		delay, _ := time.ParseDuration(r.URL.Query().Get("delay"))
		select {
		case <-time.After(delay):
		case <-r.Context().Done():
		}
		gateway, _, _ := net.SplitHostPort(r.RemoteAddr)
		w.Header().Set("Shop-Region", os.Getenv("REGION"))
		w.Header().Set("Shop-Pod", os.Getenv("POD_IP"))
		w.Header().Set("Shop-Gateway", gateway)
		w.Write(body)
	})}
	failed := make(chan error, 1)
	go func() { failed <- server.ListenAndServe() }()
	select {
	case err := <-failed:
		return err
	case <-terminated.Done():
		return server.Shutdown(context.Background())
	}
}
