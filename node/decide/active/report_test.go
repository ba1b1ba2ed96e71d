package active

import (
	"strings"
	"testing"

	"meridian/node/state/election"
)

func TestAdviceAfterTwoPrimariesNamesACommandThatWorks(t *testing.T) {
	for stranded, want := range map[bool]string{
		false: "run: meridian profile switchover www b",
		true:  "make sure that a is stopped, and run: meridian profile activate www b",
	} {
		r := election.Result{Location: "a", Primaries: "b", Contested: true, Stranded: stranded}
		if got := describeContest("www", &r); !strings.HasSuffix(got, want) {
			t.Errorf("got %q, want it to end with %q", got, want)
		}
	}
}
