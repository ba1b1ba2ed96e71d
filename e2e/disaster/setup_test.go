//go:build linux

package disaster

import (
	"fmt"
	"net/netip"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"meridian/configs"
	"meridian/internal/testing/hosttest"
)

// setup describes a call of `meridian init`, and the network for the result.
type setup struct {
	name      string
	nodes     []int // number of nodes in each region; if nil, the README's command is used
	dnsOnly   bool
	services  bool          // two more services are added to the document; see addServices
	noRoute   bool          // nodes have no route to other regions' backends; otherwise those packets vanish
	roundTrip time.Duration // between regions
	capacity  []int         // requests per second that each region can serve, and its unitCapacity

	interval   time.Duration // between the requests of a scheduled client; 1 s if zero
	getPercent int           // share of GET among those requests; 50 if zero

	bgp          bool // gateways have backup routes, and share a name server address; see prepareBGP
	singleActive bool // the method is Priority, and data is tied to a region
	witness      bool // a third region has a witness
	preferHTTP1  bool // the TLS listeners have preferHttp1

	database   databaseKind
	healthPath string // the application's health check, if it is not init's default
}

// place is a region's name and an address that the built-in location table puts near it.
// Like all addresses of the suite, it is only used inside the test's namespaces.
type place struct{ name, client string }

func places() []place {
	return []place{
		{"us-east-1", "128.59.1.10"},
		{"eu-west-1", "134.226.1.10"},
		{"ap-northeast-1", "133.11.1.10"},
		{"sa-east-1", "143.107.1.10"},
		{"ap-southeast-2", "129.78.1.10"},
	}
}

// serviceHost is the name of the service that init creates.
const serviceHost = "www.gtm.example.com"

// command returns the init command, whose third word is the output directory.
func (s setup) command(t *testing.T) []string {
	if s.nodes == nil {
		command := regexp.MustCompile(`(?m)^meridian init (.*\\\n)*.*`).FindString(hosttest.Read(t, root+"/README.md"))
		if command == "" {
			t.Fatal("the README has no init command")
		}
		return strings.Fields(strings.ReplaceAll(command, "\\\n", ""))
	}
	command := "meridian init conf --zone gtm.example.com"
	server := " --target %s=203.0.113.%d9"
	if !s.dnsOnly {
		command += " --tls private-ca"
		server = " --backend %s=http://10.0.%d.5:8080"
	}
	if s.singleActive {
		command += " --routing-method Priority --tied-to-region yes"
	}
	if s.witness {
		r := witnessRegion()
		command += fmt.Sprintf(" --witness %s=%s", r.name, r.nodes[0].address)
	}
	if s.healthPath != "" {
		command += " --path " + s.healthPath
	}
	for i, count := range s.nodes {
		name := places()[i].name
		for j := range count {
			command += fmt.Sprintf(" --node %s=203.0.113.%d%d", name, i+1, j)
		}
		command += fmt.Sprintf(server, name, i+1)
	}
	return strings.Fields(command)
}

// parseRegions returns the regions, nodes and servers that an init command names.
func parseRegions(t *testing.T, command []string) (regions []*region) {
	for i, option := range command {
		if option != "--node" && option != "--backend" && option != "--target" {
			continue
		}
		name, value, _ := strings.Cut(command[i+1], "=")
		at := slices.IndexFunc(regions, func(r *region) bool { return r.name == name })
		if at < 0 {
			known := slices.IndexFunc(places(), func(p place) bool { return p.name == name })
			if known < 0 {
				t.Fatalf("region %q is missing from places", name)
			}
			at, regions = len(regions), append(regions, &region{place: places()[known]})
		}
		switch r := regions[at]; option {
		case "--node":
			public, private, _ := strings.Cut(value, "/")
			r.nodes = append(r.nodes, &node{region: r, address: public, private: private})
		case "--backend":
			r.backend = netip.MustParseAddrPort(strings.TrimPrefix(value, "http://"))
		case "--target":
			r.backend = netip.MustParseAddrPort(value + ":80")
		}
	}
	return regions
}

// declareCapacity adds the capacities of the setup to a service document.
func (c *cluster) declareCapacity(t *testing.T, dir string) {
	document := hosttest.Read(t, dir+"/service.yaml")
	for i, capacity := range c.capacity {
		line := "  - name: " + c.regions[i].name + "\n"
		document = strings.Replace(document, line, fmt.Sprintf("%s    unitCapacity: {requestsPerSecond: %d}\n", line, capacity), 1)
	}
	hosttest.Write(t, dir, "service.yaml", document)
}

// setTTL sets the TTL of all profiles, in seconds.
func setTTL(t *testing.T, dir string, ttl int) {
	const section = "\nprofileDefaults:\n"
	document := regexp.MustCompile(`(?m)^  ttl: .*\n`).ReplaceAllString(hosttest.Read(t, dir+"/service.yaml"), "")
	if !strings.Contains(document, section) {
		document = replace(t, document, "\nprofiles:\n", section+"\nprofiles:\n")
	}
	hosttest.Write(t, dir, "service.yaml", replace(t, document, section, fmt.Sprintf("%s  ttl: %d\n", section, ttl)))
}

// shortenStops turns lateRequestTimeout off in the node files, so that a stopping node waits only for the TTL.
func shortenStops(t *testing.T, dir string) {
	setting := regexp.MustCompile(`(?m)^ *lateRequestTimeout: .*\n`)
	files, _ := filepath.Glob(dir + "/*.yaml") // the pattern is valid
	for _, file := range files {
		text := setting.ReplaceAllString(hosttest.Read(t, file), "")
		text = strings.Replace(text, "\ngateway:\n", "\ngateway:\n  lateRequestTimeout: 0s\n", 1)
		hosttest.Write(t, dir, filepath.Base(file), text)
	}
}

// prepareTTL returns the TTL of a service document, after shortening it for -short. Setups with
// a capacity keep it, because a short outage has too few failed requests to estimate them within 10 %.
// Those with singleActive already have a shorter one.
func (s setup) prepareTTL(t *testing.T, dir string) time.Duration {
	if testing.Short() && s.capacity == nil && !s.singleActive {
		setTTL(t, dir, 5)
		shortenStops(t, dir)
	}
	bundle, err := configs.LoadBundle(dir + "/service.yaml")
	if err != nil {
		t.Fatal(err)
	}
	service, err := bundle.Compile(configs.Options{})
	if err != nil {
		t.Fatal(err)
	}
	return time.Duration(service.Plan.Profiles[0].TTL) * time.Second
}
