package drill

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"meridian/routing"
)

// TestProfileThatStayed checks that one node's finding fails the drill, however many profiles there are.
func TestProfileThatStayed(t *testing.T) {
	for profiles, listed := range map[int]int{500: 500, 5000: keptProfiles} {
		timeline := NewTimeline(Spec{ID: "test", Location: "eu", Mode: Drain, For: time.Minute, Hypothesis: Hypothesis{MaxErrors: new(uint64)}})
		start := time.Unix(1_800_000_000, 0)
		for node, result := range map[string]Movement{"a": Moved, "b": Stayed, "c": Moved} {
			r := NewRecorder("test", node, "eu", nil, start)
			r.Mark(start, Mark{Kind: Applied}, Counts{})
			r.Mark(start.Add(time.Minute), Mark{Kind: Lifted}, Counts{Arrivals: 10})
			list := []ProfileResult{{Profile: "pay", Result: result}}
			for i := range profiles - 1 {
				list = append(list, ProfileResult{Profile: routing.ProfileName(fmt.Sprintf("%0250d", i)), Result: Moved})
			}
			r.SetProfiles(list)
			if err := timeline.Add(r.Log(), 0, 0); err != nil {
				t.Fatal(err)
			}
		}
		data, err := NewReport(timeline).Encode()
		if err != nil {
			t.Fatal(err)
		}
		r, err := DecodeReport(data)
		if err != nil {
			t.Fatal(err)
		}
		if r.Verdict != NotMet || !slices.Equal(r.Stayed(), []string{"pay"}) || len(r.Profiles) != listed {
			t.Errorf("got %s, with %q of %d profiles staying, want not met, with pay of %d", r.Verdict, r.Stayed(), len(r.Profiles), listed)
		}
		saysLimit := slices.ContainsFunc(r.Notes, func(note string) bool { return strings.Contains(note, "at most 2000 profiles") })
		if saysLimit != (profiles > maxProfiles) {
			t.Errorf("%d profiles: got the notes %q", profiles, r.Notes)
		}
		html, _ := r.document().html()
		if !bytes.Contains(r.document().markdown(), []byte("| pay | stayed |")) || !bytes.Contains(html, []byte("1 profile stayed")) {
			t.Error("the documents do not name the profile")
		}
	}
}

func TestProfileCountsSurviveRestart(t *testing.T) {
	start := time.Unix(1_800_000_000, 0)
	r := NewRecorder("test", "a", "eu", nil, start)
	r.SetProfiles([]ProfileResult{{Profile: "pay", Result: Stayed, Requests: 100, Failed: 7}})
	r = Resume(r.Log(), start.Add(time.Minute))
	for requests := range uint64(3) {
		r.SetProfiles([]ProfileResult{{Profile: "pay", Result: Moved, Requests: requests}})
	}
	if got, want := r.Log().Profiles, []ProfileResult{{Profile: "pay", Result: Moved, Requests: 102, Failed: 7}}; !slices.Equal(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
