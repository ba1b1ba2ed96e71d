package configs_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"meridian/configs"
)

func TestLearningKeys(t *testing.T) {
	for _, tt := range []struct {
		geo      string
		want     configs.Learning
		explores float64
	}{
		{"{learn: observe}", configs.Learning{Mode: configs.LearnObserve, Interval: 15 * time.Second}, 0},
		{"{learn: off}", configs.Learning{Mode: configs.LearnOff, Interval: 15 * time.Second}, 0},
		{"{}", configs.Learning{Mode: configs.LearnApply, Interval: 15 * time.Second}, 0},
		{"{learn: apply, explorationPercent: 0}", configs.Learning{Mode: configs.LearnApply, Interval: 15 * time.Second}, 0},
		{"{learn: apply, explorationPercent: 0.5, learnInterval: 1m}", configs.Learning{Mode: configs.LearnApply, Exploration: 0.005, Interval: time.Minute}, 0.005},
	} {
		if s := mustCompile(t, head+"geo: "+tt.geo+"\n"); s.Learning != tt.want || s.Plan.Exploration != tt.explores {
			t.Errorf("%s: got %+v and exploration %v, want %+v and %v", tt.geo, s.Learning, s.Plan.Exploration, tt.want, tt.explores)
		}
	}
}

func TestBadLearningKeys(t *testing.T) {
	for geo, want := range map[string][]string{
		"learn: on":                {"geo.learn", `"on"`, "off", "observe", "apply"},
		"learn: false":             {"geo.learn", "false", "observe"},
		"explorationPercent: 2%":   {"geo.explorationPercent", `"2%"`, "number", "50"},
		"explorationPercent: 51":   {"geo.explorationPercent", "51", "50"},
		"explorationPercent: -1":   {"geo.explorationPercent", "-1", "50"},
		"explorationPercent: .nan": {"geo.explorationPercent", "50"},
		"explorationPercent: NaN":  {"geo.explorationPercent", "50"},
		"learnInterval: 10ms":      {"geo.learnInterval", "10ms", "1s"},
		"beacon: sometimes":        {"geo.beacon", "sometimes", "true"},
	} {
		_, err := compileText(t, head+"geo:\n  "+geo+"\n")
		if err == nil || slices.ContainsFunc(append(want, "service.yaml:5:"), func(part string) bool { return !strings.Contains(err.Error(), part) }) {
			t.Errorf("%s: got %v, want an error in line 5 with %q", geo, err, want)
		}
	}
}
