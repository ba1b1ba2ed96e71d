package simulation

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"meridian/internal/backoff"
	"meridian/internal/testing/geotest"
	"meridian/internal/testing/simnet"
	"meridian/internal/testing/world"
	"meridian/internal/testing/world/workload"
	"meridian/routing"
	"meridian/routing/geo"
	"meridian/routing/geo/rtt"
)

// This file builds the cluster and the backends of a world with traffic.

const (
	workloadRequestHeader = "X-Request" // holds the workload.Request as JSON
	workloadBackendHeader = "X-Backend" // holds the last four fields of workload.Result
)

// newWorkloadCluster returns a cluster with gateways in regions that are 80 ms apart. It starts nothing.
func newWorkloadCluster(t *testing.T, w workload.World, steering, dir string) *worldCluster {
	setup := world.World{Seed: w.Seed, Gateways: true, Method: w.Method, Regions: len(w.Regions), Network: world.Flat}
	c := newWorldCluster(t, setup, dir, worldService{members: w.Members})
	c.atlas = workloadAtlas{}
	var nodes []string
	for _, s := range c.net.sites {
		nodes = append(nodes, s.private.String())
	}
	c.net.Change(nodes, nodes, func(l *simnet.Link) {
		*l = simnet.Link{Delay: 38 * time.Millisecond, Jitter: 4 * time.Millisecond}
	})
	if steering != "apply" {
		c.setProfileKey("steering: " + steering)
	}
	for i, r := range w.Regions {
		if w.Declared && r.Capacity > 0 {
			location := "  - name: " + simLocations()[i] + "\n"
			c.editDocument(location, fmt.Sprintf("%s    unitCapacity: {requestsPerSecond: %v}\n", location, r.Capacity))
		}
	}
	return c
}

// workloadClientAddress returns the address of a client. Each client has a /24 network, and each region a /18.
func workloadClientAddress(region, client int) netip.Addr {
	return netip.AddrFrom4([4]byte{198, 18, byte(64*region + client), 10})
}

// workloadAtlas locates the clients. Regions 0 and 1 are each other's nearest, and so are 2 and 3.
type workloadAtlas struct{ geotest.Atlas }

func (workloadAtlas) Table(places []geo.Place, _ *geo.LatencyTable, _ *rtt.Table) (*routing.ClientTable, error) {
	rankFrom := func(home int) (rank []routing.LocationID) {
		for distance := range 4 {
			name := simLocations()[home^distance]
			if i := slices.IndexFunc(places, func(p geo.Place) bool { return string(p.Name) == name }); i >= 0 {
				rank = append(rank, routing.LocationID(i))
			}
		}
		return rank
	}
	classes := []routing.ClassInfo{{Geo: routing.World, Rank: rankFrom(0)}}
	var blocks []routing.Block
	for region := range places {
		classes = append(classes, routing.ClassInfo{Geo: worldCountry(region), Rank: rankFrom(region)})
		network := netip.PrefixFrom(workloadClientAddress(region, 0), 18).Masked()
		blocks = append(blocks, routing.Block{Prefix: network, Class: routing.ClassID(region + 1)})
	}
	return routing.NewClientTable(slices.Values(blocks), classes)
}

// startBackends starts the pool members of a region. They end when the cluster stops.
func (r *workloadRun) startBackends(region int) {
	c, app := r.cluster, &workloadApp{run: r, region: region, model: r.world.Application(region)}
	for member := range r.world.Members {
		l, err := c.net.host(c.net.sites[region].backend).Listen(fmt.Sprint(":", worldAppPort+member))
		c.check(err)
		handler := func(w http.ResponseWriter, request *http.Request) { app.serve(w, request, member) }
		c.tasks.Go(func() { _ = http.Serve(l, http.HandlerFunc(handler)) })
	}
}

// workloadApp serves the responses that the model of a region's application chooses.
type workloadApp struct {
	run    *workloadRun
	region int

	mu    sync.Mutex // guards model
	model *workload.Application
}

func (a *workloadApp) serve(w http.ResponseWriter, r *http.Request, member int) {
	if strings.HasPrefix(r.URL.Path, "/status") {
		return
	}
	var request workload.Request
	if err := json.Unmarshal([]byte(r.Header.Get(workloadRequestHeader)), &request); err != nil {
		a.run.cluster.t.Errorf("decoding the request for %s: %v", r.URL, err)
		return
	}
	if _, err := io.Copy(io.Discard, r.Body); err != nil {
		return
	}
	_, repeated := a.run.received.Load(request)
	if now := a.run.now(); now >= a.run.world.Healthy && now < a.run.world.Repair() {
		a.run.received.Store(request, true)
	}
	if repeated && r.Method != http.MethodGet {
		a.run.cluster.t.Errorf("%s %s was sent twice", r.Method, r.URL)
	}
	a.mu.Lock()
	response := a.model.Respond(a.run.now(), member, request)
	a.mu.Unlock()
	// Even an immediate response takes a moment.
	if !backoff.Sleep(r.Context().Done(), max(response.Delay, time.Millisecond)) {
		return
	}
	w.Header().Set(workloadBackendHeader, fmt.Sprint(a.region, member, response.Hit, repeated))
	w.Header().Set("Content-Type", "text/plain")
	w.WriteHeader(response.Status)
	if request.Class == workload.Stream && response.Status == http.StatusOK {
		writeSlowly(r.Context(), request.Length, func(piece string) {
			_, _ = io.WriteString(w, piece)
			_ = http.NewResponseController(w).Flush()
		})
	}
}

const (
	slowBodyPieces    = 4
	slowBodyPieceSize = 512
)

// writeSlowly spreads the pieces of a body over a time, and writes the first one immediately.
func writeSlowly(ctx context.Context, length time.Duration, write func(piece string)) {
	for i := range slowBodyPieces {
		if i > 0 && !backoff.Sleep(ctx.Done(), length/(slowBodyPieces-1)) {
			return
		}
		write(strings.Repeat("x", slowBodyPieceSize))
	}
}
