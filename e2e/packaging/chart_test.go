package packaging

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"

	"meridian/configs/nodefile"
)

const (
	chartDir       = root + "/packaging/helm/meridian"
	requiredValues = "--set=location=West US 2,image.repository=meridian,image.tag=v1"
	fullValues     = "--values=testdata/chart-full.yaml"
)

// helm returns a Helm command that has no cluster to talk to.
func helm(t *testing.T, args ...string) *exec.Cmd {
	t.Helper()
	if _, err := exec.LookPath("helm"); err != nil && os.Getenv("CI") != "true" {
		t.Skip("needs helm")
	}
	return exec.CommandContext(t.Context(), "helm", append(args, "--namespace=edge", "--kube-version=1.30.0", "--kubeconfig="+filepath.Join(t.TempDir(), "none"))...)
}

// manifests holds rendered objects by KIND/NAME, with the suffix @NAMESPACE for those
// outside the release's namespace.
type manifests map[string]any

func renderChart(t *testing.T, args ...string) manifests {
	t.Helper()
	decoder := yaml.NewDecoder(strings.NewReader(output(t, helm(t, append([]string{"template", "meridian", chartDir}, args...)...))))
	all := manifests{}
	for {
		var object map[string]any
		if err := decoder.Decode(&object); errors.Is(err, io.EOF) {
			return all
		} else if err != nil {
			t.Fatal(err)
		}
		get := manifests(object).get
		key := strings.TrimSuffix(get("kind")+"/"+get("metadata name")+"@"+get("metadata namespace"), "@edge")
		if all[key] != nil {
			t.Errorf("%s is rendered twice", key)
		}
		all[key] = object
	}
}

// get returns the value at a space-separated path, or "absent".
func (m manifests) get(path string) string {
	var value any = map[string]any(m)
	for key := range strings.FieldsSeq(path) {
		list, _ := value.([]any)
		mapping, _ := value.(map[string]any)
		if i, err := strconv.Atoi(key); err == nil && i < len(list) {
			value = list[i]
		} else if value = mapping[key]; value == nil {
			return "absent"
		}
	}
	return fmt.Sprint(value)
}

// node parses a component's node file as its first pod would.
func (m manifests) node(t *testing.T, component, podIP string) *nodefile.Node {
	t.Helper()
	env := map[string]string{"POD_NAME": "meridian-" + component + "-0", "POD_IP": podIP}
	text := m.get("ConfigMap/meridian-" + component + " data node.yaml")
	n, err := nodefile.Parse("node.yaml", []byte(text), func(name string) (string, bool) { return env[name], env[name] != "" })
	if err != nil {
		t.Fatalf("%v\n%s", err, text)
	}
	return n
}

func TestChartLint(t *testing.T) {
	output(t, helm(t, "lint", "--strict", chartDir))
	output(t, helm(t, "lint", "--strict", chartDir, requiredValues, fullValues))
}

func TestChartVariants(t *testing.T) {
	const core, gateway = "StatefulSet/meridian-core spec ", "Deployment/meridian-gateway spec "
	for values, fields := range map[string][][2]string{
		"--set=gateway.replicas=3": {
			{gateway + "replicas", "3"},
			{core + "template spec automountServiceAccountToken", "false"},
			{"Service/meridian-dns spec ports 1 protocol", "UDP"},
			{"Service/meridian-nodes spec publishNotReadyAddresses", "true"},
			{"Service/meridian-gateway spec publishNotReadyAddresses", "absent"},
			{"Service/meridian-admin", "absent"},
			{"Service/meridian-cluster", "absent"},
		},
		"--set=gateway.enabled=false":      {{gateway, "absent"}, {"Service/meridian-gateway", "absent"}, {"Role/meridian-discovery-edge", "absent"}},
		"--set=gateway.scaledBy=external":  {{gateway + "replicas", "absent"}, {"Role/meridian-scaling", "absent"}},
		"--set=dns.service.type=ClusterIP": {{"Service/meridian-dns spec externalTrafficPolicy", "absent"}},
		"--set=enabled=true,core.dnsConfig.searches[0]=example.com,dns.service.allocateLoadBalancerNodePorts=false,gateway.replicas=0": {
			{core + "template spec dnsConfig searches", "[example.com]"},
			{"Service/meridian-dns spec allocateLoadBalancerNodePorts", "false"},
			{gateway + "replicas", "0"},
		},
		"--set=cluster.loadBalancer=192.0.2.1:7946,cluster.service.publishNotReadyAddresses=false": {
			{"Service/meridian-cluster spec publishNotReadyAddresses", "false"},
		},
		"--set=serviceMonitor.enabled=true,admin.metricsPort=9153": {
			{"ServiceMonitor/meridian-metrics spec endpoints", "[map[interval:5s port:metrics relabelings:[map[action:labeldrop regex:endpoint]]]]"},
			{"Service/meridian-nodes spec ports 4 name", "metrics"},
		},
		"--set=edition=2": {
			{gateway + "template spec terminationGracePeriodSeconds", "195"},
			{core + "template spec terminationGracePeriodSeconds", "135"},
		},
		"--set=gateway.lateRequestTimeout=20": {
			{gateway + "template spec terminationGracePeriodSeconds", "155"},
			{core + "template spec terminationGracePeriodSeconds", "135"},
		},
		fullValues: {
			{"Service/meridian-cluster spec publishNotReadyAddresses", "true"},
			{"Service/meridian-dns metadata annotations argocd.argoproj.io/sync-options", "ServerSideApply=true"},
			{gateway + "replicas", "absent"},
			{gateway + "template spec terminationGracePeriodSeconds", "255"},
			{gateway + "template spec containers 0 env 2 name", "EXTRA"},
			{gateway + "template spec nodeSelector pool", "edge"},
			{gateway + "template metadata labels app.kubernetes.io/component", "gateway"},
			{core + "template spec automountServiceAccountToken", "true"},
			{core + "template spec volumes 2 configMap items 1 path", "policies/all.xml"},
			{"Role/meridian-scaling rules 0 resourceNames", "[meridian-gateway]"},
			{"RoleBinding/meridian-discovery-edge@shop subjects 0 namespace", "edge"},
			{"Service/meridian-cluster spec ports 0 port", "17946"},
			{"Service/meridian-cluster spec selector app.kubernetes.io/component", "absent"},
			{"Service/meridian-dns spec ports 1", "absent"},
			{"Service/meridian-gateway spec ports 2 port", "8883"},
			{"Service/meridian-gateway-udp spec ports 0 port", "514"},
			{"ServiceMonitor/meridian-metrics spec endpoints 0 tlsConfig serverName", "meridian-admin.edge.svc"},
			{"ServiceMonitor/meridian-metrics spec endpoints 0 relabelings", "[map[action:labeldrop regex:endpoint]]"},
			// Users' text is neither a template nor YAML.
			{"Service/meridian-dns-udp metadata annotations note", "{{ .Release.Name }}\n---\nkind: Pod"},
			{"ConfigMap/meridian-plan data service.yaml", "  # {{ .Release.Name }}\nprimaryNode: westus2-meridian-core-0\n\n"},
		},
	} {
		m := renderChart(t, requiredValues, values)
		for _, field := range fields {
			if got := m.get(field[0]); got != field[1] {
				t.Errorf("%s: %s: got %q, want %q", values, field[0], got, field[1])
			}
		}
	}
}

func TestChartNodeFiles(t *testing.T) {
	m := renderChart(t, requiredValues, fullValues)
	core, gateway := m.node(t, "core", "2001:db8::1"), m.node(t, "gateway", "2001:db8::2").Gateway
	if want := []string{"meridian-nodes.edge.svc.cluster.local.:7946", "[2001:db8::7]:7946"}; !slices.Equal(core.Cluster.Join, want) {
		t.Errorf("join: got %q, want %q", core.Cluster.Join, want)
	}
	if core.Scaling == nil || core.Admin.TLS == nil || core.Service == "" {
		t.Errorf("got %+v, want a scaling driver, TLS and a service document", core)
	}
	if gateway.Redirect.Enabled || gateway.Limits.Connections != 1000000 || !gateway.Listen[1].AcceptProxy {
		t.Errorf("got %+v, want nodeConfig merged with the chart's listeners", gateway)
	}
}

func TestChartRestartsOnlyChangedPods(t *testing.T) {
	before := renderChart(t, requiredValues, fullValues)
	after := renderChart(t, requiredValues, fullValues, "--set=gateway.nodeConfig.log.level=debug,plan.document=primaryNode: westus2-meridian-core-1")
	for workload, want := range map[string]bool{"StatefulSet/meridian-core": false, "Deployment/meridian-gateway": true} {
		if got := before.get(workload) != after.get(workload); got != want {
			t.Errorf("%s changed: got %t, want %t", workload, got, want)
		}
	}
}

func TestChartRefusesBadValues(t *testing.T) {
	for _, tt := range [][2]string{
		{"location=", "location is required"},
		{"location=a${HOME}", "location"},
		{"image.repository=", "image.repository is required"},
		{"image.tag=", "image.tag or image.digest"},
		{"gateway.replica=3", "replica"},
		{"edition=1", "edition: 1 is not supported: remove this key"},
		{"dns.port=70000", "port"},
		{"cluster.loadBalancer=192.0.2.1", "loadBalancer"},
		{"fullnameOverride=" + strings.Repeat("a", 31), "at most 30 characters"},
		{"gateway.proxyProtocol=true", "requires gateway.trustedProxies"},
		{"gateway.service.type=NodePort", "gateway.advertise is required"},
		{"gateway.listeners[0].name=db,gateway.listeners[0].port=7947", "TCP port 7947 is used twice"},
		{"serviceMonitor.enabled=true", "requires admin.tlsSecret"},
		{"plan.document=service.yaml", "--set-file"},
		{"plan.document=name: www", "such as westus2-meridian-core-0"},
		{"plan.document=primaryNode: westus2-1", "such as westus2-meridian-core-0"},
		{"plan.document=primaryNode: westus2-meridian-core-0\nprofiles:\n- ttl: 90", "plan.maxTTL must be at least 90"},
	} {
		out, err := helm(t, "template", "meridian", chartDir, requiredValues, "--set="+tt[0]).CombinedOutput()
		if err == nil || !strings.Contains(string(out), tt[1]) {
			t.Errorf("%s: got %v and %.300s, want an error with %q", tt[0], err, out, tt[1])
		}
	}
}

func TestChartRendersDocumentedValues(t *testing.T) {
	page, err := os.ReadFile(root + "/docs/start/kubernetes.md")
	if err != nil {
		t.Fatal(err)
	}
	examples := regexp.MustCompile("(?s)\nOn \\*\\*.*?```yaml\n(.*?)```").FindAllStringSubmatch(string(page), -1)
	if len(examples) == 0 {
		t.Fatal("found no values for providers")
	}
	for _, example := range examples {
		cmd := helm(t, "template", chartDir, requiredValues, "--set=cluster.loadBalancer=192.0.2.1:7946", "--values=-")
		cmd.Stdin = strings.NewReader(example[1])
		output(t, cmd)
	}
}

// TestChartRendersInitOutput takes its arguments from the Helm commands that init prints.
func TestChartRendersInitOutput(t *testing.T) {
	steps := run(t, build(t), "init", t.TempDir(), "--kubernetes", "--image=meridian:1.0", "--zone=gtm.example.com", "--tls=private-ca",
		"--node=West US 2=203.0.113.10", "--cluster-address=westus2=203.0.113.11", "--backend=westus2=http://api.shop.svc:8080",
		"--node=東京=198.51.100.7", "--cluster-address=東京=jp.example.com.")
	var regions []manifests
	for line := range strings.Lines(steps) {
		if _, args, found := strings.Cut(line, `"$CHART" -n meridian`); found {
			regions = append(regions, renderChart(t, strings.Fields(args)...))
		}
	}
	if len(regions) != 2 {
		t.Fatalf("got %d Helm commands, want 2:\n%s", len(regions), steps)
	}
	us, japan := regions[0], regions[1]
	if want := "primaryNode: " + us.node(t, "core", "10.0.0.1").Name; !strings.Contains(us.get("ConfigMap/meridian-plan"), want) {
		t.Errorf("the service document lacks %q", want)
	}
	if len(us.node(t, "gateway", "10.0.0.2").Gateway.Listen) != 2 || us["Role/meridian-discovery-edge@shop"] == nil {
		t.Error("the gateways lack a TLS listener or access to the backend's namespace")
	}
	if got := japan.node(t, "core", "10.0.0.1").Cluster.Join; !slices.Contains(got, "203.0.113.11:7946") {
		t.Errorf("join: got %q, want the other region", got)
	}
	if got := japan.node(t, "core", "10.0.0.1").Cluster.LoadBalancer; got != "jp.example.com.:7946" {
		t.Errorf("load balancer: got %q, want the trailing dot kept", got)
	}
	if got := strings.Count(steps, "kubectl create namespace shop"); got != 1 {
		t.Errorf("got %d commands that create the backend's namespace, want 1", got)
	}
	if japan["Deployment/meridian-gateway"] != nil {
		t.Error("the location without backends has gateways")
	}
}
