package main

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"meridian/cmd/meridian/setup"
)

func TestInitPromptsTakeURLs(t *testing.T) {
	const url = "https://10.0.1.5:8443"
	replies := []string{"gtm.test", "", "gateways", "", "westus2", "", "192.0.2.1", url, "", "/health", "", "none"}
	s := &setup.Init{
		In: strings.NewReader(strings.Join(replies, "\n")), Err: io.Discard,
		HasFlag: func(string) bool { return false },
	}
	s.Method, s.Protocol = "Performance", "HTTP"
	if err := s.Complete(); err != nil {
		t.Fatal(err)
	}
	if b := s.Backends(); !s.Gateways || len(b) != 1 || b[0].URL.String() != url || s.ProbePath != "/health" {
		t.Errorf("got gateways %t, %v and path %q", s.Gateways, b, s.ProbePath)
	}
}

func TestInitWithoutGateways(t *testing.T) {
	flags := strings.Fields(twoNodes + " --target=westus2=10.0.1.5 --target=westeurope=192.0.2.9")
	code, out, errs := lineOf(append([]string{"init", t.TempDir()}, flags...)...)
	if code != exitOK || !strings.Contains(errs, "private address 10.0.1.5") || strings.Contains(errs, "192.0.2.9") {
		t.Errorf("got exit %d and %q, want a warning about the private target only", code, errs)
	}
	if strings.Contains(out, "Latency learning") {
		t.Errorf("latency learning needs gateways, but got:\n%s", out)
	}
}

func TestCheckCountsTheSameForEveryFile(t *testing.T) {
	dir, _ := initWith(t, twoBackends)
	_, out, _ := lineOf("check", filepath.Join(dir, "service.yaml"), filepath.Join(dir, "westus2-1.yaml"))
	if want := "1 profile, 2 endpoints, 2 locations"; strings.Count(out, want) != 2 {
		t.Errorf("got %q, want %q twice", out, want)
	}
}

func TestCheckWarnsOfUnknownPrimaryNode(t *testing.T) {
	dir, _ := initWith(t, twoBackends)
	service := filepath.Join(dir, "service.yaml")
	us, eu := filepath.Join(dir, "westus2-1.yaml"), filepath.Join(dir, "westeurope-1.yaml")
	check := func(want int, files ...string) {
		t.Helper()
		const warning = `is not one of the checked nodes (westus2-1, westeurope-1)`
		code, _, errs := lineOf(append([]string{"check"}, files...)...)
		if code != exitOK || strings.Count(errs, "primaryNode") != want || strings.Count(errs, warning) != want {
			t.Errorf("%v: got exit %d and %q, want exit 0 and %d warnings", files, code, errs, want)
		}
	}
	check(0, us, eu)
	document, err := os.ReadFile(service)
	if err != nil {
		t.Fatal(err)
	}
	misspelled := strings.Replace(string(document), "primaryNode: west", "primaryNode: wset", 1)
	if err := os.WriteFile(service, []byte(misspelled), 0o600); err != nil {
		t.Fatal(err)
	}
	check(1, service, us, eu)
	check(0, us)
}
