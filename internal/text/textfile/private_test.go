package textfile

import (
	"io/fs"
	"testing"
)

func TestIsPrivate(t *testing.T) {
	for _, c := range []struct {
		name               string
		mode               fs.FileMode
		owner, group, user int
		want               bool
	}{
		{"only the owner", 0o600, 1000, 1000, 1000, true},
		{"Secret with fsGroup", 0o440, 0, 65532, 65532, true},
		{"projected token", 0o640, 0, 65532, 65532, true},
		{"Secret with fsGroup in a root container", 0o440, 0, 65532, 0, true},
		{"arbitrary user in the root group", 0o440, 0, 0, 1000, true},
		{"root with its default group", 0o640, 0, 0, 0, false},
		{"default mode of a Secret", 0o644, 0, 65532, 65532, false},
		{"writable by the group", 0o660, 0, 65532, 65532, false},
		{"another group", 0o440, 0, 100, 0, false},
		{"not owned by root", 0o640, 65532, 65532, 65532, false},
	} {
		if got := isPrivate(c.mode, c.owner, c.group, c.user, []int{0, 65532}); got != c.want {
			t.Errorf("%s: got %v, want %v", c.name, got, c.want)
		}
	}
}
