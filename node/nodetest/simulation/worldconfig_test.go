package simulation

import (
	"flag"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"meridian/configs/nodefile"
	"meridian/internal/testing/geotest"
	"meridian/internal/testing/sourcetest"
	"meridian/internal/testing/world"
	"meridian/routing"
	"meridian/routing/geo"
	"meridian/routing/geo/rtt"
)

// This file configures a generated world by running `meridian init`.

const (
	worldZone = "gtm.test"
	worldName = "www." + worldZone
)

var (
	worldBinary = flag.String("binary", "", "existing build whose init configures the generated worlds")

	worldBuild    sync.Mutex // guards worldBinary and worldBuildDir
	worldBuildDir string     // TestMain removes it
)

// buildMeridian builds the program once, and returns its path. The child processes of a later seedtest.Run
// inherit the path as a flag.
func buildMeridian(t *testing.T) string {
	worldBuild.Lock()
	defer worldBuild.Unlock()
	if *worldBinary != "" {
		return *worldBinary
	}
	sourcetest.DependOn(t, "meridian/cmd/meridian")
	if worldBuildDir == "" {
		worldBuildDir = must[string](t)(os.MkdirTemp("", "meridian-worlds-"))
	}
	path := filepath.Join(worldBuildDir, "meridian")
	build := exec.Command("go", "build", "-buildvcs=false", "-ldflags=-s -w", "-o", path, "meridian/cmd/meridian")
	build.Env = append(os.Environ(), "CGO_ENABLED=0", "GOEXPERIMENT=") // shares the cache of make build
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("building the program: %v\n%s", err, out)
	}
	if err := flag.Set("binary", path); err != nil {
		t.Fatal(err)
	}
	return path
}

// worldLocations returns the location of each region.
func worldLocations() []string {
	return append(simLocations(), "centralindia", "canadacentral", "uksouth", "koreacentral", "francecentral")
}

// worldCountry returns the country of a region's clients. The locations are those of worldLocations.
func worldCountry(region int) routing.GeoCode {
	return []routing.GeoCode{"US", "DE", "JP", "BR", "AU", "IN", "CA", "GB", "KR", "FR"}[region]
}

// worldService holds the choices for init that a world.World does not make.
type worldService struct {
	members int  // backends in each region, on consecutive ports; 0 means 1
	witness bool // the last region has only a witness
	useAPI  bool // planSource is api instead of file
}

// meridian runs a command that edits files.
func (c *worldCluster) meridian(args ...string) {
	if out, err := exec.Command(buildMeridian(c.t), args...).CombinedOutput(); err != nil {
		c.t.Fatalf("%v: meridian %v: %v\n%s", c.world, args, err, out)
	}
}

// runInit writes the service document and the node files. It keeps the existing keys.
func (c *worldCluster) runInit(service worldService) {
	w := c.world
	args := []string{
		"init", c.dir, "--force", "--zone", worldZone, "--path", "/status",
		"--routing-method", initMethod(w), "--reference", c.net.sites[0].reference(),
	}
	if w.SingleActive {
		args = append(args, "--tied-to-region", "yes")
	} else if w.Method == world.Priority { // a witness would imply singleActive
		args = append(args, "--tied-to-region", "no")
	}
	if service.useAPI {
		args = append(args, "--plan-source", "api")
	}
	if w.Network == world.Peering {
		args = append(args, "--private-peering")
	}
	if w.Gateways {
		args = append(args, "--tls", "none")
	} else {
		args = append(args, "--port", fmt.Sprint(worldAppPort))
	}
	for i, s := range c.net.machines {
		if service.witness && s.region == w.Regions-1 {
			c.net.machines[i].name = s.location() + "-witness"
			args = append(args, "--witness", s.nodeFlag(w))
		} else {
			args = slices.Concat(args, []string{"--node", s.nodeFlag(w)}, s.serverFlags(w, max(service.members, 1)))
		}
	}
	c.meridian(args...)
	if w.SingleActive { // further services are not tied to a region
		c.editDocument("\n  steering: observe", "\n  steering: apply")
		c.editDocument("\n  singleActive: true", "\n  singleActive: false")
	}
	if w.Method == world.Geographic {
		profile := "trafficRoutingMethod: Geographic\n    endpoints:\n"
		for _, s := range c.net.sites {
			profile += fmt.Sprintf("      - {name: %s, location: %[1]s, geoMapping: [%s]}\n",
				s.location(), worldCountry(s.region))
		}
		c.editDocument("trafficRoutingMethod: Performance\n", profile)
	}
}

// initMethod returns the value of --routing-method, which does not offer Geographic.
func initMethod(w world.World) string {
	if w.Method == world.Geographic {
		return string(world.Performance)
	}
	return string(w.Method)
}

func (s worldSite) location() string  { return worldLocations()[s.region] }
func (s worldSite) reference() string { return netip.AddrPortFrom(s.resolver, worldDNSPort).String() }

func (s worldSite) nodeFlag(w world.World) string {
	value := fmt.Sprintf("%s=%s/%s", s.location(), s.public[w.NodeFamily()], s.private)
	if w.Network == world.DualStack {
		value += "+" + s.public[world.IPv6].String()
	}
	return value
}

func (s worldSite) backendFlag(port int) string {
	return fmt.Sprintf("--backend=%s=http://%s", s.location(), netip.AddrPortFrom(s.backend, uint16(port)))
}

func (s worldSite) serverFlags(w world.World, members int) (flags []string) {
	if w.Gateways {
		for m := range members {
			flags = append(flags, s.backendFlag(worldAppPort+m))
		}
		return flags
	}
	var addresses []string
	for _, f := range w.Families() {
		addresses = append(addresses, s.target[f].String())
	}
	return []string{"--target", s.location() + "=" + strings.Join(addresses, "+")}
}

// replace replaces the first occurrence of old in a text that init wrote, and fails the test if there is none.
func (c *worldCluster) replace(text, old, replacement string) string {
	if !strings.Contains(text, old) {
		c.t.Fatalf("%v: init did not write %q:\n%s", c.world, old, text)
	}
	return strings.Replace(text, old, replacement, 1)
}

func (c *worldCluster) editDocument(old, replacement string) {
	path := filepath.Join(c.dir, "service.yaml")
	text := c.replace(string(must[[]byte](c.t)(os.ReadFile(path))), old, replacement)
	c.check(os.WriteFile(path, []byte(text), 0o600))
}

// setProfileKey adds a line such as "steering: observe" to the first profile.
func (c *worldCluster) setProfileKey(line string) {
	c.editDocument("    trafficRoutingMethod:", "    "+line+"\n    trafficRoutingMethod:")
}

// nodeConfig reads a node file, and changes the settings that would need the real machine. The node has no
// admin role, because the test calls the views.
func (c *worldCluster) nodeConfig(machine int) *nodefile.Node {
	s := c.net.machines[machine]
	path := filepath.Join(c.dir, s.name+".yaml")
	text := string(must[[]byte](c.t)(os.ReadFile(path))) + "resolver: {servers: ['127.0.0.1:9']}\n"
	text = c.replace(text, "\nnode:\n", fmt.Sprintf("\nnode:\n  dataDir: %q\n", c.dataDir(machine)))
	text = c.replace(text, c.net.sites[0].reference(), s.reference()) // init gives all nodes the same one
	if c.world.NoCertificates {
		text = c.replace(text, "  listen:\n", "  listen:\n"+badListeners(c.world, s))
	}
	if c.editNodeFile != nil {
		text = c.editNodeFile(machine, text)
	}
	config, err := nodefile.Parse(path, []byte(text), func(string) (string, bool) { return "", false })
	c.check(err)
	config.Roles.Admin = false
	return config
}

// badListeners returns TLS listeners whose certificate fails the probes. Clients use the plain listeners.
func badListeners(w world.World, s worldSite) (lines string) {
	bound := []netip.Addr{s.private}
	if w.Network == world.DualStack {
		bound = append(bound, s.public[world.IPv6])
	}
	for _, a := range bound {
		lines += fmt.Sprintf("    - {address: %q, tls: true, certificate: bad.crt, key: bad.key}\n",
			netip.AddrPortFrom(a, worldTLSPort))
	}
	return lines
}

// gossipAddress returns the address at which other nodes reach the node of a site.
func gossipAddress(w world.World, s worldSite) netip.Addr {
	if w.Network == world.Peering {
		return s.private
	}
	return s.public[w.NodeFamily()]
}

// worldAtlas locates the clients of a world. The next nearest location of a client is the next one in the list.
type worldAtlas struct {
	geotest.Atlas
	sites []worldSite
}

func (a worldAtlas) Table(places []geo.Place, _ *geo.LatencyTable, _ *rtt.Table) (*routing.ClientTable, error) {
	rankFrom := func(first int) (rank []routing.LocationID) {
		for i := range places {
			rank = append(rank, routing.LocationID((first+i)%len(places)))
		}
		return rank
	}
	classes := []routing.ClassInfo{{Geo: routing.World, Rank: rankFrom(0)}}
	for region, s := range a.sites {
		home := slices.IndexFunc(places, func(p geo.Place) bool { return string(p.Name) == s.location() })
		home = max(home, 0) // a plan may have renamed the location
		classes = append(classes, routing.ClassInfo{Geo: worldCountry(region), Rank: rankFrom(home)})
	}
	var blocks []routing.Block
	for _, f := range []world.Family{world.IPv4, world.IPv6} {
		for region, s := range a.sites {
			network := netip.PrefixFrom(s.client[f], map[world.Family]int{world.IPv4: 24, world.IPv6: 48}[f]).Masked()
			blocks = append(blocks, routing.Block{Prefix: network, Class: routing.ClassID(region + 1)})
		}
	}
	return routing.NewClientTable(slices.Values(blocks), classes)
}
