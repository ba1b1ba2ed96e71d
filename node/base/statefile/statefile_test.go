package statefile

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"meridian/node/base/problems"
)

func TestRestore(t *testing.T) {
	for _, tt := range []struct {
		name    string
		saves   []any
		damaged bool // the current generation is overwritten with garbage
		want    int  // 0 if Restore must fail
		problem bool
	}{
		{name: "never saved"},
		{name: "intact", saves: []any{1, 2}, want: 2},
		{name: "falls back to the previous generation", saves: []any{1, 2}, damaged: true, want: 1, problem: true},
		{name: "no intact generation", saves: []any{1}, damaged: true, problem: true},
		{name: "cannot be decoded", saves: []any{"text"}, problem: true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			path, list, events := t.TempDir(), &problems.List{}, 0
			d, err := Open(Options{Path: path, Logger: slog.New(slog.DiscardHandler), Problems: list, Event: func(_, _, _ string, _ ...any) { events++ }})
			if err != nil {
				t.Fatal(err)
			}
			defer d.Close()
			for _, value := range tt.saves {
				if err := d.SaveJSON("count", value); err != nil {
					t.Fatal(err)
				}
			}
			if tt.damaged {
				if err := os.WriteFile(filepath.Join(path, "count.current"), []byte("garbage"), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			if got, want := d.Exists("count"), len(tt.saves) > 0; got != want {
				t.Errorf("Exists: got %t, want %t", got, want)
			}
			got := 0
			if ok := d.Restore("count", "counting starts again", JSON(&got)); ok != (tt.want != 0) || got != tt.want {
				t.Errorf("Restore: got %t and %d, want %d", ok, got, tt.want)
			}
			all := list.All()
			if (len(all) == 1) != tt.problem || events != len(all) {
				t.Fatalf("got %d events and problems %+v, want a problem: %t", events, all, tt.problem)
			}
			if tt.problem && (all[0].Code != "state_damaged" || strings.Contains(all[0].Text, "counting starts again") != (tt.want == 0)) {
				t.Errorf("got %+v, want state_damaged, with the consequence only if the state is lost", all[0])
			}
		})
	}
}
