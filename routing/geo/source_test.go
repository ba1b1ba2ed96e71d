package geo

import (
	"bytes"
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/goleak"

	"meridian/internal/testing/longtest"
)

func TestOptionsRefused(t *testing.T) {
	for name, o := range map[string]Options{
		"an empty path": {Databases: []string{""}},
		"a path twice":  {Databases: []string{"a", "a"}},
		"too many":      {Databases: make([]string, maxDatabases+1)},
	} {
		if _, err := Open(o); err == nil {
			t.Errorf("%s: got no error", name)
		}
	}
}

// gauges returns the values of all metrics by name and label values.
func gauges(t *testing.T, r *prometheus.Registry) map[string]float64 {
	t.Helper()
	families, err := r.Gather()
	if err != nil {
		t.Fatal(err)
	}
	out := make(map[string]float64)
	for _, f := range families {
		for _, m := range f.GetMetric() {
			name := f.GetName()
			for _, l := range m.GetLabel() {
				name += " " + filepath.Base(l.GetValue())
			}
			out[name] = m.GetGauge().GetValue() + m.GetCounter().GetValue()
		}
	}
	return out
}

func TestMetricsAndWarnings(t *testing.T) {
	longtest.Mark(t)
	dir := t.TempDir()
	day := 24 * time.Hour
	old := write(t, dir, "old.mmdb", mmdb(t, "x", time.Now().Add(-46*day), network{"11.0.0.0/24", dbIP("DE", "", nil)}))
	fresh := write(t, dir, "fresh.mmdb", mmdb(t, "x", time.Now().Add(-44*day), network{"11.0.0.0/24", dbIP("DE", "", nil)}))
	registry := prometheus.NewRegistry()
	var log bytes.Buffer
	s := mustOpen(t, Options{
		Databases:  []string{old, fresh, filepath.Join(dir, "absent.mmdb")},
		Registerer: registry,
		Logger:     slog.New(slog.NewTextHandler(&log, nil)),
	})
	if err := s.Reload(); err == nil {
		t.Error("got no error for the absent file")
	}
	table := mustTable(t, s, randomPlaces(3), nil)
	got := gauges(t, registry)
	for name, want := range map[string]float64{
		"meridian_geo_db_loads_total loaded": 2, "meridian_geo_db_loads_total unchanged": 2, "meridian_geo_db_loads_total error": 2,
		"meridian_geo_table_blocks": float64(table.Len()), "meridian_geo_table_grid_degrees": 0,
	} {
		if got[name] != want {
			t.Errorf("%s: got %v, want %v", name, got[name], want)
		}
	}
	if age := got["meridian_geo_db_age_seconds old.mmdb"]; age < (46*day).Seconds() || age > (47*day).Seconds() {
		t.Errorf("age: got %v s", age)
	}
	if _, ok := got["meridian_geo_db_age_seconds embedded"]; !ok || got["meridian_geo_table_classes"] < 200 {
		t.Errorf("got %v", got)
	}
	if _, ok := got["meridian_geo_db_age_seconds absent.mmdb"]; ok {
		t.Error("the absent file has an age")
	}
	if n := strings.Count(log.String(), "geo database outdated"); n != 1 || !strings.Contains(log.String(), "old.mmdb") {
		t.Errorf("got %d warnings of age in\n%s", n, &log)
	}
	if !s.Databases()[0].Stale(time.Now()) || s.Databases()[1].Stale(time.Now()) {
		t.Errorf("stale: got %+v", s.Databases())
	}
	if _, err := Open(Options{Registerer: registry}); err == nil {
		t.Error("got no error for metrics registered twice")
	}
}

// TestFilesAreWatched replaces a database on disk and waits for Changed.
func TestFilesAreWatched(t *testing.T) {
	defer goleak.VerifyNone(t)
	dir := t.TempDir()
	path := write(t, dir, "geo.mmdb", mmdb(t, "x", time.Now(), network{"11.0.0.0/24", dbIP("DE", "", nil)}))
	changed := make(chan struct{}, 10)
	s := mustOpen(t, Options{Databases: []string{path}, Changed: func() { changed <- struct{}{} }})
	s.Start()
	if got := s.Describe(addr("11.0.0.1")).Geo; got != "DE" {
		t.Fatalf("before: got %s", got)
	}
	write(t, dir, "geo.mmdb", mmdb(t, "x", time.Now(), network{"11.0.0.0/24", dbIP("FR", "", nil)}))
	select {
	case <-changed:
	case <-time.After(10 * time.Second):
		t.Fatal("Changed was not called")
	}
	if got := infoOf(mustTable(t, s, nil, nil), addr("11.0.0.1")).Geo; got != "FR" {
		t.Errorf("after: got %s", got)
	}
	if err := s.Shutdown(context.Background()); err != nil {
		t.Errorf("Shutdown: %v", err)
	}
	if len(changed) != 0 {
		t.Errorf("Changed was called %d times more", len(changed))
	}
}

func TestReloadCallsChangedOnlyWhenSomethingIsNew(t *testing.T) {
	dir := t.TempDir()
	file := fixtures(t)["DB-IP"]
	path := write(t, dir, "geo.mmdb", file)
	calls := 0
	s := mustOpen(t, Options{Databases: []string{path}, Changed: func() { calls++ }})
	if err := s.Reload(); err != nil || calls != 0 {
		t.Errorf("unchanged: got %v, %d calls", err, calls)
	}
	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}
	if err := s.Reload(); err == nil || calls != 0 {
		t.Errorf("removed: got %v, %d calls", err, calls)
	}
	write(t, dir, "geo.mmdb", file)
	if err := s.Reload(); err != nil || calls != 0 || s.Databases()[0].Error != "" {
		t.Errorf("back again: got %v, %d calls", err, calls)
	}
	write(t, dir, "geo.mmdb", fixtures(t)["IPinfo"])
	if err := s.Reload(); err != nil || calls != 1 {
		t.Errorf("new: got %v, %d calls", err, calls)
	}
}

// TestDatabasesFollowTheData reads the databases during a reload. Callers record them
// with a client table, and would keep an outdated table if they were listed too early.
func TestDatabasesFollowTheData(t *testing.T) {
	dir := t.TempDir()
	inCountry := func(country string) []byte {
		return mmdb(t, "GeoLite2-City", time.Now(), network{"11.0.0.0/24", maxMind(country, "", nil)})
	}
	s := mustOpen(t, Options{Databases: []string{write(t, dir, "geo.mmdb", inCountry("DE"))}})
	old := s.Databases()[0].SHA256
	write(t, dir, "geo.mmdb", inCountry("FR"))
	reloaded := make(chan error, 1)
	go func() { reloaded <- s.Reload() }()
	for len(reloaded) == 0 && s.Databases()[0].SHA256 == old {
		runtime.Gosched()
	}
	if got := s.Describe(addr("11.0.0.1")).Geo; got != "FR" {
		t.Errorf("got %s when the new database was listed, want FR", got)
	}
	if err := <-reloaded; err != nil {
		t.Fatal(err)
	}
}

func TestStartAndShutdown(t *testing.T) {
	s := mustOpen(t, Options{})
	if err := s.Shutdown(context.Background()); err != nil {
		t.Errorf("without Start: %v", err)
	}
	s = mustOpen(t, Options{Databases: []string{filepath.Join(t.TempDir(), "no", "such", "geo.mmdb")}})
	s.Start()
	if err := s.Shutdown(t.Context()); err != nil {
		t.Errorf("got %v, want a missing directory to be retried", err)
	}
}
