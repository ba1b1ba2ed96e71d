//go:build linux

package cli

import (
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
)

// guideRegion is a region of docs/start/importing.md. Its node is at network.10, behind NAT, and its
// server at network.20.
type guideRegion struct {
	name, network, private, continent, server6 string

	ns   hosttest.Namespace
	node *hosttest.Process
}

func (r *guideRegion) server() string { return r.network + ".20" }

const guideRoot, guideResolver = "198.18.0.1", "198.18.0.2"

// guideSSH stands in for ssh, chown and systemctl. Each machine is a directory.
const guideSSH = `ssh() (
	machine=$PWD/${1#root@}; shift; mkdir -p "$machine"
	chown() { ls "${@:2}" >/dev/null; }
	systemctl() { touch "$machine/enabled"; }
	eval "${*//\/etc\/meridian/$machine}"
)
`

// TestImportGuide runs the commands of docs/start/importing.md, and then cuts off the primary's region.
func TestImportGuide(t *testing.T) {
	harness.Parallel(t)
	hosttest.Need(t, "bash", "dig", "nft", "tar", "unbound")
	page := hosttest.Read(t, filepath.Join(harness.Root, "docs/start/importing.md"))
	blocks := regexp.MustCompile("(?s)```bash guide\n(.*?)```").FindAllStringSubmatch(page, -1)
	if n := countCommands(page); n > 6 || len(blocks) != 5 {
		t.Fatalf("the guide has %d commands in %d blocks, want at most 6 in 5", n, len(blocks))
	}
	router, regions := newGuideNetwork(t)
	dir, server := hosttest.Folder(t), ""
	services := writeGuideInput(t, dir, regions)
	step := func(i int) []string {
		return router.Command("env", "-C", dir, "MERIDIAN_SERVERS="+server, "bash", "-ec", guideSSH+blocks[i][1])
	}
	await := func(i int) {
		hosttest.Eventually(t, 3*harness.StartTime, blocks[i][1], func() (bool, string) {
			out, err := hosttest.Attempt(t, step(i)...)
			return err == nil, out
		})
	}
	report := hosttest.Run(t, step(0)...)
	delegation := hosttest.Delegation(hosttest.Run(t, step(1)...))
	hosttest.Run(t, step(2)...)
	router.StartRoot(t, guideRoot, delegation...)
	router.StartResolver(t, hosttest.Resolver{Listen: guideResolver, Source: guideResolver, Root: guideRoot})
	for _, r := range regions {
		machine := hosttest.Machine{Namespace: r.ns, Dir: filepath.Join(dir, r.network+".10"), Resolver: guideResolver}
		if _, err := os.Stat(machine.Dir + "/enabled"); err != nil {
			t.Fatalf("the node in %s was not started: %v", r.name, err)
		}
		r.node = machine.StartNode(t)
	}
	server = hosttest.AdminSocket(regions[0].node)
	await(3)
	await(4)
	for question, want := range map[string]string{
		"example.com MX": "mail.example.com.", "ns1.example.com": "198.18.9.53", "www.example.com": regions[0].server(),
		"imported.example.com": "198.18.9.80", "regional.example.com": "198.18.9.80",
	} {
		if got := hosttest.Run(t, router.Command(strings.Fields("dig +short @"+guideResolver+" "+question)...)...); !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want %s", question, got, want)
		}
	}
	checkDarkRegion(t, router, regions, services, report)
}

// checkDarkRegion checks that the first region leaves the answers of exactly the services without a warning.
func checkDarkRegion(t *testing.T, router hosttest.Namespace, regions []*guideRegion, services []string, report string) {
	dark := regions[0]
	using := func() (names []string) {
		for _, name := range services {
			args := []string{"dig", "+short"}
			for i := range 24 {
				at, subnet := "@"+regions[1+i%2].network+".10", fmt.Sprintf("+subnet=12.%d.0.0/24", i)
				args = append(args, name, "A", at, subnet, name, "AAAA", at, subnet)
			}
			answers := strings.Fields(hosttest.Run(t, router.Command(args...)...))
			if len(answers) < 24 {
				t.Fatalf("%s: got %q, want an answer for every client", name, answers)
			}
			if slices.Contains(answers, dark.server()) || slices.Contains(answers, dark.server6) {
				names = append(names, name)
			}
		}
		return names
	}
	if got := using(); len(got) != 12 {
		t.Fatalf("got %s in the answers of %q, want it in those of all 12 services", dark.name, got)
	}
	warnings := strings.Join(regexp.MustCompile(`warnings:\n(  .*\n)+`).FindAllString(report, -1), "")
	warned := slices.DeleteFunc(slices.Clone(services), func(name string) bool {
		return !strings.Contains(warnings, " "+name+" A: clients still get "+dark.server())
	})
	if want := []string{"images.example.com.", "legal.example.com."}; !slices.Equal(warned, want) {
		t.Fatalf("got warnings about %q, want %q:\n%s", warned, want, report)
	}
	router.Drop(t, "iifname r0")
	hosttest.Eventually(t, 2*time.Minute, "the dark region to leave the answers", func() (bool, string) {
		got := using()
		return slices.Equal(got, warned), fmt.Sprint(got)
	})
	hosttest.Eventually(t, time.Minute, "the resolver to follow", func() (bool, string) {
		out, _ := hosttest.Attempt(t, router.Command("dig", "+short", "@"+guideResolver, "www.example.com")...)
		return strings.Contains(out, regions[1].server()), out
	})
}

func newGuideNetwork(t *testing.T) (hosttest.Namespace, []*guideRegion) {
	router := hosttest.NewRouter(t, guideRoot, guideResolver)
	regions := []*guideRegion{
		{name: "us-east-1", network: "192.0.2", private: "10.0.1.4", continent: "NA", server6: "2001:db8:1::20"},
		{name: "eu-west-1", network: "198.51.100", private: "10.0.2.4", continent: "EU", server6: "2001:db8:2::20"},
		{name: "ap-northeast-1", network: "203.0.113", private: "10.0.3.4", continent: "AS", server6: "2001:db8:3::20"},
	}
	for i, r := range regions {
		r.ns = hosttest.NewNamespace(t, r.server())
		device, gateway := fmt.Sprint("r", i), strings.TrimSuffix(r.private, "4")+"1"
		hosttest.Connect(t, router, r.ns, device)
		router.Batch(t, "address add "+gateway+"/24 dev "+device, "route add "+r.network+".0/24 via "+r.private)
		r.ns.Batch(t, "address add "+r.private+"/24 dev "+device, "route add default via "+gateway)
		hosttest.Run(t, router.Command("nft", fmt.Sprintf(`table ip nat%d {
			chain in { type nat hook prerouting priority -100; ip daddr %[2]s dnat to %[3]s; }
			chain own { type nat hook output priority -100; ip daddr %[2]s dnat to %[3]s; }
			chain out { type nat hook postrouting priority 100; ip saddr %[3]s snat to %[2]s; }
		}`, i, r.network+".10", r.private))...)
		var l net.Listener
		var err error
		if r.ns.Inside(t, func() { l, err = net.Listen("tcp", r.server()+":80") }); err != nil {
			t.Fatal(err)
		}
		s := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "ok") })}
		go s.Serve(l)
		t.Cleanup(func() { s.Close() })
	}
	return router, regions
}

// writeGuideInput writes a listing with 12 services and a zone file, and returns the names of the services.
func writeGuideInput(t *testing.T, dir string, regions []*guideRegion) (services []string) {
	type fields = map[string]any
	values := func(value string) []fields { return []fields{{"Value": value}} }
	const soa = "ns1.example.com. hostmaster.example.com. 1 7200 900 1209600 60"
	sets := []fields{{"Name": "example.com.", "Type": "SOA", "TTL": 900, "ResourceRecords": values(soa)}}
	var checks []fields
	for i, r := range regions {
		add := func(name, policy string, value any) fields {
			set := fields{
				"Name": name + "example.com.", "Type": "A", "TTL": 5, "SetIdentifier": r.name, policy: value,
				"ResourceRecords": values(r.server()), "HealthCheckId": r.name + "HTTP",
			}
			sets, services = append(sets, set), append(services, name+"example.com.")
			return set
		}
		for _, kind := range []string{"HTTP", "TCP", "HTTP_STR_MATCH"} {
			checks = append(checks, fields{"Id": r.name + kind, "HealthCheckConfig": fields{
				"Type": kind, "IPAddress": r.server(), "Port": 80, "SearchString": "ok", "RequestInterval": 10, "FailureThreshold": 1,
			}})
		}
		add("", "Region", r.name)
		add("api.", "Region", r.name)
		v6 := add("api.", "Region", r.name)
		v6["Type"], v6["ResourceRecords"] = "AAAA", values(r.server6)
		add("search.", "Region", r.name)["HealthCheckId"] = r.name + "HTTP_STR_MATCH"
		add("mqtt.", "MultiValueAnswer", true)["HealthCheckId"] = r.name + "TCP"
		add("canary.", "Weight", []int{90, 5, 5}[i])
		add("batch.", "Weight", []int{1, 0, 0}[i])
		add("maps.", "GeoProximityLocation", fields{"AWSRegion": r.name})
		add("news.", "GeoLocation", []fields{{"CountryCode": "US"}, {"CountryCode": "*"}, {"CountryCode": "JP"}}[i])
		add("legal.", "GeoLocation", fields{"ContinentCode": r.continent})
		delete(add("images.", "Region", r.name), "HealthCheckId")
		if i < 2 {
			add("shop.", "Failover", []string{"PRIMARY", "SECONDARY"}[i])
		}
	}
	alias := fields{"HostedZoneId": "Z1", "DNSName": "shop.example.com.", "EvaluateTargetHealth": true}
	sets = append(sets, fields{"Name": "pay.example.com.", "Type": "A", "AliasTarget": alias})
	recordsJSON, _ := json.Marshal(fields{"ResourceRecordSets": sets})
	checksJSON, _ := json.Marshal(fields{"HealthChecks": checks})
	hosttest.Write(t, dir, "records.json", string(recordsJSON), "checks.json", string(checksJSON), "example.com.zone",
		"$ORIGIN example.com.\n$TTL 300\n@ SOA "+soa+"\n@ NS ns1\n@ MX 10 mail\nns1 A 198.18.9.53\nmail A 198.18.9.25\n"+
			"www CNAME shop\n* A 198.18.9.80\n")
	return slices.Compact(slices.Sorted(slices.Values(append(services, "pay.example.com."))))
}
