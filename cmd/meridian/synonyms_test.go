package main

import (
	"strings"
	"testing"

	"meridian/admin/api"
)

func TestGuessedCommandLines(t *testing.T) {
	for line, want := range map[string]string{
		"service list": "service list", "services show shop": "service show", "service disable shop": "service disable",
		"service remove shop": "service delete", "drill show": "drill status",
		"nodes list": "nodes", "node ls": "nodes", "health list": "health", "events list": "events",
		"records list": "recordset list", "backup create file": "backup", "location create x": "location create",
		"status --timeout 1d": "status", "status --timeout PT5S": "status", "events --since P7D": "events",
		"drill start x --for 1d --max-recovery-seconds 2m --max-p99-ms 300": "drill start",
	} {
		if got, err := parseCommandLine(strings.Fields(line)); err != nil || got != "meridian "+want {
			t.Errorf("%s: got %q, %v; want %q", line, got, err, want)
		}
	}
	for _, line := range []string{"cluster keys rotate list", "backup a b", "status --timeout 1x"} {
		if _, err := parseCommandLine(strings.Fields(line)); err == nil {
			t.Errorf("%s: got no error", line)
		}
	}
	if _, _, errs := lineOf("backup", "create", "--server", "unix:"+t.TempDir()+"/none"); !strings.Contains(errs, "./create") {
		t.Errorf("backup create: got %q, want a warning that names the file", errs)
	}
}

func TestVariantsAreOnlyListedForScripts(t *testing.T) {
	location, _, _ := tree().Find([]string{"location"})
	for _, name := range []string{"create", "delete", "get", "scale"} {
		listed := func(forScripts bool) bool { return strings.Contains(commandList(location, forScripts), "  "+name+" ") }
		if listed(false) || !listed(true) {
			t.Errorf("%s: got listed %t on a terminal and %t for scripts", name, listed(false), listed(true))
		}
	}
}

func TestServiceListOmitsGeneratedProfiles(t *testing.T) {
	got := withoutGenerated(api.Profiles{Profiles: []api.Profile{{Name: "www-eu", Generated: true}, {Name: "www"}}})
	if len(got.Profiles) != 1 || got.Profiles[0].Name != "www" {
		t.Errorf("got %+v, want only www", got)
	}
}
