package servercert

import (
	"crypto/x509"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"meridian/internal/testing/certtest"
	"meridian/internal/testing/clocktest"
)

func TestReloadKeepsServedNames(t *testing.T) {
	ca, path := certtest.NewCA(t, "ca"), filepath.Join(t.TempDir(), "cert.pem")
	write := func(valid time.Duration, names ...string) {
		cert := ca.Issue("leaf", func(c *x509.Certificate) { c.DNSNames, c.NotAfter = names, time.Now().Add(valid) })
		if err := os.WriteFile(path, cert.Bundle(), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, tt := range []struct {
		valid time.Duration
		next  string
		kept  bool
	}{{time.Hour, "other.test", true}, {time.Hour, "served.test", false}, {-time.Minute, "other.test", false}} {
		write(tt.valid, "served.test", "unused.test")
		s, err := Load(Options{
			Files: []Files{{path, path}}, Logger: slog.New(slog.DiscardHandler),
			Names: func() []string { return []string{"served.test", "plain.test"} },
		})
		if err != nil {
			t.Fatal(err)
		}
		write(time.Hour, tt.next)
		old := (*s.loaded.Load())[0]
		if got := s.reload(Files{path, path}, old); got.Equal(&old.Pair) != tt.kept || (got.lastError != "") != tt.kept {
			t.Errorf("%+v: got %v and the error %q", tt, got.Cert.Leaf.DNSNames, got.lastError)
		}
	}
}

func TestVersionChangesWithAFile(t *testing.T) {
	ca, path := certtest.NewCA(t, "ca"), filepath.Join(t.TempDir(), "cert.pem")
	clocktest.Bubble(t, func(t *testing.T) {
		write := func() {
			if err := os.WriteFile(path, ca.Issue("leaf").Bundle(), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		write()
		s, err := Load(Options{Files: []Files{{path, path}}, Logger: slog.New(slog.DiscardHandler)})
		if err != nil {
			t.Fatal(err)
		}
		go s.Watch(time.Second, t.Context().Done())
		first := s.Version()
		if synctest.Sleep(3 * time.Second); s.Version() != first {
			t.Error("got a new version without a change")
		}
		write()
		if synctest.Sleep(3 * time.Second); s.Version() == first {
			t.Error("got the same version after the file was replaced")
		}
	})
}
