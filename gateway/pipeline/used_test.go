package pipeline

import "testing"

func TestWhichResponsesCountAsFailing(t *testing.T) {
	for _, c := range []struct {
		statuses []int
		failed   bool
	}{
		{[]int{401}, false}, {[]int{404}, true}, {[]int{200, 404, 403}, false}, {[]int{200, 500}, true},
	} {
		var flags resultFlags
		for _, status := range c.statuses {
			flags.mark(status)
		}
		if got := flags.failed.Load(); got != c.failed {
			t.Errorf("%v: got %t, want %t", c.statuses, got, c.failed)
		}
	}
}
