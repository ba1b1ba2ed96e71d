//go:build linux

package disaster

import (
	"fmt"
	"net"
	"net/http"
	"os"
	"testing"

	"golang.org/x/net/websocket"
	"google.golang.org/grpc"
	"google.golang.org/grpc/health"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"

	"meridian/internal/testing/hosttest"
)

// applicationEnv turns the test binary into the application of the region that it names.
const applicationEnv = "MERIDIAN_DISASTER_APPLICATION"

func (r *region) startApplication(t *testing.T) {
	r.application = hosttest.Start(t, []string{applicationEnv + "=" + r.name}, r.router.Command(os.Args[0], r.backend.String())...)
	r.application.Says(t, startTime, "listening")
}

// serveApplication responds to HTTP requests, gRPC calls and WebSocket messages with the
// name of its region.
func serveApplication(region, address string) error {
	calls := grpc.NewServer()
	healthpb.RegisterHealthServer(calls, health.NewServer())
	mux := http.NewServeMux()
	app := &application{region: region}
	mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Access-Control-Allow-Origin", "*") // the browsers' page is a local file
		app.serve(w, r)
	})
	mux.HandleFunc(writePath, serveWrite)
	mux.HandleFunc(insertPath, serveInsert)
	mux.HandleFunc(readablePath, serveQuery("SELECT 1"))
	mux.HandleFunc(writablePath, serveQuery("DELETE FROM orders WHERE false"))
	mux.Handle("/socket"+writePath, websocket.Handler(serveSocketWrites))
	mux.HandleFunc("PUT /behavior", app.configure)
	mux.HandleFunc("GET /received", app.listReceived)
	mux.HandleFunc(healthpb.Health_Check_FullMethodName, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Region", region)
		calls.ServeHTTP(w, r)
	})
	mux.Handle("/socket", websocket.Handler(func(conn *websocket.Conn) {
		for websocket.Message.Receive(conn, new(string)) == nil {
			websocket.Message.Send(conn, region)
		}
	}))
	server := &http.Server{Handler: mux, Protocols: new(http.Protocols)}
	server.Protocols.SetHTTP1(true)
	server.Protocols.SetUnencryptedHTTP2(true)
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return err
	}
	fmt.Println("listening")
	return server.Serve(listener)
}
