package simulation

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/netip"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/internal/backoff"
	"meridian/internal/catalogue"
	"meridian/internal/testing/clocktest"
	"meridian/internal/testing/dnstest"
	"meridian/internal/testing/longtest"
	"meridian/internal/testing/world"
	"meridian/node"
	"meridian/node/declare/backup"
	"meridian/node/state/election"
	"meridian/routing"
)

// The regions of an activeWorld.
const (
	preferredRegion = iota
	standbyRegion
	witnessRegion
)

const (
	endlessPath = "/endless" // gets no response
	instantPath = "/instant" // gets a response immediately
	slowPath    = "/slow"    // gets a response after slowTime
	slowTime    = 2 * time.Minute
)

// activeWorld is a cluster whose profile has singleActive. Its applications fail the test if both have
// requests at once. Its clients use every gateway, whatever DNS says.
type activeWorld struct {
	*worldCluster
	cut atomic.Pointer[[]int] // the region at index 0 cannot reach the others, but clients can

	// writes makes clients use POST. If a relayed body gets an early response, the server waits for it
	// behind a mutex, which stops fake time. Tests in which requests fail must therefore use GET.
	writes atomic.Bool
	left   [witnessRegion + 1]atomic.Bool // clients no longer use the region's gateway

	mu     sync.Mutex
	open   [2]int // requests in each application
	seen   string // the regions whose applications have had requests, in order
	failed []string
}

// inActiveWorld runs a test on a settled cluster. A third region is the witness.
func inActiveWorld(t *testing.T, w world.World, monitorConfig string, test func(*activeWorld)) {
	inActiveWorldWith(t, w, worldService{}, monitorConfig, test)
}

func inActiveWorldWith(t *testing.T, w world.World, service worldService, monitorConfig string, test func(*activeWorld)) {
	t.Run(fmt.Sprintf("%d-%s", w.Regions, w.Network), func(t *testing.T) {
		dir := memoryDir(t)
		clocktest.Bubble(t, func(t *testing.T) {
			w.Method, w.SingleActive, service.witness = world.Priority, true, w.Regions > witnessRegion
			a := &activeWorld{worldCluster: newWorldCluster(t, w, dir, service)}
			defer a.stop()
			a.configure(monitorConfig)
			a.startApp(preferredRegion)
			a.startApp(standbyRegion)
			for region := range w.Regions {
				a.start(region)
			}
			time.Sleep(worldSettling)
			if w.Gateways {
				ctx, cancel := context.WithCancel(t.Context())
				defer cancel()
				a.tasks.Go(func() { a.sendRequests(ctx) })
			}
			if test(a); t.Failed() && *simLogs {
				t.Log(a.log.String())
			}
		})
	})
}

func (a *activeWorld) configure(monitorConfig string) {
	if monitorConfig != "" {
		a.setProfileKey("monitorConfig: {" + monitorConfig + "}")
	}
	a.partition()
	a.net.SetFirewall(func(from, to netip.AddrPort) bool {
		source, fromRegion := a.net.regions[from.Addr()]
		destination, toRegion := a.net.regions[to.Addr()]
		cut := *a.cut.Load()
		for i := 1; i < len(cut) && fromRegion && toRegion; i++ {
			if source == cut[0] && destination == cut[i] || source == cut[i] && destination == cut[0] {
				return false
			}
		}
		return a.net.allows(from, to)
	})
}

// partition cuts the links between the first region and the others, and repairs all other links.
func (a *activeWorld) partition(regions ...int) { a.cut.Store(&regions) }

func (a *activeWorld) inject(kind world.Kind, region int) {
	a.net.setFaults(a.world.With(world.Fault{Kind: kind, Region: region}))
}

func (a *activeWorld) repair() { a.net.setFaults(a.world.With()) }

func (a *activeWorld) startApp(region int) {
	l, err := a.net.host(a.net.sites[region].backend).Listen(fmt.Sprint(":", worldAppPort))
	a.check(err)
	a.tasks.Go(func() {
		_ = http.Serve(l, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			if r.URL.Path != "/status" { // not a probe
				a.count(region, 1)
				defer a.count(region, -1)
				// It does not notice a cancelled request, which is allowed for AbortTime.
				if r.URL.Path != instantPath {
					time.Sleep(rand.N(election.AbortTime))
				}
				switch r.URL.Path {
				case endlessPath:
					_, _ = io.Copy(io.Discard, r.Body) // the server only notices a closed connection after the body
					<-r.Context().Done()
				case slowPath:
					backoff.Sleep(r.Context().Done(), slowTime)
				}
			}
		}))
	})
}

func (a *activeWorld) count(region, change int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.open[region] += change; a.open[preferredRegion] > 0 && a.open[standbyRegion] > 0 {
		a.t.Errorf("at %s, both applications have requests", time.Now().Format(time.TimeOnly))
	}
	if name := fmt.Sprint(region); change > 0 && !strings.HasSuffix(a.seen, name) {
		a.seen += name
		a.logf("the application in region %d has a request", region)
	}
}

func (a *activeWorld) sendRequests(ctx context.Context) {
	for ; ctx.Err() == nil; time.Sleep(700 * time.Millisecond) {
		for region := range witnessRegion {
			if a.left[region].Load() {
				continue
			}
			a.tasks.Go(func() {
				sent := time.Now()
				if err := a.send(region, "/x", 20*time.Second); err != nil {
					a.mu.Lock()
					defer a.mu.Unlock()
					a.failed = append(a.failed,
						fmt.Sprintf("%s at gateway %d, after %v: %v", sent.Format("15:04:05.000"), region, time.Since(sent), err))
				}
			})
		}
	}
}

// send sends a request to a gateway. A client that cannot connect would use another, so that is no error.
func (a *activeWorld) send(region int, path string, timeout time.Duration) error {
	err := a.sendToGateway(a.net.sites[region], path, a.writes.Load() || path == endlessPath, timeout)
	if errors.Is(err, errNoConnection) {
		return nil
	}
	return err
}

var errNoConnection = errors.New("cannot connect to the gateway")

func (c *worldCluster) sendToGateway(site worldSite, path string, post bool, timeout time.Duration) error {
	return c.sendToService(site, worldName, path, post, timeout)
}

func (c *worldCluster) sendToService(site worldSite, host, path string, post bool, timeout time.Duration) error {
	family := c.world.NodeFamily()
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	address := netip.AddrPortFrom(site.public[family], worldGatewayPort)
	conn, err := c.net.host(site.client[family]).Dial(ctx, address.String())
	if err != nil {
		return errNoConnection
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(timeout))
	format := "GET %s HTTP/1.1\r\nHost: %s\r\n\r\n"
	if post {
		format = "POST %s HTTP/1.1\r\nHost: %s\r\nContent-Length: 5\r\n\r\norder"
	}
	_, _ = fmt.Fprintf(conn, format, path, host)
	res, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	if res.StatusCode != http.StatusOK {
		return fmt.Errorf("%s (%s)", res.Status, res.Header.Get("Meridian-Reason"))
	}
	return nil
}

// expect lets time pass, and checks which regions have had requests since the last call. want is a
// regular expression. It returns the requests that have failed.
func (a *activeWorld) expect(what string, d time.Duration, want string) (failed []string) {
	a.t.Helper()
	a.logf("%s", what)
	time.Sleep(d)
	a.mu.Lock()
	defer a.mu.Unlock()
	if !regexp.MustCompile("^" + want + "$").MatchString(a.seen) {
		a.t.Errorf("%s: got requests in the regions %q, want %q", what, a.seen, want)
	}
	failed, a.failed, a.seen = a.failed, nil, ""
	return failed
}

func (a *activeWorld) expectNoFailures(what string, d time.Duration, want string) {
	a.t.Helper()
	if failed := a.expect(what, d, want); len(failed) > 0 {
		a.t.Errorf("%s: requests failed: %q", what, failed)
	}
}

func (a *activeWorld) disablePreferred() (enable func()) {
	return a.execute(world.Command{Region: standbyRegion, Args: []string{"location", "disable", simLocations()[0]}})
}

func operatorOptions() api.ChangeOptions {
	return api.ChangeOptions{By: "operator", Reason: "test", Timeout: 15 * time.Second}
}

// completed returns an error unless a change has taken effect.
func completed(change api.Change, err error) error {
	if err == nil && !change.Reached {
		return fmt.Errorf("the %s has timed out: %v", change.Property, change.Notes)
	}
	return err
}

func (c *worldCluster) switchover(n *node.Node, region int, pause bool) error {
	return completed(n.Decide.Active.Switchover(c.t.Context(), "www", simLocations()[region], pause, operatorOptions()))
}

func (c *worldCluster) releaseLocation(n *node.Node, region int) error {
	return completed(n.Decide.Active.Release(c.t.Context(), "www", simLocations()[region], operatorOptions()))
}

func (a *activeWorld) switchBack() {
	a.t.Helper()
	a.check(a.releaseLocation(a.serving(standbyRegion), preferredRegion))
	a.check(a.switchover(a.serving(standbyRegion), preferredRegion, false))
}

// expectActions checks that the timeline has events of some kinds, with their operator and reason.
func (a *activeWorld) expectActions(kinds ...string) {
	a.t.Helper()
	all, err := a.serving(standbyRegion).Report.Timeline.Query(a.t.Context(), api.EventQuery{Profile: "www"})
	a.check(err)
	for _, kind := range kinds {
		matches := func(e api.Event) bool { return e.Kind == kind && e.By == "operator" && e.Reason == "test" }
		if !slices.ContainsFunc(all.Events, matches) {
			a.t.Errorf("got %+v, want %s with its operator and reason", all.Events, kind)
		}
	}
}

func gatewayWorld(regions int, network world.Network) world.World {
	return world.World{Gateways: true, Regions: regions, Network: network}
}

func TestSingleActivePlannedSwitchAndRollingRestart(t *testing.T) {
	longtest.SampleUnderRace(t)
	for _, w := range []world.World{gatewayWorld(3, world.NoHairpin), gatewayWorld(2, world.IPv6Only)} {
		inActiveWorld(t, w, "", func(a *activeWorld) {
			a.writes.Store(true)
			a.expectNoFailures("start", 3*time.Second, "0")
			enable := a.disablePreferred()
			a.expectNoFailures("switch", 6*time.Second, "0?1")
			enable()
			a.expectNoFailures("end of the override", 20*time.Second, "1")
			a.switchBack()
			a.expectNoFailures("switch back", 6*time.Second, "1?0")
			a.expectActions(catalogue.LocationReleased, catalogue.Switchover)
			for region := range w.Regions {
				// A connection that is made just as the listener closes would be reset.
				time.AfterFunc(worldGatewayTTL+4*time.Second, func() { a.left[region].Store(true) })
				a.check(a.nodes[region].node.Shutdown(a.t.Context()))
				time.Sleep(2 * time.Second)
				a.start(region)
				a.left[region].Store(false)
				a.expectNoFailures(fmt.Sprint("restart of node ", region), 15*time.Second, "0")
			}
		})
	}
}

// stopTimeout is the time that the daemon allows for a shutdown.
const stopTimeout = 5 * time.Minute

// stopActive stops the only gateway of the active location, and returns how long that took.
func (a *activeWorld) stopActive() time.Duration {
	start := time.Now()
	a.left[preferredRegion].Store(true)
	ctx, cancel := context.WithTimeout(a.t.Context(), stopTimeout)
	defer cancel()
	a.check(a.nodes[preferredRegion].node.Shutdown(ctx))
	return time.Since(start)
}

// TestSingleActiveStopLeavesNoGap checks that long requests do not keep a stopping gateway from being
// restarted or replaced while other requests wait for that.
func TestSingleActiveStopLeavesNoGap(t *testing.T) {
	longtest.SampleUnderRace(t)
	t.Run("slow request", func(t *testing.T) {
		inActiveWorld(t, gatewayWorld(2, world.IPv6Only), "", func(a *activeWorld) {
			a.tasks.Go(func() {
				if err := a.send(standbyRegion, slowPath, time.Hour); err != nil {
					a.t.Errorf("the slow request failed: %v", err)
				}
			})
			time.Sleep(time.Second)
			if took := a.stopActive(); took > slowTime+10*time.Second {
				a.t.Errorf("the stop took %v, want it to end with the slow request", took)
			}
			time.Sleep(5 * time.Second)
			a.start(preferredRegion)
			a.expectNoFailures("restart", 20*time.Second, "0")
		})
	})
	t.Run("slow requests keep arriving", func(t *testing.T) {
		inActiveWorld(t, gatewayWorld(3, world.NoHairpin), "", func(a *activeWorld) {
			for i := range 20 {
				time.AfterFunc(time.Duration(i)*8*time.Second, func() { _ = a.send(standbyRegion, slowPath, time.Hour) })
			}
			a.stopActive()
			a.expectNoFailures("failover", slowTime, "01")
		})
	})
	t.Run("endless request", func(t *testing.T) {
		inActiveWorld(t, gatewayWorld(3, world.Flat), "", func(a *activeWorld) {
			a.tasks.Go(func() { _ = a.send(preferredRegion, endlessPath, time.Hour) })
			time.Sleep(time.Second)
			a.stopActive()
			a.expectNoFailures("failover", 20*time.Second, "01")
		})
	})
}

func TestSingleActiveFollowsTheApplication(t *testing.T) {
	longtest.SampleUnderRace(t)
	for _, w := range []world.World{gatewayWorld(3, world.IPv6Only), gatewayWorld(2, world.NoHairpin)} {
		inActiveWorld(t, w, "failback: manual", func(a *activeWorld) {
			for _, downtime := range []time.Duration{time.Second, 6 * time.Second, 9 * time.Second} {
				a.setApp(preferredRegion, false)
				time.Sleep(downtime)
				a.startApp(preferredRegion)
				a.expect(fmt.Sprint("restart in ", downtime), 12*time.Second, "0")
			}
			a.check(a.nodes[preferredRegion].node.Shutdown(a.t.Context()))
			a.start(preferredRegion)
			a.expect("restart", 20*time.Second, "0")
			for target, d := range a.serving(standbyRegion).State.Publisher.Load().Statuses {
				if d.Health == routing.Down {
					a.t.Errorf("after the restart: got %s down, want it released", target)
				}
			}
			a.setApp(preferredRegion, false)
			a.expect("failure", 18*time.Second, "1")
			a.startApp(preferredRegion)
			a.expect("recovery", 40*time.Second, "1")
			for id := range a.serving(standbyRegion).State.Publisher.Load().Index.Monitor {
				a.execute(world.Command{Region: standbyRegion, Args: []string{"health", "release", string(id)}})
			}
			a.expectNoFailures("release of the health checks", 15*time.Second, "1")
			a.switchBack()
			a.expectNoFailures("switchover", 5*time.Second, "1?0")
			a.setApp(preferredRegion, false)
			a.expect("second failure", 18*time.Second, "1")
		})
	}
}

func TestSingleActiveSurvivesTheLossOfARegion(t *testing.T) {
	longtest.SampleUnderRace(t)
	for _, w := range []world.World{gatewayWorld(3, world.Peering), gatewayWorld(3, world.Flat)} {
		inActiveWorld(t, w, "", func(a *activeWorld) {
			a.inject(world.Dark, standbyRegion)
			a.expect("dark standby", 25*time.Second, "0")
			a.repair()
			a.expect("its return", 15*time.Second, "0")
			a.inject(world.Dark, preferredRegion)
			a.expect("dark active location", 12*time.Second, "0?1")
			a.expect("while it is dark", 10*time.Second, "1")
			a.repair()
			a.expect("its return", 40*time.Second, "1")
			a.switchBack()
			a.expectNoFailures("switchover", 3*time.Second, "1?0")
			a.kill(preferredRegion)
			a.start(preferredRegion)
			a.expect("crash and restart", 15*time.Second, "0")
			a.kill(preferredRegion)
			a.expect("crash", 16*time.Second, "0?1")
		})
	}
}

// activate activates a region at a node, or ends the activation if the region is world.Nowhere.
func (c *worldCluster) activate(n *node.Node, region int) error {
	change := api.Switch{Object: "profileActivation/www", Property: "activeLocation", Reset: region == world.Nowhere}
	if !change.Reset {
		change.Text = simLocations()[region]
	}
	return completed(n.Declare.Overrides.Switch(c.t.Context(), []api.Switch{change}, operatorOptions()))
}

// expectAdvice checks that the status of a region's node has a text.
func (a *activeWorld) expectAdvice(region int, want string) {
	a.t.Helper()
	status := must[api.Status](a.t)(a.serving(region).API.Views.Status(a.t.Context()))
	if text := fmt.Sprint(status.Problems); !strings.Contains(text, want) {
		a.t.Errorf("got the problems %s, want %q", text, want)
	}
}

func TestTwoLocationsWaitForAnOperator(t *testing.T) {
	longtest.SampleUnderRace(t)
	inActiveWorld(t, gatewayWorld(2, world.Flat), "", func(a *activeWorld) {
		a.partition(preferredRegion, standbyRegion)
		a.expect("link cut", 40*time.Second, "0")
		a.partition()
		a.expect("repair", 20*time.Second, "0")
		a.inject(world.Dark, preferredRegion)
		a.expect("dark active location", 40*time.Second, "0?")
		a.expectAdvice(standbyRegion, "run: meridian profile activate www "+simLocations()[standbyRegion])
		a.check(a.activate(a.serving(standbyRegion), standbyRegion))
		a.expect("activation", 3*time.Second, "1")
		a.check(a.activate(a.serving(standbyRegion), world.Nowhere))
		a.expectNoFailures("end of the activation", 20*time.Second, "1")
		a.repair()
		a.expect("return", 10*time.Second, "1")
		a.expectNoFailures("deposed", 20*time.Second, "1")
		a.switchBack()
		a.expectNoFailures("switchover", 3*time.Second, "1?0")
	})
}

// TestRivalActivationsStopTheService activates each side of a partition. The applications overlap until it heals.
// The standby keeps a majority of the voters, but its replica may have fallen behind during the partition.
func TestTwoLocationsDoNotMoveWhenAPartitionHeals(t *testing.T) {
	longtest.SampleUnderRace(t)
	w := gatewayWorld(2, world.Flat)
	w.ExtraNodes = []int{standbyRegion}
	inActiveWorld(t, w, "", func(a *activeWorld) {
		a.start(w.Regions)
		time.Sleep(worldSettling)
		for _, length := range []time.Duration{15 * time.Second, 21500 * time.Millisecond, 43 * time.Second} {
			a.partition(preferredRegion, standbyRegion)
			a.expect("link cut", length, "0")
			a.partition()
			a.expect("repair", 30*time.Second, "0")
		}
	})
}

func TestRivalActivationsStopTheService(t *testing.T) {
	longtest.SampleUnderRace(t)
	inActiveWorld(t, gatewayWorld(2, world.Flat), "", func(a *activeWorld) {
		a.left[preferredRegion].Store(true)
		a.left[standbyRegion].Store(true)
		a.partition(preferredRegion, standbyRegion)
		time.Sleep(15 * time.Second)
		for region := range a.world.Regions {
			a.check(a.activate(a.serving(region), region))
		}
		a.partition()
		a.expect("repair", 15*time.Second, "0?")
		a.left[preferredRegion].Store(false)
		a.left[standbyRegion].Store(false)
		a.expect("rivals", 20*time.Second, "")
		a.expectAdvice(preferredRegion, "have been active at the same time")
		a.check(a.activate(a.serving(preferredRegion), standbyRegion))
		a.expect("decision", 5*time.Second, "1")
	})
}

func TestForgettingLostVotersStartsANewGroup(t *testing.T) {
	longtest.SampleUnderRace(t)
	inActiveWorld(t, gatewayWorld(3, world.Flat), "", func(a *activeWorld) {
		for _, region := range []int{witnessRegion, preferredRegion} {
			a.kill(region)
			a.check(os.RemoveAll(a.dataDir(region)))
		}
		a.start(witnessRegion)
		a.start(preferredRegion)
		a.expect("two rebuilt voters", time.Minute, "0?")
		a.expectAdvice(standbyRegion, "meridian nodes forget")
		for _, region := range []int{witnessRegion, preferredRegion} {
			_, err := a.serving(standbyRegion).API.Views.ForgetNode(a.t.Context(), a.net.machines[region].name, operatorOptions())
			a.check(err)
		}
		a.expect("new group", 20*time.Second, "")
		a.check(a.activate(a.serving(standbyRegion), preferredRegion))
		a.check(a.activate(a.serving(standbyRegion), world.Nowhere))
		a.check(a.releaseLocation(a.serving(standbyRegion), standbyRegion))
		a.expect("activation", 20*time.Second, "0")
		a.kill(preferredRegion)
		a.expect("crash", 12*time.Second, "0?1")
	})
}

func TestSingleActiveStartsAfreshAfterAPlanWithoutIt(t *testing.T) {
	longtest.SampleUnderRace(t)
	inActiveWorld(t, gatewayWorld(3, world.Flat), "", func(a *activeWorld) {
		a.left[preferredRegion].Store(true)
		a.left[standbyRegion].Store(true)
		a.check(a.switchover(a.serving(standbyRegion), standbyRegion, false))
		a.editDocument("    singleActive: true", "    singleActive: false")
		a.expect("plain priorities", time.Minute, "0?1?")
		a.editDocument("    singleActive: false", "    singleActive: true")
		time.Sleep(time.Minute)
		a.left[standbyRegion].Store(false)
		a.expectNoFailures("singleActive again", 5*time.Second, "0")
	})
}

// addShop adds a second profile with singleActive to the file, and waits for the result.
func (a *activeWorld) addShop() {
	a.editDocument("\nprofiles:\n", fmt.Sprintf("\nprofiles:\n  - {name: shop, trafficRoutingMethod: Priority, singleActive: true, "+
		"endpoints: [{name: a, location: %s}, {name: b, location: %s}]}\n", simLocations()[0], simLocations()[1]))
	time.Sleep(time.Minute)
}

func TestNewProfileMustNotStartAtTheStandbysOfAnother(t *testing.T) {
	longtest.SampleUnderRace(t)
	inActiveWorld(t, gatewayWorld(3, world.Flat), "", func(a *activeWorld) {
		a.disablePreferred()
		a.expect("failover", 10*time.Second, "0?1")
		a.execute(world.Command{Region: standbyRegion, Args: []string{"location", "enable", simLocations()[0]}})
		a.addShop()
		a.expectAdvice(preferredRegion, "shop would start in "+simLocations()[preferredRegion])
	})
}

func TestSingleActiveInPartitions(t *testing.T) {
	longtest.SampleUnderRace(t)
	inActiveWorld(t, gatewayWorld(3, world.Hairpin), "failback: auto", func(a *activeWorld) {
		a.partition(preferredRegion, standbyRegion)
		a.expect("link cut", 25*time.Second, "0")
		a.partition(standbyRegion, preferredRegion, witnessRegion)
		a.expect("standby cut off", 20*time.Second, "0")
		a.partition()
		a.expect("repair", 20*time.Second, "0")
		a.partition(preferredRegion, standbyRegion, witnessRegion)
		a.expect("active location cut off", 16*time.Second, "01")
		a.partition()
		a.expect("repair", 40*time.Second, "1?0")
		a.inject(world.GossipPorts, preferredRegion) // its gateway still responds to probes
		a.expect("cluster ports blocked", 20*time.Second, "01")
	})
}

func TestSingleActiveRebuiltNodeVotes(t *testing.T) {
	longtest.SampleUnderRace(t)
	inActiveWorld(t, gatewayWorld(3, world.Flat), "", func(a *activeWorld) {
		for _, region := range []int{witnessRegion, standbyRegion} {
			a.kill(region)
			a.check(os.RemoveAll(a.dataDir(region)))
			a.start(region)
			a.expect(fmt.Sprint("rebuild of node ", region), 40*time.Second, "0")
		}
		a.kill(preferredRegion)
		a.expect("crash", 16*time.Second, "0?1")
	})
}

func TestRebuiltLocationsWaitForTheWitness(t *testing.T) {
	longtest.SampleUnderRace(t)
	inActiveWorld(t, gatewayWorld(3, world.Flat), "", func(a *activeWorld) {
		a.kill(preferredRegion)
		a.expect("crash", 20*time.Second, "0?1")
		a.kill(standbyRegion)
		a.partition(witnessRegion, preferredRegion, standbyRegion)
		for _, region := range []int{preferredRegion, standbyRegion} {
			a.check(os.RemoveAll(a.dataDir(region)))
			a.start(region)
		}
		a.expect("rebuild without the witness", 2*time.Minute, "1?")
		a.editDocument("\nprofiles:\n", "\nnameServerTTL: 2h\nprofiles:\n")
		a.expect("a change of the plan", time.Minute, "")
		a.expectAdvice(standbyRegion, "meridian profile activate www LOCATION")
	})
}

func TestRestoredClusterWaitsForAnOperator(t *testing.T) {
	longtest.SampleUnderRace(t)
	inActiveWorld(t, gatewayWorld(3, world.Flat), "", func(a *activeWorld) {
		a.check(a.activate(a.serving(standbyRegion), preferredRegion))
		archive, err := takeBackup(a.t.Context(), a.nodes[standbyRegion].node)
		a.check(err)
		a.check(a.activate(a.serving(standbyRegion), world.Nowhere))
		a.expect("backup", 5*time.Second, "0")
		a.kill(preferredRegion)
		a.expect("crash", 20*time.Second, "0?1")
		a.kill(standbyRegion)
		a.kill(witnessRegion)
		for region := range a.world.Regions {
			a.check(os.RemoveAll(a.dataDir(region)))
		}
		_, err = backup.Restore(a.t.Context(), a.nodeConfig(preferredRegion), bytes.NewReader(archive), false)
		a.check(err)
		for region := range a.world.Regions {
			a.start(region)
			a.expect(fmt.Sprint("start of node ", region), 40*time.Second, "")
		}
		a.expectAdvice(standbyRegion, "meridian profile activate www LOCATION")
		a.check(a.activate(a.serving(standbyRegion), standbyRegion))
		a.expect("activation", 5*time.Second, "1")
		a.expectNoFailures("restored cluster", 5*time.Second, "1")
		a.addShop()
		a.expectAdvice(preferredRegion, "does not say where shop was last active")
	})
}

func TestSingleActiveWithoutGateways(t *testing.T) {
	for _, regions := range []int{2, 3} {
		inActiveWorld(t, world.World{Regions: regions, Network: world.Flat}, "", func(a *activeWorld) {
			query := must[[]byte](a.t)(dnstest.Query("A " + worldName + "."))
			expect := func(what string, d time.Duration, region int) {
				a.t.Helper()
				time.Sleep(d)
				site := a.net.sites[region]
				for server := range witnessRegion {
					got, _, _ := dnstest.Addresses(a.serving(server).Serve.DNS.Server().Respond(query, site.client[world.IPv4]))
					if len(got) != 1 || got[0] != site.target[world.IPv4] {
						a.t.Errorf("%s: got %v from name server %d, want region %d", what, got, server, region)
					}
				}
			}
			a.setApp(preferredRegion, false)
			for range 9 {
				expect("within the delay", time.Second, preferredRegion)
			}
			expect("failure", 15*time.Second, standbyRegion)
			a.startApp(preferredRegion)
			expect("recovery", 40*time.Second, standbyRegion)
			a.switchBack()
			expect("switchover", time.Second, preferredRegion)
			a.disablePreferred()
			expect("switch", 2*time.Second, standbyRegion)
		})
	}
}

// TestSilentStandbyBarelyDelaysRequests checks the wait for one connection attempt, which only the
// first request after a pause in all traffic has.
func TestSilentStandbyBarelyDelaysRequests(t *testing.T) {
	longtest.SampleUnderRace(t)
	for name, silence := range map[string]func(*activeWorld){
		"dark": func(a *activeWorld) { a.inject(world.Dark, standbyRegion) },
		"hung": func(a *activeWorld) {
			a.kill(standbyRegion)
			address := a.net.sites[standbyRegion].public[a.world.NodeFamily()]
			l, err := a.net.host(address).Listen(fmt.Sprint(":", worldGossipPort))
			a.check(err)
			time.AfterFunc(2*time.Minute, func() { l.Close() })
			a.tasks.Go(func() {
				for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
					a.tasks.Go(func() { _, _ = io.Copy(io.Discard, conn) })
				}
			})
		},
	} {
		t.Run(name, func(t *testing.T) {
			inActiveWorld(t, gatewayWorld(2, world.Flat), "", func(a *activeWorld) {
				a.left[preferredRegion].Store(true)
				a.left[standbyRegion].Store(true)
				silence(a)
				for range 5 {
					time.Sleep(20 * time.Second)
					if err := a.send(preferredRegion, instantPath, time.Second); err != nil {
						a.t.Errorf("after a pause: %v", err)
					}
				}
				a.expect("quiet", 0, "0")
			})
		})
	}
}

func TestNoWitnessIsReported(t *testing.T) {
	longtest.SampleUnderRace(t)
	for regions, want := range map[int]bool{2: true, 3: false} {
		inActiveWorld(t, gatewayWorld(regions, world.NoHairpin), "", func(a *activeWorld) {
			n := a.serving(preferredRegion)
			problems := n.Decide.Active.Problems(n.State.Publisher.Load())
			if slices.ContainsFunc(problems, func(p api.Problem) bool { return p.Code == catalogue.NoWitness }) != want {
				a.t.Errorf("got the problems %v, want no_witness: %t", problems, want)
			}
		})
	}
}
