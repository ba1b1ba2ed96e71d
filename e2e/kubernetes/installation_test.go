//go:build linux

package kubernetes

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"

	"meridian/admin/api"
)

const (
	chart       = repository + "/packaging/helm/meridian"
	serviceName = "www.gtm.test"
	entrypoint  = "/usr/bin/meridian"

	// The last numbers of the addresses that are reserved in each region's public network.
	dnsHost     = "53"
	clusterHost = "46"
)

// installation is Meridian in two regions. DNS prefers us, which also has the primary.
type installation struct {
	us, eu               *region
	usAddress, euAddress string // addresses of the gateways' load balancers
	dir                  string // output of `meridian init`
	tls                  *tls.Config
	retryDNS             bool // clients try the next name server after a failure, as resolvers do
}

func (in *installation) regions() []*region      { return []*region{in.us, in.eu} }
func (in *installation) path(name string) string { return filepath.Join(in.dir, name) }

func (in *installation) nameServers() []nameServer {
	return append(in.us.nameServers(), in.eu.nameServers()...)
}

func (r *region) nameServers() []nameServer {
	return []nameServer{{"udp", r.network + dnsHost}, {"tcp", r.network + dnsHost}}
}

// prepare creates the regions, deploys the shop, and follows the steps that `meridian init`
// prints, up to the Helm commands.
func prepare(t *testing.T) *installation {
	control := startAPIServer(t, "")
	control.startControllers(t)
	self, err := os.Executable()
	check(t, err)
	meridian := image{os.Getenv(binaryEnv), entrypoint}
	images := map[string]image{"meridian:v1": meridian, "meridian:v2": meridian, "shop": {self, shopEntrypoint}}
	in := &installation{
		us:  startRegion(t, control, "westus2", "198.51.100.", images),
		eu:  startRegion(t, control, "westeurope", "203.0.113.", images),
		dir: t.TempDir(),
	}
	in.writeConfiguration(t)
	for _, r := range in.regions() {
		eventually(t, func() error { // every pod with a service account token mounts this
			_, err := dataOf(r.configMaps(), "kube-root-ca.crt")
			return err
		})
		check(t, create(r.name, readFile(t, "testdata/shop.yaml")))
		r.kubectl(t, "create", "secret", "generic", "meridian-keys", "--from-file", in.path("gossip.key"), "--from-file", in.path("secrets.key"))
		r.kubectl(t, "create", "secret", "tls", "meridian-tls", "--cert", in.path("generated.crt"), "--key", in.path("generated.key"))
		r.awaitRollout(t)
	}
	return in
}

// install installs the chart, with additional values for each region.
func (in *installation) install(t *testing.T, usValues, euValues string) {
	in.helmInstall(t, in.us, "--set="+usValues, "--set-file=plan.document="+in.path("service.yaml"))
	in.helmInstall(t, in.eu, "--set="+euValues)
	in.us.awaitRollout(t)
	in.eu.awaitRollout(t)
	get := []string{"get", "service", "meridian-gateway", "-o=jsonpath={.status.loadBalancer.ingress[0].ip}"}
	in.usAddress, in.euAddress = in.us.kubectl(t, get...), in.eu.kubectl(t, get...)
	in.awaitHealthy(t)
	in.awaitAnswer(t, in.usAddress)
}

// writeConfiguration runs `meridian init`.
func (in *installation) writeConfiguration(t *testing.T) {
	args := []string{"init", in.dir, "--kubernetes", "--zone=gtm.test", "--image=meridian:v1", "--tls=private-ca", "--routing-method=Priority"}
	args = append(args, "--tied-to-region=no") // the tests expect both regions to serve, and no failover delay
	for _, r := range in.regions() {
		args = append(args, "--node", r.name+"="+r.network+dnsHost, "--cluster-address", r.name+"="+r.network+clusterHost,
			"--backend", r.name+"=http://shop."+r.name+".svc")
	}
	run(t, os.Getenv(binaryEnv), args...)
	in.tls = &tls.Config{ServerName: serviceName, RootCAs: x509.NewCertPool()}
	in.tls.RootCAs.AppendCertsFromPEM([]byte(readFile(t, in.path("ca.crt"))))
}

// shortenTimers edits the service document for quick rollouts, with one gateway in each region.
func (in *installation) shortenTimers(t *testing.T) {
	var document object
	check(t, yaml.Load([]byte(readFile(t, in.path("service.yaml"))), &document))
	profile := document["profiles"].([]any)[0].(object)
	monitor := profile["monitorConfig"].(object)
	profile["ttl"], monitor["intervalInSeconds"], monitor["timeoutInSeconds"] = 3, 2, 2
	for _, location := range document["locations"].([]any) {
		location.(object)["sku"] = object{"capacity": 1}
	}
	text, err := yaml.Dump(document)
	check(t, err)
	check(t, writeFile(in.path("service.yaml"), string(text)))
}

func (in *installation) helmInstall(t *testing.T, r *region, flags ...string) {
	flags = append(flags, "-n", r.name, "-f", in.path("values-"+r.name+".yaml"))
	run(t, "helm", append([]string{"lint", "--strict", "--kube-version=1.30.0", chart}, flags...)...)
	run(t, "helm", append([]string{"install", "meridian", chart}, flags...)...)
}

// helmUpgrade changes values of the release, and waits for the rollout.
func (r *region) helmUpgrade(t *testing.T, values string) {
	t.Helper()
	run(t, "helm", "upgrade", "meridian", chart, "-n", r.name, "--reuse-values", "--set", values)
	r.awaitRollout(t)
}

func (r *region) kubectl(t *testing.T, args ...string) string {
	t.Helper()
	return run(t, "kubectl", append([]string{"-n", r.name}, args...)...)
}

// awaitRollout waits until all workloads are up to date and their old pods have exited.
func (r *region) awaitRollout(t *testing.T) {
	t.Helper()
	r.kubectl(t, "rollout", "status", "deployments,statefulsets", "--timeout", waitTimeout.String())
	eventually(t, func() error {
		for _, p := range r.pods() {
			if p.Metadata.DeletionGracePeriodSeconds != nil {
				return fmt.Errorf("pod %s is still terminating", p.Metadata.Name)
			}
		}
		return nil
	})
}

// runningPods returns the pods whose names have the prefix.
func (r *region) runningPods(prefix string) (pods []*pod) {
	for name, p := range r.running.Range {
		if strings.HasPrefix(name.(string), prefix) {
			pods = append(pods, p.(*pod))
		}
	}
	return pods
}

// meridian runs a command in the region's first core pod.
func (r *region) meridian(t *testing.T, args ...string) string {
	t.Helper()
	pods := r.runningPods("meridian-core-0")
	if len(pods) == 0 {
		t.Fatalf("meridian-core-0 is not running in %s", r.name)
	}
	out, err := pods[0].exec(t.Context(), append([]string{entrypoint}, args...)...)
	check(t, err)
	return out
}

// awaitHealthy waits until every node sees exactly the running pods as alive, and reports no problem.
func (in *installation) awaitHealthy(t *testing.T) {
	t.Helper()
	pods := append(in.us.runningPods("meridian"), in.eu.runningPods("meridian")...)
	var want []string
	for _, p := range pods {
		want = append(want, p.String())
	}
	slices.Sort(want)
	for _, p := range pods {
		eventually(t, func() error {
			out, err := p.exec(t.Context(), entrypoint, "nodes", "-o=json")
			if err != nil {
				return err
			}
			var list api.Nodes
			check(t, json.Unmarshal([]byte(out), &list))
			var alive []string
			for _, n := range list.Nodes {
				if n.Member == "alive" {
					alive = append(alive, n.Name)
				}
			}
			if !slices.Equal(alive, want) {
				return fmt.Errorf("%s: got alive nodes %v, want %v", p, alive, want)
			}
			_, err = p.exec(t.Context(), entrypoint, "status")
			return err
		})
	}
}

// awaitAnswer waits until both core pods behind each name server return the address.
func (in *installation) awaitAnswer(t *testing.T, want string) {
	t.Helper()
	awaitAnswerFrom(t, in.nameServers(), want)
}

func awaitAnswerFrom(t *testing.T, servers []nameServer, want string) {
	t.Helper()
	eventually(t, func() error {
		for _, s := range slices.Repeat(servers, 2) {
			got, _, err := s.lookup(resolverTimeout)
			if err != nil {
				return err
			}
			if got != want {
				return fmt.Errorf("name server %v: got %s, want %s", s, got, want)
			}
		}
		return nil
	})
}
