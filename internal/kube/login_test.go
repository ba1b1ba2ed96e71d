package kube

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestBrokenKubeconfig(t *testing.T) {
	for text, want := range map[string]string{
		"":               "no documents in stream",
		"contexts: no":   "invalid file: ",
		"\tcontexts: []": "invalid file: ",
		"a: &a [*a]":     `context "" does not exist`,
	} {
		file := filepath.Join(t.TempDir(), "config")
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := readKubeconfig(file, ""); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}

// TestNoPod: outside Kubernetes a kubeconfig is asked for, and a pod without a
// service account is told what is missing.
func TestNoPod(t *testing.T) {
	if _, err := (Pod{}).login(); err == nil || !strings.Contains(err.Error(), "configure a kubeconfig") {
		t.Errorf("got %v, want a kubeconfig asked for", err)
	}
	if _, err := (Pod{Host: "127.0.0.1", Port: "1", Account: t.TempDir()}).login(); err == nil || !strings.Contains(err.Error(), "token: no such file") {
		t.Errorf("got %v, want the token missed", err)
	}
}
