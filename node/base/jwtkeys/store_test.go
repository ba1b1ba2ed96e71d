package jwtkeys

import (
	"errors"
	"strings"
	"testing"
	"time"

	"meridian/cluster"
	"meridian/gateway/policy/jwt"
	"meridian/node/nodetest"
)

func TestLatestKeySetSurvives(t *testing.T) {
	const url = "https://login.test/keys"
	dir := t.TempDir()
	f := nodetest.Open(t, dir)
	s := New(f.Records)
	ahead := cluster.Version{Major: uint64(time.Now().AddDate(1, 0, 0).UnixMilli())}
	old := nodetest.Signed(t, nodetest.Identity(t, 2), s.table.Any.Kind, keyOf(url), ahead, []byte(`{"document":{}}`))
	if _, err := s.table.Ledger.Merge(old); err != nil {
		t.Fatal(err)
	}
	want := jwt.Snapshot{Document: `"` + strings.Repeat("x", jwt.MaxSnapshotBytes-2) + `"`, Fetched: time.Now().Add(-5 * time.Hour)}
	if err := errors.Join(s.Save(url, want), s.table.Any.Save()); err != nil {
		t.Fatal(err)
	}
	f.Stop(t)

	s = New(nodetest.Open(t, dir).Records)
	if changed, _ := s.table.Ledger.Merge(old); changed {
		t.Error("the old record of a node with a fast clock was accepted again")
	}
	if got, _ := s.Load(url); got.Document != want.Document || got.Fetched.Sub(want.Fetched).Abs() > time.Hour {
		t.Errorf("got %d bytes from %v; want %d from %v", len(got.Document), got.Fetched, len(want.Document), want.Fetched)
	}
}

func TestInvalidRecords(t *testing.T) {
	for _, body := range []string{``, `{}`, `{"document":{},"delay":-1}`, `{"document":{},"delay":9000000000000000000}`} {
		if _, err := parse(cluster.Record{Body: []byte(body)}); err == nil {
			t.Errorf("%q was accepted", body)
		}
	}
}
