package backup

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/configs"
	"meridian/configs/nodefile"
	"meridian/internal/catalogue"
	"meridian/internal/storage/secret"
	"meridian/internal/testing/clocktest"
	"meridian/internal/testing/longtest"
	"meridian/node/base/planhead"
	"meridian/node/base/replica"
	"meridian/node/declare/plans"
	"meridian/node/nodetest"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// declare declares a table that the package does not know. Values that start with a key ID
// count as encrypted in the table "sealed".
func declare(f *nodetest.Fixture, p replica.Policy) *replica.Table[string] {
	spec := replica.Spec[string]{Policy: p, Records: cluster.RecordType[string]{
		Kind: cluster.Kind(p.File), MaxKeys: 200_000, MaxBytes: 1 << 28, Timed: !p.Large,
		Parse:     func(r cluster.Record) (string, error) { return string(r.Body), nil },
		Displaces: func(a, b string) bool { return a > b },
	}}
	if p.File == "sealed" {
		spec.Encrypted = func(s string) secret.Box { return secret.Box(s) }
	}
	return replica.Declare(f.Records, spec)
}

func fill(t *testing.T, table *replica.Table[string], count, size int) {
	t.Helper()
	b := replica.Batch{Bypass: []string{catalogue.CheckStored}}
	for i := range count {
		b.Drafts = append(b.Drafts, cluster.Draft{Key: fmt.Sprint(i), Body: make([]byte, size)})
	}
	_, err := table.Any.Commit(t.Context(), b)
	check(t, err)
}

// take returns a backup. edit, if not nil, is called whenever the plan is read.
func take(t *testing.T, f *nodetest.Fixture, edit func(*plans.Snapshot)) []byte {
	t.Helper()
	b, err := configs.NewBundle("service.yaml", []byte(nodetest.Header), nil)
	check(t, err)
	bundle, err := b.Encode()
	check(t, err)
	plan := plans.Snapshot{Head: planhead.Head{Term: 1, Seq: 1, Hash: b.Hash}, Plan: fmt.Appendf(nil, `{"serial":1,"bundle":%s}`, bundle)}
	write, err := New(Options{Node: nodetest.Name, Records: f.Records, Disk: f.State.Disk(), Files: []string{"report-*"}, Plan: func() (plans.Snapshot, error) {
		p := plan
		if edit != nil {
			edit(&p)
		}
		return p, nil
	}}).Backup(t.Context())
	check(t, err)
	var out bytes.Buffer
	check(t, write(&out))
	return out.Bytes()
}

func restoreInto(t *testing.T, dir string, archive []byte) error {
	_, err := Restore(t.Context(), &nodefile.Node{DataDir: dir}, bytes.NewReader(archive), false)
	return err
}

func restored(t *testing.T, archive []byte) *nodetest.Fixture {
	t.Helper()
	dir := t.TempDir()
	check(t, restoreInto(t, dir, archive))
	return nodetest.Open(t, dir)
}

func wantError(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("got error %v, want %q", err, text)
	}
}

func TestContentsFollowDeclarations(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		old := nodetest.New(t)
		tables := map[replica.Policy]int{
			{File: "small"}: 3, {File: "large", Large: true}: 3,
			{File: "own", DropWithAuthor: true}: 0, {File: "brief", NoBackup: true}: 0,
		}
		for p := range tables {
			fill(t, declare(old, p), 3, 10)
		}
		check(t, old.State.SaveJSON("report-1", 1))
		check(t, old.State.SaveJSON("cookie", 1))
		time.Sleep(time.Minute)
		archive := take(t, old, nil)
		time.Sleep(time.Hour)
		f := restored(t, archive)
		for p, want := range tables {
			got := declare(f, p).Entries()
			if len(got) != want {
				t.Fatalf("%s: got %d records, want %d", p.File, len(got), want)
			}
			if p.File == "small" && got[0].Record.Age.Round(time.Second) != 61*time.Minute {
				t.Errorf("got age %v, want 61m", got[0].Record.Age)
			}
		}
		if !f.State.Exists("report-1") || f.State.Exists("cookie") || f.Records.ID() == old.Records.ID() ||
			f.Registrations.Ledger.Len() != 1 {
			t.Error("want the report, but not the cookie, identity or registration of the old node")
		}
	})
}

func TestTableLargerThanStateFile(t *testing.T) {
	longtest.Mark(t)
	const count, size = 1200, 60_000
	old, p := nodetest.New(t), replica.Policy{File: "large", Large: true}
	fill(t, declare(old, p), count, size)
	if got := declare(restored(t, take(t, old, nil)), p).Ledger.Len(); got != count {
		t.Errorf("got %d records, want %d", got, count)
	}
}

func TestDiscardedNodeStaysDiscarded(t *testing.T) {
	old, other := nodetest.New(t), nodetest.Identity(t, 7)
	_, err := old.Records.Discard(t.Context(), other.ID(), []replica.Description{{Type: "token"}}, api.Change{}, nil)
	check(t, err)
	if f := restored(t, take(t, old, nil)); f.Records.Trusted(other.Public()) == nil || !f.Overrides.Any.Discarded("token") {
		t.Error("the restored node has forgotten the discarded node or its token")
	}
}

func TestPlanChangeDuringBackup(t *testing.T) {
	old, p, reads := nodetest.New(t), replica.Policy{File: "small"}, 0
	table := declare(old, p)
	archive := take(t, old, func(s *plans.Snapshot) {
		switch reads++; reads {
		case 1:
			s.Head.Hash = "earlier"
		case 2:
			fill(t, table, 1, 1)
		}
	})
	if declare(restored(t, archive), p).Ledger.Len() != 1 {
		t.Error("the record that came with the new plan is missing")
	}
}

// repack returns an archive with valid checksums whose entries have passed through edit.
func repack(t *testing.T, archive []byte, edit func(w *writer, name string, data []byte)) []byte {
	r, err := newReader(bytes.NewReader(archive))
	check(t, err)
	var out bytes.Buffer
	w := newWriter(&out)
	first, _ := json.Marshal(r.manifest)
	edit(w, manifestEntry, first)
	check(t, r.each(func(name string, data []byte) error { edit(w, name, data); return nil }))
	check(t, w.close())
	return out.Bytes()
}

func TestRefusedBackupLeavesNothing(t *testing.T) {
	old := nodetest.New(t)
	fill(t, declare(old, replica.Policy{File: "large", Large: true}), 30, 4)
	check(t, old.State.SaveJSON("report-1", 1))
	good := take(t, old, nil)
	replace := func(from, to string) []byte {
		return repack(t, good, func(w *writer, name string, data []byte) {
			w.add(strings.ReplaceAll(name, from, to), bytes.ReplaceAll(data, []byte(from), []byte(to)))
		})
	}
	fill(t, declare(old, replica.Policy{File: "sealed"}), 1, 64)
	sealed := take(t, old, nil)
	for _, tt := range []struct {
		archive []byte
		want    string
	}{
		{nil, "not a Meridian backup"},
		{[]byte(nodetest.Header), "not a Meridian backup"},
		{replace(formatName, "other"), "not a Meridian backup"},
		{good[:len(good)/2], "truncated"},
		{good[:len(good)-1], "truncated"},
		{repack(t, good, func(w *writer, name string, data []byte) { w.add(name, data); w.sums[0] = 'x' }), sumsEntry},
		{replace(`"version":1,"summary"`, `"version":2,"summary"`), "format version 2"},
		{replace(`"label":"meridian"`, `"label":"staging"`), "cluster.label"},
		{replace(`"file":"large"`, `"file":"../large"`), "not a valid name"},
		{replace("large\x0217", "large\x0299"), "bad signature"},
		{sealed, "secrets key 0000000000000000"},
	} {
		dir := t.TempDir()
		wantError(t, restoreInto(t, dir, tt.archive), tt.want)
		if left, _ := contents(dir); len(left) > 0 || CheckFinished(dir) != nil {
			t.Errorf("%s: the directory still contains %q or the marker", tt.want, left)
		}
	}
	if r, err := Restore(t.Context(), &nodefile.Node{DataDir: t.TempDir()}, bytes.NewReader(sealed), true); err != nil || len(r.Backup.Warnings) != 1 {
		t.Errorf("without the key: got %+v, %v, want one warning", r, err)
	}
}

func TestDirectoryMustBeUnused(t *testing.T) {
	dir := t.TempDir()
	old := nodetest.Open(t, dir)
	archive := take(t, old, nil)
	wantError(t, restoreInto(t, dir, archive), "in use")
	old.Stop(t)
	wantError(t, restoreInto(t, dir, archive), "not empty")
	if left, _ := contents(dir); len(left) == 0 {
		t.Error("the refused restore has emptied the directory")
	}
	check(t, os.WriteFile(filepath.Join(dir, markerFile), nil, 0o600))
	wantError(t, CheckFinished(dir), "has not finished")
	check(t, restoreInto(t, dir, archive))
	check(t, CheckFinished(dir))
}

func TestFilesBelongToOwnerOfDirectory(t *testing.T) {
	dir := t.TempDir()
	if os.Chown(dir, 65534, 65534) != nil {
		t.Skip("needs root")
	}
	check(t, restoreInto(t, dir, take(t, nodetest.New(t), nil)))
	files, _ := filepath.Glob(dir + "/*")
	for _, file := range files {
		var s syscall.Stat_t
		if check(t, syscall.Stat(file, &s)); s.Uid != 65534 {
			t.Errorf("%s belongs to user %d, want 65534", file, s.Uid)
		}
	}
}

func TestSaveKeepsGoodBackup(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		f, dir := nodetest.New(t), t.TempDir()
		path, good, behind := filepath.Join(dir, "backup"), take(t, f, nil), take(t, f, func(s *plans.Snapshot) { s.Outdated = "behind" })
		if b, err := Save(path, bytes.NewReader(behind)); err != nil || !b.Incomplete {
			t.Errorf("new file: got %+v, %v, want an incomplete backup", b, err)
		}
		_, err := Save(path, bytes.NewReader(good))
		check(t, err)
		for want, archive := range map[string][]byte{"incomplete: behind": behind, "truncated": good[:len(good)-20]} {
			_, err = Save(path, bytes.NewReader(archive))
			wantError(t, err, want)
		}
		got, _ := os.ReadFile(path)
		info, _ := os.Stat(path)
		if files, _ := contents(dir); !bytes.Equal(got, good) || info.Mode() != 0o600 || len(files) != 1 {
			t.Errorf("got files %q and mode %v, want only the good backup with mode 0600", files, info.Mode())
		}
	})
}
