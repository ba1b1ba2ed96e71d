package replica

import (
	"os"
	"path/filepath"
	"testing"
)

func TestUnreadableTableIsNotLost(t *testing.T) {
	for file, policy := range map[string]Policy{"texts.current": {File: "texts"}, "texts.db": {File: "texts", Large: true}} {
		dir := t.TempDir()
		n, path := open(t, dir, false, policy), filepath.Join(dir, file)
		n.markComplete()
		n.put("a", "1")
		n.put("b", "2")
		n.stop()
		must(0, os.Rename(path, path+".away"))
		must(0, os.Symlink(file, path)) // unlike a permission, a loop also stops root

		n = open(t, dir, false, policy)
		if got := n.problems.All(); len(got) != 1 || got[0].Code != "part_missing" || n.Complete() {
			t.Errorf("%s: got problems %v and complete %v, want part_missing and false", file, got, n.Complete())
		}
		n.stop()
		if _, err := os.Readlink(path); err != nil {
			t.Errorf("%s was replaced or renamed: %v", file, err)
		}

		must(0, os.Rename(path+".away", path))
		open(t, dir, false, policy).want(t, file, "a1b2")
	}
}
