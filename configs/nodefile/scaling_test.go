package nodefile_test

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"meridian/configs/nodefile"
	"meridian/internal/autoscale/driver"
)

func TestScaling(t *testing.T) {
	const service = "service: service.yaml\nscaling:\n  "
	for name, c := range map[string]struct {
		text string
		want *driver.Options
	}{
		"kubernetes": {"kubernetes: {name: gateway}", &driver.Options{Kubernetes: &driver.Kubernetes{
			Kind: "Deployment", Name: "gateway", Timeout: 10 * time.Second,
		}}},
		"kubernetes from outside": {
			"kubernetes: {kind: statefulset, name: gateway, namespace: edge, kubeconfig: kube/config, context: west, timeout: 3s}",
			&driver.Options{Kubernetes: &driver.Kubernetes{
				Kind: "StatefulSet", Name: "gateway", Namespace: "edge", Kubeconfig: "conf/kube/config", Context: "west", Timeout: 3 * time.Second,
			}},
		},
		"webhook": {
			"webhook: {serviceUri: 'https://hooks.example.com/scale?token=x', properties: {pool: west}, keyFile: hook.key}",
			&driver.Options{Webhook: &driver.Webhook{
				URL: "https://hooks.example.com/scale?token=x", Properties: map[string]string{"pool": "west"}, KeyFile: "conf/hook.key", Timeout: 10 * time.Second,
			}},
		},
		"command": {"command: {run: [bin/scale, ''], count: [count], timeout: 1m}", &driver.Options{Command: &driver.Command{
			Run: []string{"conf/bin/scale", ""}, Count: []string{"count"}, Timeout: time.Minute,
		}}},
		"process": {"process: {run: [meridian, serve, -c, unit.yaml]}", &driver.Options{Process: &driver.Process{
			Run: []string{"meridian", "serve", "-c", "unit.yaml"}, Dir: "/var/lib/meridian/units", StopTimeout: 330 * time.Second,
		}}},
		"process elsewhere": {"process: {run: [/bin/unit], dir: logs, stopTimeout: 5s}", &driver.Options{Process: &driver.Process{
			Run: []string{"/bin/unit"}, Dir: "conf/logs", StopTimeout: 5 * time.Second,
		}}},
	} {
		t.Run(name, func(t *testing.T) {
			if diff := cmp.Diff(c.want, parsedNode(t, service+c.text+"\n").Scaling); diff != "" {
				t.Errorf("options (-want +got):\n%s", diff)
			}
		})
	}
}

// TestProgramBesideTheFile: a program with a slash is never looked up in PATH.
func TestProgramBesideTheFile(t *testing.T) {
	for file, want := range map[string]string{"node.yaml": "./scale", "/etc/meridian/node.yaml": "/etc/meridian/scale", "../node.yaml": "../scale"} {
		n, err := nodefile.Parse(file, []byte("node: {name: a, location: Tokyo}\nservice: s.yaml\nscaling: {command: {run: [./scale]}}\n"), noEnv)
		if err != nil || n.Scaling.Command.Run[0] != want {
			t.Errorf("%s: got %+v, %v; want %s", file, n, err, want)
		}
	}
}

// TestUnitsReadTheSameFile: a unit may be given the file of the node that
// started it; it starts no units itself.
func TestUnitsReadTheSameFile(t *testing.T) {
	const text = "node: {name: 'gw-${MERIDIAN_UNIT:-1}', location: Tokyo}\nservice: s.yaml\nscaling: {process: {run: [meridian, serve, -c, node.yaml]}}\n"
	first, err := nodefile.Parse("node.yaml", []byte(text), noEnv)
	if err != nil || first.Name != "gw-1" || first.Scaling == nil {
		t.Errorf("got node %+v, error %v; want gw-1, which starts others", first, err)
	}
	second, err := nodefile.Parse("node.yaml", []byte(text), func(name string) (string, bool) { return "2", name == driver.UnitVariable })
	if err != nil || second.Name != "gw-2" || second.Scaling != nil {
		t.Errorf("got node %+v, error %v; want gw-2, which starts none", second, err)
	}
}

// TestScalingPage: the examples of docs/operate/scaling.md are sections of a node file.
func TestScalingPage(t *testing.T) {
	page, err := os.ReadFile("../../docs/operate/scaling.md")
	if err != nil {
		t.Fatal(err)
	}
	found := 0
	for _, rest := range strings.Split(string(page), "```yaml\n")[1:] {
		text, _, _ := strings.Cut(rest, "```")
		if !strings.Contains(text, "scaling:") {
			continue
		}
		found++
		if !strings.Contains(text, "node:") {
			text = "node: {name: a, location: Tokyo}\n" + text
		}
		if n, err := nodefile.Parse("node.yaml", []byte(text+"service: service.yaml\n"), noEnv); err != nil || n.Scaling == nil {
			t.Errorf("%s\ngot %v, want a driver", text, err)
		}
	}
	if found != 4 {
		t.Errorf("got %d examples, want one for each driver", found)
	}
}
