package demo

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// TestDocuments checks that the demo's configuration passes "meridian check" without
// warnings, apart from the one that secrets cannot be looked up.
func TestDocuments(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("MERIDIAN_UNIT", "2") // used by the node file of additional gateways
	program := builtProgram(t)
	o := Options{
		DNSPort: 5300, GatewayPort: 8080, AdminPort: 8053, gossipPort: 7946, peerPort: 7947, Program: []string{program},
		Runtime: dir,
	}
	service, err := writeDocuments(dir, o, []string{"127.0.0.1:1", "127.0.0.1:2", "127.0.0.1:3"})
	if err != nil {
		t.Fatal(err)
	}
	files := []string{service, unitFile(dir, places()[2])}
	for _, p := range places() {
		files = append(files, nodeFile(dir, p))
	}
	for _, file := range files {
		out, err := exec.Command(program, "check", file).CombinedOutput()
		known := bytes.Count(out, []byte("secrets can only be looked up on a running node"))
		if err != nil || bytes.Count(out, []byte("warning")) > known {
			t.Errorf("%s: got %v and\n%s", file, err, out)
		}
	}
	for _, file := range []string{"gossip.key", "secrets.key", "service.yaml"} {
		if info, err := os.Stat(filepath.Join(dir, file)); err != nil || info.Mode() != 0o600 {
			t.Errorf("%s: got %v, %v, want mode 0600", file, info, err)
		}
	}
	text, err := os.ReadFile(service)
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range profileNames() {
		if !bytes.Contains(text, []byte("- name: "+string(p)+" ")) {
			t.Errorf("profile %s is asked for by the tour and not in the document", p)
		}
	}
}

func TestFindPlace(t *testing.T) {
	for name, want := range map[string]int{"West US 2": 0, "westus2": 0, "west europe": 1, "JapanEast": 2} {
		if got, err := findPlace(name); err != nil || got != want {
			t.Errorf("%s: got %d, %v, want %d", name, got, err, want)
		}
	}
	_, err := findPlace("atlantis")
	if want := `unknown location "atlantis"; the demo's locations are westus2 (West US 2), westeurope (West Europe), japaneast (Japan East)`; err == nil || err.Error() != want {
		t.Errorf("got %v, want %s", err, want)
	}
}
