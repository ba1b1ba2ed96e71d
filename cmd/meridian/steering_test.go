package main

import (
	"strings"
	"testing"
)

// TestSteeringRefusesEmptyProfile checks that an unset shell variable does not select all profiles.
func TestSteeringRefusesEmptyProfile(t *testing.T) {
	code, _, errs := lineOf("steering", "--server", fakeNode(t, nil), "resume", "")
	if want := "must not be empty"; code != exitRefused || !strings.Contains(errs, want) {
		t.Errorf("got %d, %q, want %q", code, errs, want)
	}
}
