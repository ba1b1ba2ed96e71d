//go:build linux

package gateway

import (
	"context"
	"errors"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
)

// TestPoolOutliers checks, with the files that init writes, that one bad member is handled in
// its pool, and that a location is avoided if all its members are bad. It runs alone, because
// other tests can pause this process, and with it all members, for long enough to cause second attempts.
func TestPoolOutliers(t *testing.T) {
	hosttest.NeedRoot(t)
	hosttest.Need(t, "ip", "mount")
	for _, tt := range []struct {
		name         string
		members, bad int
		hang         bool
	}{
		{"one of two fails", 2, 1, false},
		{"one of three hangs", 3, 1, true},
		{"all fail", 2, 2, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			harness.Parallel(t)
			s := startPoolSites(t, tt.members, tt.bad, tt.hang)
			working := func() (bool, string) { return s.load(t, 0, 1) <= 2, "more than 2 of 50 requests fail" }
			hosttest.Eventually(t, harness.ConvergeTime, "working gateways", working)
			s.load(t, 0, 5)
			s.relayed.Store(0)
			s.broken.Store(true)
			failed := s.load(t, 20, 10)
			t.Logf("from 20 s after the fault, %d of 500 requests failed; %d left the location", failed, s.relayed.Load())
			if failed > 15 || (s.relayed.Load() > 0) != (tt.bad == tt.members) {
				events, _ := hosttest.Attempt(t, "meridian", "--server", s.admin[0], "events")
				t.Errorf("want at most 3%% failures, and requests to leave only if all members are bad:\n%s", events)
			}
			for _, c := range []struct{ server, command string }{
				{s.admin[1], "status"},
				{s.admin[1], "backend show westus2-backend1"},
				{s.admin[0], "events"},
				{s.admin[0], "request --explain http://www.gtm.test/"},
			} {
				out, _ := hosttest.Attempt(t, append([]string{"meridian", "--server", c.server},
					strings.Fields(c.command)...)...)
				if strings.Contains(out, "pool nearest avoids backend westus2-backend1") != (tt.bad < tt.members) {
					t.Errorf("%s must show an outlier exactly if another member works:\n%s", c.command, out)
				}
			}
		})
	}
}

// poolSites is a cluster with several backends in westus2, and one in westeurope.
type poolSites struct {
	admin   []string
	client  *http.Client
	broken  atomic.Bool
	relayed atomic.Int64 // requests to westus2 that were served in westeurope
}

func startPoolSites(t *testing.T, members, bad int, hang bool) *poolSites {
	s, network, dir := &poolSites{}, harness.NewInternet(t), hosttest.Folder(t)
	ns, address := network.Attach(t, harness.BackendHost)
	args := []string{"meridian", "init", dir + "/conf", "--zone", "gtm.test", "--tls", "none", "--node", "westus2=" + harness.Host(1).String(), "--node", "westeurope=" + harness.Host(2).String()}
	for i := range members + 1 {
		var l net.Listener
		var err error
		if ns.Inside(t, func() { l, err = net.Listen("tcp", address.String()+":0") }); err != nil {
			t.Fatal(err)
		}
		serveOn(t, l, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			<-time.After(100 * time.Millisecond) // so that a busy machine does not make it five times as slow
			switch {
			case r.URL.Path != "/us":
			case i == members:
				s.relayed.Add(1)
			case i >= bad || !s.broken.Load():
			case hang:
				<-r.Context().Done()
			default:
				w.WriteHeader(http.StatusInternalServerError)
			}
		}))
		args = append(args, "--backend", []string{"westus2", "westeurope"}[i/members]+"=http://"+l.Addr().String())
	}
	hosttest.CopyFiles(t, dir, hosttest.Run(t, args...))
	for _, number := range []int{1, 2} {
		machine, at := network.Attach(t, number)
		s.admin = append(s.admin, harness.AdminSocket(harness.MachineOf(t, machine, filepath.Join(dir, at.String()))))
	}
	s.client = &http.Client{Timeout: 2 * time.Second, Transport: &http.Transport{
		DialContext: func(ctx context.Context, _, to string) (conn net.Conn, err error) {
			failed := ns.Visit(func() { conn, err = new(net.Dialer).DialContext(ctx, "tcp", to) })
			return conn, errors.Join(failed, err)
		},
	}}
	t.Cleanup(s.client.CloseIdleConnections)
	return s
}

// load sends 50 requests a second to each location, and returns the number that failed. It does not
// count those of the first seconds.
func (s *poolSites) load(t *testing.T, uncounted, counted int) int64 {
	var failed atomic.Int64
	var clients sync.WaitGroup
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for n := range 50 * (uncounted + counted) {
		for i, path := range []string{"/us", "/eu"} {
			clients.Go(func() {
				r, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+harness.Host(i+1).String()+path, nil)
				r.Host = "www.gtm.test"
				res, err := s.client.Do(r)
				if ok := err == nil && res.Body.Close() == nil && res.StatusCode == http.StatusOK; !ok && n >= 50*uncounted {
					failed.Add(1)
				}
			})
		}
		<-tick.C
	}
	clients.Wait()
	return failed.Load()
}
