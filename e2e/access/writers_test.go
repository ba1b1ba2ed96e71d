//go:build linux

package access

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"regexp"
	"strings"
	"testing"

	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
)

const (
	platformFile = "service.yaml"
	payFile      = "teams/pay.yaml"
	shopFile     = "teams/shop.yaml"
	searchFile   = "teams/search.yaml"

	retiredRegion = "japaneast"
)

// teamFile takes the name of a team and the address of its backends. Their paths name the deployed release.
const teamFile = `# The %[1]s team owns this file.
services:
  - name: %[1]s # also the DNS name
    healthPath: /status
    backends:
      # Most clients are here.
      - {region: westus2, url: "http://%[2]s/%[1]s/us/v1"}
      - {region: westeurope, url: "http://%[2]s/%[1]s/eu/v1"} # keeps its data in the EU
      - {region: japaneast, url: "http://%[2]s/%[1]s/jp/v1"}
`

const terraformName = `
resource "meridian_profile" "legacy" {
  name = "legacy"
  endpoint {
    name     = "main"
    location = "westus2"
  }
}
`

// TestWritersKeepEachOthersChanges has three teams deploy from Git while an administrator retires a region, and
// ExternalDNS and Terraform each own a name.
func TestWritersKeepEachOthersChanges(t *testing.T) {
	home := installProvider(t)
	harness.Parallel(t) // only now, because the compiler would disturb the timing of other tests
	c := startCompany(t)
	repo, us, eu := c.repo, c.nodes[0], c.nodes[1]
	original := map[string]string{}
	for _, file := range companyFiles() {
		original[file] = repo.read(file)
		repo.merge(repo.propose(file, "Add "+file))
	}

	t.Log("ExternalDNS and Terraform each publish a name")
	externalDNS := harness.StartDNSProviderAt(t, us.server, us.location, "us")
	externalDNS.Change(t, "create", "", harness.WebhookRecord("ingress", us.address.String()))
	terraform := newWorkspace(t, home, terraformName, eu.server)
	terraform.succeeds(tofuApply, "1 added")

	t.Log("a region is retired while pull requests are open")
	repo.edit(payFile, "/pay/us/v1", "/pay/us/v2")
	payRelease := repo.propose(payFile, "Release pay v2")
	repo.edit(shopFile, "/shop/us/v1", "/shop/us/v2")
	shopRelease := repo.propose(shopFile, "Release shop v2")
	if !strings.Contains(payRelease.preview, "/pay/us/v2") || strings.Contains(payRelease.preview, "shop") {
		t.Errorf("got the preview\n%s\nwant pay's change, and nothing about shop", payRelease.preview)
	}
	c.administer(t, "location", "remove", retiredRegion, "--now", "--reason", "lease ended")
	repo.merge(payRelease)
	repo.merge(shopRelease)
	c.awaitReleases(t, us, "/pay/us/v2", "/shop/us/v2", "/search/us/v1")
	c.checkRetired(t)

	t.Log("a team rolls back its release, although another team has deployed since")
	repo.mustRunAs(payFile, "meridian", "plan", "rollback", "--reason", "v2 is broken")
	c.awaitReleases(t, us, "/pay/us/v1", "/shop/us/v2", "/search/us/v1")
	history := repo.mustRunAs(payFile, "meridian", "plan", "history")
	for text, want := range map[string]bool{"Release-pay-v2": true, "v2 is broken": true, "shop": false, "search": false} {
		if strings.Contains(history, text) != want {
			t.Errorf("got the history\n%s\nwant it to contain %q: %t", history, text, want)
		}
	}

	t.Log("every writer makes an unrelated change")
	externalDNS.Change(t, "updateNew", "", harness.WebhookRecord("ingress", eu.address.String()))
	terraform.edit(`"westus2"`, `"westeurope"`)
	terraform.succeeds(tofuApply, "0 added, 1 changed")
	for _, team := range companyTeams() {
		file := "teams/" + team + ".yaml"
		repo.edit(file, "/eu/v1", "/eu/v3")
		repo.merge(repo.propose(file, "Release "+team+" in Europe"))
	}
	repo.edit(platformFile, "\nprofiles:", "\nrecords: |\n  info TXT merged\n\nprofiles:")
	repo.merge(repo.propose(platformFile, "Add a record"))
	// The primary's own copy still has the retired region, and nothing that was deployed.
	own := hosttest.Read(t, c.dir+"/service.yaml") + "  - {name: status, endpoints: [{name: us, location: westus2}]}\n"
	hosttest.Write(t, c.dir, "service.new", own)
	hosttest.Run(t, "mv", c.dir+"/service.new", c.dir+"/service.yaml")
	checkNothingLost := func() {
		t.Helper()
		c.awaitAnswer(t, "A status.gtm.test", us.address.String())
		c.awaitReleases(t, us, "/pay/us/v1", "/shop/us/v2", "/search/us/v1")
		c.awaitReleases(t, eu, "/pay/eu/v3", "/shop/eu/v3", "/search/eu/v3")
		c.awaitAnswer(t, "TXT info.gtm.test", `"merged"`)
		c.awaitAnswer(t, "A ingress.gtm.test", eu.address.String())
		c.awaitAnswer(t, "A legacy.gtm.test", eu.address.String())
		c.checkRetired(t)
		terraform.succeeds(tofuEmptyPlan)
	}
	checkNothingLost()

	t.Log("after a pull, the files equal the plan, and deploying them changes nothing")
	plan := c.document(t)
	for _, file := range companyFiles() {
		if diff := repo.mustRunAs(file, "meridian", "plan", "diff", file); !strings.Contains(diff, "lease ended") {
			t.Errorf("got the differences\n%s\nwant them to name the removal of the region", diff)
		}
		repo.mustRunAs(file, "meridian", "plan", "pull", file)
		checkEqualsPlan(t, repo, file)
		checkPulledFile(t, original[file], repo.read(file))
		repo.merge(repo.propose(file, "Pull "+file))
	}
	for _, file := range companyFiles() {
		checkEqualsPlan(t, repo, file)
	}
	if got := c.document(t); got != plan {
		t.Errorf("got the plan\n%s\nwant it unchanged:\n%s", got, plan)
	}
	checkNothingLost()

	t.Log("a name that was pulled into Git can still be changed by its owner")
	externalDNS.Change(t, "updateNew", "", harness.WebhookRecord("ingress", us.address.String()))
	terraform.edit(`"westeurope"`, `"westus2"`)
	terraform.succeeds(tofuApply, "0 added, 1 changed")
	repo.edit(platformFile, "merged", "again")
	repo.merge(repo.propose(platformFile, "Change the record"))
	c.awaitAnswer(t, "TXT info.gtm.test", `"again"`)
	c.awaitAnswer(t, "A ingress.gtm.test", us.address.String())
	c.awaitAnswer(t, "A legacy.gtm.test", us.address.String())
}

func companyTeams() []string { return []string{"pay", "shop", "search"} }
func companyFiles() []string { return []string{platformFile, payFile, shopFile, searchFile} }

func checkEqualsPlan(t *testing.T, repo *repository, file string) {
	t.Helper()
	got := repo.mustRunAs(file, "meridian", "plan", "diff", file, "-o", "json", "--query", "[changes, drift][]")
	if strings.TrimSpace(got) != "[]" {
		t.Errorf("%s: got the differences %s, want none", file, got)
	}
}

// checkPulledFile checks that a file has lost the retired region, but none of its comments.
func checkPulledFile(t *testing.T, before, after string) {
	t.Helper()
	if strings.Contains(after, retiredRegion) || strings.Contains(after, "ns3") {
		t.Errorf("got the file\n%s\nwant it without the retired region", after)
	}
	for _, comment := range regexp.MustCompile(`#.*`).FindAllString(before, -1) {
		if !strings.Contains(after, comment) {
			t.Errorf("got the file\n%s\nwant it to keep the comment %q", after, comment)
		}
	}
}

// company runs the files of init in three regions, and has a repository with uncommitted files.
type company struct {
	dir   string        // the files of init
	nodes []companyNode // the first is the primary, and the last is in retiredRegion
	repo  *repository
}

type companyNode struct {
	location string
	address  netip.Addr
	server   string // its admin socket
}

func startCompany(t *testing.T) *company {
	t.Helper()
	dir, address := hosttest.Folder(t), harness.ReserveAddresses(t)
	c := &company{dir: dir}
	servers := address // of the backends, which have a port for each owner
	backend := startPathEcho(t, servers)
	command := []string{"meridian", "init", dir, "--local", "--zone=gtm.test", "--tls=none"}
	for _, location := range []string{"westus2", "westeurope", retiredRegion} {
		address = address.Next()
		c.nodes = append(c.nodes, companyNode{location, address, "unix://" + dir + "/" + location + "-1.sock"})
		command = append(command, "--node="+location+"="+address.String(), "--backend="+location+"=http://"+backend.String())
	}
	hosttest.Run(t, command...)
	for _, n := range c.nodes {
		file := n.location + "-1.yaml"
		resolver := fmt.Sprintf("resolver: {servers: [%q]}\n", harness.ClosedAddress)
		hosttest.Write(t, dir, file, hosttest.Read(t, dir+"/"+file)+resolver)
		hosttest.Start(t, nil, "meridian", "serve", "-c", dir+"/"+file)
	}
	for _, n := range c.nodes {
		hosttest.Eventually(t, 2*harness.StartTime, n.location+" being well", func() (bool, string) {
			out, code := harness.CLI(t, n.server, "status")
			return code == 0, out
		})
	}

	// The pipeline uses a node that is not the primary.
	c.repo = newRepository(t, "http://"+netip.AddrPortFrom(c.nodes[1].address, harness.AdminPort).String())
	add := func(file, text string, tokenArgs ...string) {
		hosttest.Write(t, c.repo.dir, file, text)
		out := c.administer(t, append([]string{"token", "create", "--role=admin"}, tokenArgs...)...)
		c.repo.tokens[file] = regexp.MustCompile(`mrd_\w+`).FindString(out)
	}
	add(platformFile, hosttest.Read(t, dir+"/service.yaml"), "platform")
	for _, team := range companyTeams() {
		add("teams/"+team+".yaml", fmt.Sprintf(teamFile, team, startPathEcho(t, servers)),
			team+"-team", "--profile="+team, "--allow-address="+servers.String()+"/32")
	}
	return c
}

// startPathEcho starts a backend that responds with the path of the request.
func startPathEcho(t *testing.T, address netip.Addr) netip.AddrPort {
	t.Helper()
	listener, err := net.Listen("tcp", netip.AddrPortFrom(address, 0).String())
	if err != nil {
		t.Fatal(err)
	}
	echo := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, r.URL.Path) })
	server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: echo}}
	server.Start()
	t.Cleanup(server.Close)
	return netip.MustParseAddrPort(listener.Addr().String())
}

// administer makes a change on the primary, and waits until all nodes have applied it.
func (c *company) administer(t *testing.T, args ...string) string {
	t.Helper()
	return hosttest.Run(t, append([]string{"meridian", "--server", c.nodes[0].server, "--wait=all"}, args...)...)
}

// document returns the service document of the active plan.
func (c *company) document(t *testing.T) string {
	t.Helper()
	dir := hosttest.Folder(t) + "/plan"
	hosttest.Run(t, "meridian", "--server", c.nodes[0].server, "plan", "show", "--out", dir)
	return hosttest.Run(t, "sh", "-ec", `cat "$0"/service.*`, dir)
}

func (c *company) checkRetired(t *testing.T) {
	t.Helper()
	if plan := c.document(t); strings.Contains(plan, retiredRegion) {
		t.Errorf("got the plan\n%s\nwant it without %s", plan, retiredRegion)
	}
	c.awaitAnswer(t, "NS gtm.test", "ns1.gtm.test.", "ns2.gtm.test.")
}

// awaitAnswer waits until the name servers of the remaining regions give an answer.
func (c *company) awaitAnswer(t *testing.T, question string, want ...string) {
	t.Helper()
	for _, n := range c.nodes[:2] {
		harness.AwaitAnswer(t, harness.StartTime, netip.AddrPortFrom(n.address, harness.FixedPort), question, want...)
	}
}

// awaitReleases waits until a gateway forwards to backends with these paths. Each begins with the name of its service.
func (c *company) awaitReleases(t *testing.T, n companyNode, paths ...string) {
	t.Helper()
	client := &http.Client{Timeout: harness.ConvergeTime, Transport: &http.Transport{DisableKeepAlives: true}}
	gateway := "http://" + netip.AddrPortFrom(n.address, harness.HTTPPort).String()
	for _, path := range paths {
		request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, gateway+"/page", nil)
		if err != nil {
			t.Fatal(err)
		}
		request.Host = strings.Split(path, "/")[1] + ".gtm.test"
		hosttest.Eventually(t, harness.StartTime, n.location+" forwarding to "+path, func() (bool, string) {
			response, err := client.Do(request)
			if err != nil {
				return false, err.Error()
			}
			defer response.Body.Close()
			body, err := io.ReadAll(response.Body)
			return string(body) == path+"/page", fmt.Sprint(response.Status, " ", string(body), " ", err)
		})
	}
}
