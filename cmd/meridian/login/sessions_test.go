package login

import (
	"testing"
	"time"
)

func TestSudoUsersDoNotShareSessions(t *testing.T) {
	t.Setenv("XDG_CONFIG_HOME", t.TempDir())
	t.Setenv("SUDO_USER", "alice")
	if err := (Sessions{{Token: "a", Expires: time.Now().Add(time.Hour)}}).Save(); err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]int{"alice": 1, "carol": 0, "": 0} {
		if t.Setenv("SUDO_USER", name); len(Load()) != want {
			t.Errorf("%q: got %v, want %d sessions", name, Load(), want)
		}
	}
}

func TestSudoFindsSessionOfEarlierRelease(t *testing.T) {
	t.Setenv("XDG_CONFIG_HOME", t.TempDir())
	t.Setenv("SUDO_USER", "")
	later := time.Now().Add(time.Hour)
	all := Sessions{{Token: "root", Expires: later, Private: true}, {Token: "old", Expires: later}}
	if err := all.Save(); err != nil {
		t.Fatal(err)
	}
	t.Setenv("SUDO_USER", "alice")
	if all = Load(); len(all) != 1 || all[0].Token != "old" {
		t.Errorf("got %v, want the old session", all)
	}
	if err := all.Without("old").Save(); err != nil || len(Load()) > 0 {
		t.Errorf("after signing out: got %v, %v, want no session", Load(), err)
	}
}
