package simulation

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"net"
	"net/http"
	"net/netip"
	"strconv"
	"strings"
	"testing/synctest"
	"time"

	"meridian/internal/testing/dnstest"
	"meridian/internal/testing/world"
)

// This file has the applications and the clients of a changeWorld, and judges what they receive.

const (
	changeRate        = 20 // requests per second in each region
	changeClientCount = 8  // in each region
	changeDeployments = 4  // nothing listens at the addresses of the next one

	changeRevisionHeader = "X-Revision"
	changePlanHeader     = "X-Plan"   // the revision and deployment that the application saw
	changeCallerHeader   = "X-Caller" // the gateway that called the application, which a relay changes
	changeStatusHeader   = "X-Status" // the status that the application must return

	anyFailures = math.MaxInt
)

// changePeriod holds the requirements for the requests that begin in some period.
type changePeriod struct {
	law             string
	allowed, failed int
	plan            string // the required value of changePlanHeader, if any
	primaryLost     bool   // requests to region 0 need not get a response

	next     string               // the value of changePlanHeader from which no gateway may go back, if any
	switched map[string]time.Time // the gateways that have responded with next
}

// changeExclusion names a location, or its first backend, that must get no requests.
type changeExclusion struct{ location, firstBackendOf string }

// changeClients resolve the name for every request, so they see even a brief wrong answer. Only the test's
// goroutine uses this type.
type changeClients struct {
	random    *rand.Rand
	query     []byte
	pools     [][]*http.Transport // by region and client; the last client is a scanner
	recent    []int               // the regions in the latest answers
	scanUntil time.Time
}

// allowFailures begins a period, and lets the requests of the previous one finish.
func (r *changeRun) allowFailures(law string, failures int) {
	r.beginPeriod(&changePeriod{law: law, allowed: failures}, time.Second/2)
}

// expectPlan begins a period in which every request must succeed, and be handled as the latest right plan says.
func (r *changeRun) expectPlan(law string, d time.Duration) {
	r.beginPeriod(&changePeriod{law: law, plan: fmt.Sprint(r.plan.revision, "/", r.plan.deployment)}, d)
}

func (r *changeRun) beginPeriod(p *changePeriod, d time.Duration) {
	r.locked(func() {
		if r.period != nil && r.period.failed > 0 {
			r.logf("  %d requests failed (%s)", r.period.failed, r.period.law)
		}
		r.period = p
	})
	r.pass(d)
}

// violate records a broken law. The caller holds mu.
func (r *changeRun) violate(format string, args ...any) {
	r.violations = append(r.violations, fmt.Sprintf(format, args...))
}

// startApps starts all deployments in all regions.
func (r *changeRun) startApps() {
	for _, s := range r.net.sites {
		for deployment := range changeDeployments {
			for member := range 2 {
				address := s.deployedBackend(deployment, member)
				if !r.world.Gateways {
					address = netip.AddrPortFrom(s.deployedTarget(deployment), uint16(worldAppPort+member))
				}
				r.net.addToRegion(s.region, address.Addr())
				l := must[net.Listener](r.t)(r.net.host(address.Addr()).Listen(address.String()))
				server := &http.Server{Handler: r.app(s, deployment, member)}
				r.servers = append(r.servers, server)
				r.tasks.Go(func() { _ = server.Serve(l) })
			}
		}
	}
}

func (r *changeRun) stopApps() {
	for _, server := range r.servers {
		server.Close()
	}
}

func (r *changeRun) app(s worldSite, deployment, member int) http.HandlerFunc {
	return func(w http.ResponseWriter, request *http.Request) {
		status, err := strconv.Atoi(request.Header.Get(changeStatusHeader))
		if err != nil { // a probe
			if !strings.HasPrefix(request.URL.Path, "/status") {
				w.WriteHeader(http.StatusNotFound)
			}
			return
		}
		r.locked(func() {
			if member == 0 && r.excluded.firstBackendOf == s.location() {
				r.violate("the excluded backend in %s got a request", s.location())
			}
		})
		time.Sleep(20 * time.Millisecond)
		revision := cmp.Or(request.Header.Get(changeRevisionHeader), "0")
		w.Header().Set(changePlanHeader, fmt.Sprint(revision, "/", deployment))
		w.Header().Set(changeCallerHeader, netip.MustParseAddrPort(request.RemoteAddr).Addr().String())
		w.WriteHeader(status)
	}
}

func (r *changeRun) addClients() {
	r.clients = changeClients{
		random: rand.New(rand.NewPCG(r.world.Seed, 1)), pools: make([][]*http.Transport, r.world.Regions),
		query: must[[]byte](r.t)(dnstest.Query("A " + worldName + ".")),
	}
	for region := range r.world.Regions {
		for client := range changeClientCount + 1 {
			host := r.net.Host(fmt.Sprintf("198.19.%d.10", 20*region+client))
			dial := func(ctx context.Context, _, to string) (net.Conn, error) { return host.Dial(ctx, to) }
			pool := &http.Transport{DialContext: dial, IdleConnTimeout: 5 * time.Second}
			r.clients.pools[region] = append(r.clients.pools[region], pool)
		}
	}
}

// pass lets time pass while requests arrive at random.
func (r *changeRun) pass(d time.Duration) {
	rate := float64(changeRate * r.setup.load() * r.world.Regions)
	if !r.world.Gateways {
		rate /= 4 // the nodes do not see these requests
	}
	for end := time.Now().Add(d); ; r.arrive() {
		var violations []string
		if r.locked(func() { violations = r.violations }); violations != nil {
			r.fail("%s", violations[0])
		}
		pause := time.Duration(r.clients.random.ExpFloat64() / rate * float64(time.Second))
		if time.Sleep(min(pause, time.Until(end))); !time.Now().Before(end) {
			synctest.Wait()
			return
		}
	}
}

func (r *changeRun) passUntil(event string, happened func() bool) {
	for start := time.Now(); !happened(); r.pass(50 * time.Millisecond) {
		if time.Since(start) > 40*time.Second {
			r.fail("timed out waiting until %s", event)
		}
	}
}

// arrive starts a client's request. With noise, 3% get a 5xx and 3% a 4xx. About every 20 s, scanners send twice as
// many requests as the clients for up to 8 s.
func (r *changeRun) arrive() {
	draw := r.clients.random
	region, status := draw.IntN(r.world.Regions), http.StatusOK
	if r.setup.noisy {
		if draw.IntN(100) < 6 {
			status = oneOf(draw, 500, 500, 502, 503, 400, 401, 404, 429)
		}
		if draw.IntN(20*changeRate*r.world.Regions) == 0 {
			r.clients.scanUntil = time.Now().Add(time.Duration(1+draw.IntN(8)) * time.Second)
		}
	}
	r.request(region, draw.IntN(changeClientCount), "/orders/1", status)
	if time.Now().Before(r.clients.scanUntil) {
		for range 2 {
			path := oneOf(draw, "/.env", "/wp-login.php", "/admin/config", "/orders/.git")
			r.request(region, changeClientCount, path, oneOf(draw, 404, 404, 403, 401))
		}
	}
}

// resolve asks the name servers in a random order until one answers. The result is invalid if there is no address.
func (r *changeRun) resolve(region int) netip.Addr {
	for _, server := range r.clients.random.Perm(r.world.Regions) {
		n := r.serving(server)
		if n == nil || r.net.current.Load().Has(server, world.Dark) {
			continue
		}
		response := n.Serve.DNS.Server().Respond(r.clients.query, r.net.sites[region].client[world.IPv4])
		if addresses, _, final := dnstest.Addresses(response); len(addresses) > 0 {
			return oneOf(r.clients.random, addresses...)
		} else if final {
			break
		}
	}
	return netip.Addr{}
}

// busyRegion returns a random region that gets at least a fifth of the requests.
func (r *changeRun) busyRegion() int {
	counts := map[int]int{}
	for _, region := range r.clients.recent {
		counts[region]++
	}
	order := r.random.Perm(r.world.Regions)
	for 5*counts[order[0]] < len(r.clients.recent) {
		order = order[1:]
	}
	return order[0]
}

// request sends a request in the background, and judges the response.
func (r *changeRun) request(from, client int, path string, want int) {
	address, period, pool := r.resolve(from), r.period, r.clients.pools[from][client]
	region, known := r.net.regions[address]
	r.clients.recent = append(r.clients.recent[max(0, len(r.clients.recent)-150):], region)
	if known && r.excluded.location == simLocations()[region] {
		r.fail("a client is sent to %v in the excluded location %s", address, r.excluded.location)
	}
	r.tasks.Go(func() {
		began := time.Now()
		status, header, err := r.send(pool, address, path, want)
		plan, caller := header.Get(changePlanHeader), header.Get(changeCallerHeader)
		r.mu.Lock()
		defer r.mu.Unlock()
		switch at, switched := period.switched[caller]; {
		case !switched && period.next != "" && plan == period.next:
			period.switched[caller] = time.Now()
		case switched && at.Before(began) && plan != period.next:
			r.violate("broken law %q: the gateway at %v went back to %s", period.law, caller, plan)
		}
		switch {
		case err != nil && period.primaryLost && known && region == 0:
		case want != http.StatusOK:
		case status != want:
			if period.failed++; period.failed > period.allowed {
				r.violate("broken law %q: more than %d requests failed, the last at %v with status %d and error %v",
					period.law, period.allowed, address, status, err)
			}
		case period.plan != "" && plan != period.plan:
			r.violate("broken law %q: got revision/deployment %s at %v, want %s",
				period.law, plan, address, period.plan)
		}
	})
}

// send returns the status and the changePlanHeader of the response.
func (r *changeRun) send(pool *http.Transport, to netip.Addr, path string, want int) (int, http.Header, error) {
	port := uint16(worldAppPort)
	if r.world.Gateways {
		port = worldGatewayPort
	}
	ctx, cancel := context.WithTimeout(context.Background(), worldRequestTimeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, "GET", "http://"+netip.AddrPortFrom(to, port).String()+path, nil)
	if err != nil {
		return 0, nil, err
	}
	request.Host = worldName
	request.Header.Set(changeStatusHeader, strconv.Itoa(want))
	response, err := pool.RoundTrip(request)
	if err != nil {
		return 0, nil, err
	}
	defer response.Body.Close()
	_, _ = io.Copy(io.Discard, response.Body)
	return response.StatusCode, response.Header, nil
}
