package intent

import (
	"testing"
	"time"
)

func rampCommand(text string, r Ramp) Command {
	return Command{Object: LocationObject("eu"), Property: Shed, Text: text, Detail: r.Detail()}
}

func startedRamp() (Input, Target) {
	drafts, _ := Drafts(rampCommand("4000", Ramp{Over: 10 * time.Minute}), Input{})
	return Input{}.With(drafts, ID{Time: 1, Node: "a"}), drafts[0].Target()
}

func TestRampAdvances(t *testing.T) {
	for _, tc := range []struct {
		age, frozen time.Duration
		want        string
		next        time.Duration
	}{
		{0, 0, "4000", 2 * time.Minute},
		{3 * time.Minute, 0, "3200", time.Minute},
		{9 * time.Minute, 0, "800", time.Minute},
		{10 * time.Minute, 0, "0", 0},
		{time.Hour, 57 * time.Minute, "3200", 0},
	} {
		in, target := startedRamp()
		in.Values[0].Age = tc.age
		if tc.frozen > 0 {
			in.Values = append(in.Values, Held{Object: ServiceObject, Property: Frozen, Text: "true", Age: tc.frozen})
		}
		if o := Fold(in); o.At(target).Text != tc.want || o.Next != tc.next {
			t.Errorf("%+v: got %s, next step in %v", tc, o.At(target).Text, o.Next)
		}
	}
}

func TestOperatorWinsOverConcurrentStop(t *testing.T) {
	for _, c := range []Command{
		{Object: LocationObject("eu"), Property: Shed, Reset: true},
		{Object: LocationObject("eu"), Property: Shed, Text: "4000"},
		rampCommand("100", Ramp{}),
	} {
		in, target := startedRamp()
		stop, _ := Drafts(rampCommand("3200", Ramp{Ended: true}), in)
		operator, _ := Drafts(c, in)
		o := Fold(in.With(operator, ID{Time: 2, Node: "b"}).With(stop, ID{Time: 3, Node: "c"}))
		if got := o.At(target).Text; got != c.Text || len(o.Conflicts) > 0 {
			t.Errorf("got %q with conflicts %v, want %q", got, o.Conflicts, c.Text)
		}
	}
}
