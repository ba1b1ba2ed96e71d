package packaging

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"
)

// TestAlerts: Prometheus reads the rules, and they fire when they should.
func TestAlerts(t *testing.T) {
	need(t, "promtool")
	run(t, "promtool", "check", "rules", root+"/packaging/prometheus/meridian.rules.yml")
	run(t, "promtool", "test", "rules", "testdata/alerts.yml", "testdata/outages.yml", "testdata/services.yml")
	page, err := os.ReadFile(root + "/docs/operate/monitoring.md")
	if err != nil {
		t.Fatal(err)
	}
	_, after, _ := strings.Cut(string(page), "```yaml\nrule_files:")
	example, _, _ := strings.Cut(after, "```")
	config := filepath.Join(t.TempDir(), "prometheus.yml")
	if err := os.WriteFile(config, []byte("rule_files:"+example), 0o600); err != nil {
		t.Fatal(err)
	}
	run(t, "promtool", "check", "config", "--syntax-only", config)
	var rules struct {
		Groups []struct {
			Rules []struct {
				Alert       string
				Labels      map[string]string
				Annotations map[string]string
			}
		}
	}
	load(t, "packaging/prometheus/meridian.rules.yml", &rules)
	for _, group := range rules.Groups {
		for _, r := range group.Rules {
			described := r.Annotations["summary"] != "" && r.Annotations["description"] != ""
			if r.Alert != "" && (r.Labels["severity"] == "" || !described || !strings.HasPrefix(r.Annotations["runbook"], "docs/")) {
				t.Errorf("%s: got %+v, want severity, summary, description and runbook", r.Alert, r)
			}
		}
	}
}

// dashboard is the part of a Grafana dashboard that this test looks at.
type dashboard struct {
	UID, Title string
	Templating struct{ List []struct{ Name, Type string } }
	Panels     []struct {
		ID         int
		Title      string
		Datasource struct{ UID string }
		GridPos    struct{ X, Y, W, H int }
		Targets    []struct{ Expr string }
	}
	Annotations struct{ List []struct{ Expr string } }
}

// TestDashboard: Grafana can import it with any data source, no panel hides another, and
// Prometheus reads every expression.
func TestDashboard(t *testing.T) {
	need(t, "promtool")
	data, err := os.ReadFile(root + "/packaging/grafana/meridian.json")
	var d dashboard
	if err == nil {
		err = json.Unmarshal(data, &d)
	}
	if err != nil {
		t.Fatal(err)
	}
	if d.UID == "" || d.Title == "" || len(d.Templating.List) == 0 || d.Templating.List[0].Name != "datasource" || d.Templating.List[0].Type != "datasource" {
		t.Errorf("got %q, %q, %+v; want a uid, a title, and first the variable datasource", d.UID, d.Title, d.Templating)
	}
	var exprs []string
	ids, cells := map[int]bool{}, map[[2]int]string{}
	for _, p := range d.Panels {
		if ids[p.ID] || p.ID == 0 || p.Datasource.UID != "${datasource}" || len(p.Targets) == 0 {
			t.Errorf("panel %q: got id %d, data source %q and %d targets; want an id of its own, the variable, and a target", p.Title, p.ID, p.Datasource.UID, len(p.Targets))
		}
		ids[p.ID] = true
		for x := p.GridPos.X; x < p.GridPos.X+p.GridPos.W; x++ {
			for y := p.GridPos.Y; y < p.GridPos.Y+p.GridPos.H; y++ {
				if other := cells[[2]int{x, y}]; other != "" || x >= 24 {
					t.Fatalf("panel %q lies over %q, or beyond the edge", p.Title, other)
				}
				cells[[2]int{x, y}] = p.Title
			}
		}
		for _, target := range p.Targets {
			exprs = append(exprs, target.Expr)
		}
	}
	for _, a := range d.Annotations.List {
		exprs = append(exprs, a.Expr)
	}
	type rule map[string]string
	var rules []rule
	for _, expr := range exprs {
		rules = append(rules, rule{"record": "a", "expr": strings.NewReplacer("$__rate_interval", "5m", "$job", ".*", "$profile", ".*").Replace(expr)})
	}
	text, err := yaml.Marshal(map[string]any{"groups": []any{map[string]any{"name": "dashboard", "rules": rules}}})
	name := filepath.Join(t.TempDir(), "rules.yml")
	if err == nil {
		err = os.WriteFile(name, text, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	run(t, "promtool", "check", "rules", name)
}
