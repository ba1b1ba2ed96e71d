package main

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"meridian/admin/api"
	"meridian/configs"
	"meridian/node/declare/plans/resource"
)

const editedPlan = `# The service.
name: contoso
zone: gtm.test
nameServers: [{name: ns1.example.net}, {name: ns2.example.net}]
locations:
  - name: West US 2                     # the first
    gateways: [{name: g1, addresses: [192.0.2.1]}]
  - {name: West Europe, gateways: [{name: g2, addresses: [192.0.2.2]}]}
profiles:
  - name: shop
    trafficRoutingMethod: Priority
    endpoints:
      - {name: us, target: 192.0.2.10}  # stays
      - name: eu
        location: West Europe
  - {name: all, trafficRoutingMethod: Priority, endpoints: [{name: shop, profile: shop}]}
backends:
  - {name: b1, url: "http://192.0.2.30", region: eastus}
  - {name: pool, type: Pool, pool: {services: [{id: b1}]}}
apis:
  - {name: orders, path: /orders, backend: pool}
`

// planServer acts as a primary. It serves a plan, and records the result of an edit.
func planServer(t *testing.T, source, file string) (address string, edited func() string) {
	t.Helper()
	b, err := configs.LoadBundle(file)
	if err != nil {
		t.Fatal(err)
	}
	version := api.PlanVersion{Term: 1, Seq: 4, Hash: b.Hash, Text: "1.4.0123456789ab"}
	var document string
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var answer any
		switch r.Method + " " + r.URL.Path {
		case "GET /v1/plan":
			answer = api.PlanState{Version: version, Source: source, File: file, Writer: api.PlanWriter{Name: "westus2-1"}}
		case "GET /v1/plan/document":
			answer = api.Bundle{Version: &version, Document: string(b.Document)}
		case "POST /v1/plan/edit":
			var e api.ResourceEdit
			if err := json.NewDecoder(r.Body).Decode(&e); err != nil {
				t.Error(err)
			}
			switch after, err := resource.Apply(b, e); {
			case err != nil:
				answer = refuse(w, api.Invalid, err.Error())
			default:
				document, answer = string(after.Document), api.Change{Object: "plan", Reached: true}
			}
		default:
			t.Errorf("asked for %s %s", r.Method, r.URL)
		}
		_ = json.NewEncoder(w).Encode(answer)
	}))
	t.Cleanup(s.Close)
	return strings.TrimPrefix(s.URL, "http://"), func() string { return document }
}

func refuse(w http.ResponseWriter, kind api.Kind, detail string) api.Fault {
	w.Header().Set("Content-Type", "application/problem+json")
	w.WriteHeader(kind.Status())
	return api.Fault{Status: kind.Status(), Code: kind, Detail: detail}
}

// TestPlanEdits checks that the result of an edit compiles, and equals the same edit made by hand.
func TestPlanEdits(t *testing.T) {
	for _, tt := range []struct {
		args     string
		old, new string // by hand
	}{
		{"endpoint set shop/us target=192.0.2.11 priority=3", "target: 192.0.2.10}", "target: 192.0.2.11, priority: 3}"},
		{"endpoint create shop/asia target=192.0.2.12", "        location: West Europe\n", "        location: West Europe\n      - {name: asia, target: 192.0.2.12}\n"},
		{"endpoint delete shop/eu", "      - name: eu\n        location: West Europe\n", ""},
		{"location set westus2 disableGateway=true", "- name: West US 2 ", "- name: West US 2\n    disableGateway: true\n   "},
		{"profile set shop ttl=5 monitorConfig.path=/health trafficRoutingMethod=", "    trafficRoutingMethod: Priority\n", "    ttl: 5\n    monitorConfig: {path: /health}\n"},
		{"profile delete all", "  - {name: all, trafficRoutingMethod: Priority, endpoints: [{name: shop, profile: shop}]}\n", ""},
		{"backend set b1 region=japaneast", "region: eastus", "region: japaneast"},
		{"api set orders path=/v2", "path: /orders", "path: /v2"},
		{"recordset create @:MX values=[10|mail] ttl=60", "apis:\n", "records: |\n  gtm.test. 60 IN MX 10 mail.gtm.test.\napis:\n"},
		{"backend set b1 region=", ", region: eastus", ""},
		{"backend create b2 url=http://192.0.2.31", "apis:\n", "  - {name: b2, url: \"http://192.0.2.31\"}\napis:\n"},
	} {
		file := write(t, t.TempDir(), "service.yaml", editedPlan)
		server, edited := planServer(t, "api", file)
		args := strings.Fields(tt.args)
		for i := range args {
			args[i] = strings.ReplaceAll(args[i], "|", " ")
		}
		if code, _, errs := lineOf(append([]string{"--server", server}, args...)...); code != exitOK {
			t.Errorf("%s: got exit %d, %s", tt.args, code, errs)
			continue
		}
		if !strings.Contains(editedPlan, tt.old) {
			t.Fatalf("the plan has no %q", tt.old)
		}
		got, want := canonicalOf(t, edited()), canonicalOf(t, strings.Replace(editedPlan, tt.old, tt.new, 1))
		if got != want {
			t.Errorf("%s: got\n%s\nwant\n%s", tt.args, got, want)
		}
	}
}

func canonicalOf(t *testing.T, document string) string {
	t.Helper()
	b, err := configs.NewBundle("service.yaml", []byte(document), nil)
	if err != nil {
		t.Fatal(err)
	}
	if b.Document == nil {
		t.Fatal(b.Err())
	}
	return string(b.Document)
}

// TestPlanEditRefusals checks that invalid edits, and deleting an entry that is in
// use, change nothing.
func TestPlanEditRefusals(t *testing.T) {
	file := write(t, t.TempDir(), "service.yaml", editedPlan)
	server, edited := planServer(t, "api", file)
	for _, tt := range []struct{ args, want string }{
		{"profile delete shop", "still used by profile all endpoint shop"},
		{"backend delete b1", "still used by backend pool service"},
		{"backend delete pool", "still used by api orders"},
		{"endpoint delete shop/mars", `endpoint "shop/mars" is not in the plan`},
		{"endpoint set store/us weight=1", `profile "store" is not in the plan`},
		{"endpoint create shop/us target=192.0.2.9", "already exists"},
		{"endpoint set shop/us weight", `"weight": must be KEY=VALUE`},
		{"endpoint set shop/us name.first=a", "name has no nested keys"},
	} {
		if code, _, errs := lineOf(append([]string{"--server", server}, strings.Fields(tt.args)...)...); code != exitRefused || !strings.Contains(errs, tt.want) {
			t.Errorf("%s: got exit %d, %s\nwant 1 and %s", tt.args, code, errs, tt.want)
		}
	}
	if document := edited(); document != "" {
		t.Errorf("the plan was replaced by %s", document)
	}
}
