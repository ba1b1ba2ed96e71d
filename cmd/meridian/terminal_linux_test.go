package main

import (
	"io"
	"os"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"meridian/admin/api"
	"meridian/cmd/meridian/output"
	"meridian/configs/yamldoc"
)

// onTerminal runs a command line on a terminal of the given width, and returns the
// exit code and the output.
func onTerminal(t *testing.T, columns int, args ...string) (int, string) {
	t.Helper()
	t.Setenv("NO_COLOR", "1")
	ours, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Skipf("no pseudo-terminals here: %v", err)
	}
	defer func() { _ = ours.Close() }()
	fd := int(ours.Fd())
	number, err := unix.IoctlGetInt(fd, unix.TIOCGPTN)
	if err == nil {
		err = unix.IoctlSetPointerInt(fd, unix.TIOCSPTLCK, 0)
	}
	if err == nil {
		err = unix.IoctlSetWinsize(fd, unix.TIOCSWINSZ, &unix.Winsize{Row: 50, Col: uint16(columns)})
	}
	if err != nil {
		t.Fatal(err)
	}
	theirs, err := os.OpenFile("/dev/pts/"+strconv.Itoa(number), os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Fatal(err)
	}
	shown := make(chan string)
	go func() {
		text, _ := io.ReadAll(ours) // it ends with an error once nobody has the other end
		shown <- strings.ReplaceAll(string(text), "\r\n", "\n")
	}()
	code := run(args, strings.NewReader(""), theirs, theirs)
	_ = theirs.Close()
	return code, <-shown
}

// TestTerminal checks that output is wrapped between words to fit a terminal, that
// values which users copy stay complete, and that nothing is truncated elsewhere.
func TestTerminal(t *testing.T) {
	t.Setenv("COLUMNS", "")
	all := longAnswers()
	node := fakeNode(t, all)
	for _, tt := range []struct {
		verb  string
		whole string // must appear untruncated at every width
		least int    // columns that it needs
	}{
		{"location list", "westus2", 80},
		{"location ls", "westus2", 80},
		{"change list", "location/westus2", 110},
		{"nodes", longName + " (primary)", 110},
		{"health", "shop/us", 80},
		{"profile list", "shop", 80},
		{"status", "", 80},
		{"zone check", "10.0.0.1:53", 80},
		{"location show westus2", "westus2", 80},
	} {
		args := append(strings.Fields(tt.verb), "--server", node)
		_, piped, errs := lineOf(args...)
		if piped == "" || errs != "" || strings.Contains(piped, output.Ellipsis) {
			t.Errorf("%s: got %q, %q, want all of it", tt.verb, piped, errs)
		}
		for _, columns := range []int{tt.least, 140} {
			_, out := onTerminal(t, columns, args...)
			if !strings.Contains(out, tt.whole) || strings.Contains(out, "\x1b") {
				t.Errorf("%s: got %q, want %q and no control characters", tt.verb, out, tt.whole)
			}
			for line := range strings.Lines(out) {
				if got := yamldoc.Columns(strings.TrimSuffix(line, "\n")); got > columns {
					t.Errorf("%s: got %d columns, want %d: %s", tt.verb, got, columns, line)
				}
			}
			if strings.Join(strings.Fields(out), " ") != strings.Join(strings.Fields(piped), " ") && !strings.Contains(out, output.Ellipsis) {
				t.Errorf("%s: got %q, want the words of %q", tt.verb, out, piped)
			}
		}
	}
}

// TestTruncatedChangeID checks that a change ID that a table has truncated is accepted
// as an argument.
func TestTruncatedChangeID(t *testing.T) {
	t.Setenv("COLUMNS", "")
	all := longAnswers()
	id := all["GET /v1/changes"].(api.Changes).Changes[0].ID
	all["GET /v1/changes/"+id] = api.Change{ID: id, Object: "location/westus2", Node: "a-1"}
	node := fakeNode(t, all)
	_, out := onTerminal(t, 100, "change", "list", "--server", node)
	shown := strings.Fields(strings.Split(out, "\n")[1])[0]
	if code, out, errs := lineOf("change", "show", shown, "--server", node); code != exitOK || !strings.HasSuffix(shown, output.Ellipsis) || !strings.Contains(out, id) {
		t.Errorf("%s: got exit %d, %q, %q, want %s", shown, code, out, errs, id)
	}
	if code, _, errs := lineOf("change", "show", "ff...", "--server", node); code != exitRefused || !strings.Contains(errs, "matches 0 recent changes") {
		t.Errorf("of no change: got exit %d, %q", code, errs)
	}
}
