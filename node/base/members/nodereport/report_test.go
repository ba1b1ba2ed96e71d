package nodereport

import "testing"

func TestRepeats(t *testing.T) {
	earlier := Report{Seq: 1, Load: map[string]float64{"cpu": 1}}
	busier := Report{Seq: 1, Load: map[string]float64{"cpu": 2}}
	if !busier.Repeats(earlier, false) || busier.Repeats(earlier, true) {
		t.Error("the load must count if and only if exact values are needed")
	}
	if (Report{Seq: 2, Load: earlier.Load}).Repeats(earlier, false) {
		t.Error("a report with another plan repeats the earlier one")
	}
}
