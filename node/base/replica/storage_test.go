package replica

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"testing"
)

// A table with a state file stands for a release with format version 1.
func TestStateFileIsMigrated(t *testing.T) {
	dir, v1, v2 := t.TempDir(), Policy{File: "texts"}, Policy{File: "texts", Large: true}
	want := ""
	for i, policy := range []Policy{v1, v2, v2} {
		n := open(t, dir, false, policy)
		n.want(t, fmt.Sprint("start ", i), want)
		if policy.Large && n.o.State.Exists("texts") {
			t.Error("the state file was not removed")
		}
		n.put("a", fmt.Sprint(i))
		want = fmt.Sprint("a", i)
		n.stop()
	}
}

func TestDamagedDatabase(t *testing.T) {
	for name, tt := range map[string]struct {
		damage func([]byte) []byte
		want   string
	}{
		"empty":      {func([]byte) []byte { return nil }, ""},
		"truncated":  {func(b []byte) []byte { return b[:2*os.Getpagesize()] }, ""},
		"zeroed":     {func(b []byte) []byte { clear(b[2*os.Getpagesize():]); return b }, ""},
		"one record": {func(b []byte) []byte { return bytes.ReplaceAll(b, []byte("suspended"), []byte("activated")) }, "a1"},
	} {
		dir, policy := t.TempDir(), Policy{File: "texts", Large: true}
		n, file := open(t, dir, false, policy), filepath.Join(dir, "texts.db")
		n.markComplete()
		n.put("a", "1")
		n.put("b", "suspended")
		n.stop()
		must(0, os.WriteFile(file, tt.damage(must(os.ReadFile(file))), 0o600))
		for _, wantProblems := range []int{1, 0} {
			n = open(t, dir, false, policy)
			if n.want(t, name, tt.want); len(n.problems.All()) != wantProblems || n.Complete() {
				t.Errorf("%s: got problems %v and complete %v, want %d and false", name, n.problems.All(), n.Complete(), wantProblems)
			}
			n.put("a", "2")
			tt.want = "a2"
			n.stop()
		}
	}
}
