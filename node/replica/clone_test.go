package replica

import "testing"

// TestClones: two nodes with one identity do not outdo each other without end, and
// who is outdone for good learns of it.
func TestClones(t *testing.T) {
	self, _, one := hostile(t)
	two := New("test", self, 2, false)
	key := string(self.ID())
	writes := 0
	for range 100 {
		for _, pair := range [][2]*Set{{one, two}, {two, one}} {
			message, _, err := WriteOwn(pair[0], pair[0].Reports, key, []byte("{}"))
			if err != nil {
				continue
			}
			if _, err := pair[1].Reports.Merge(message); err != nil {
				t.Fatal(err)
			}
			if RaiseVersion(pair[1], pair[1].Reports, key) {
				writes++
			}
		}
	}
	if writes > 2*maxBootRaises || !one.Cloned() && !two.Cloned() {
		t.Errorf("outdone %d times, known to %v and %v: want at most %d, and one to know", writes, one.Cloned(), two.Cloned(), 2*maxBootRaises)
	}
}
