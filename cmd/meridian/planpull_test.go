package main

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"meridian/admin/api"
	"meridian/configs"
)

func TestPlanPull(t *testing.T) {
	const header = "name: www\nzone: gtm.test\nnameServers: [{name: ns1.example.net}]\n"
	const profiles = "profiles:\n  - {name: a, ttl: 1} # first\n  - {name: b, ttl: 2}\n"
	drift, both := strings.NewReplacer("ttl: 1", "ttl: 5"), strings.NewReplacer("ttl: 1", "ttl: 5", "ttl: 2", "ttl: 6")
	t.Chdir(t.TempDir())
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var sent api.Bundle
		json.NewDecoder(r.Body).Decode(&sent)
		diff := api.DocumentDiff{Zone: "gtm.test", Drift: []api.ObjectDiff{{Object: "profile/a"}, {Object: "profile/b", Conflict: true}}}
		text := drift.Replace(sent.Document)
		if slices.Contains(sent.Overwrite, "profile/b") {
			text = both.Replace(text)
		}
		pulled, _ := configs.NewBundle("", []byte(text), nil)
		diff.Pulled.Document = string(pulled.Document)
		json.NewEncoder(w).Encode(diff)
	}))
	defer server.Close()
	write(t, ".", "service.yaml", header+profiles)
	for _, tt := range []struct {
		args      string
		code      int
		out, file string
	}{
		{"--dry-run", exitRefused, "service.yaml: profiles[a].ttl: 1 -> 5\ndry run", profiles},
		{"", exitRefused, "meridian plan pull service.yaml profile/b", drift.Replace(profiles)},
		{"profile/b", exitOK, "service.yaml: profiles[b].ttl: 2 -> 6\n", both.Replace(profiles)},
		{"profile/b", exitOK, "service.yaml is up to date", both.Replace(profiles)},
	} {
		code, out, errs := lineOf(strings.Fields("plan pull service.yaml --server " + server.Listener.Addr().String() + " " + tt.args)...)
		if got := fileTexts("service.yaml"); code != tt.code || !strings.Contains(out, tt.out) || got != header+tt.file {
			t.Errorf("%q: got exit %d, %q and\n%s\nwant %d, %q and\n%s", tt.args, code, out+errs, got, tt.code, tt.out, tt.file)
		}
	}
}
