package main

import (
	"os"
	"strings"
	"testing"

	"meridian/admin/api"
)

func TestChangeIfConfirmed(t *testing.T) {
	for _, tt := range []struct {
		rule, reply    string
		asked, applied bool
	}{
		{"capacity", "", false, true},
		{api.FindingLastRegion, "y\n", true, true},
		{api.FindingLastRegion, " YES \n", true, true},
		{api.FindingLastRegion, "n\n", true, false},
		{api.FindingLastRegion, "\n", true, false},
		{api.FindingLastRegion, "", true, false},
	} {
		var out strings.Builder
		applied := false
		change := func(o api.ChangeOptions) (api.Change, error) {
			applied = applied || !o.DryRun
			return api.Change{Findings: []api.Finding{{Rule: tt.rule, Severity: "warning", Text: "no answer"}}}, nil
		}
		_, err := confirmLastRegion().changeIfConfirmed(t.Context(), strings.NewReader(tt.reply), &out, api.ChangeOptions{}, change)
		asked := out.String() == "warning: no answer\nDisable it anyway? [y/N] "
		if asked != tt.asked || applied != tt.applied || (err == nil) != tt.applied {
			t.Errorf("%+v: got output %q, applied %t and error %v", tt, &out, applied, err)
		}
	}
}

func TestNullDeviceIsNotInteractive(t *testing.T) {
	null, err := os.Open(os.DevNull)
	if err != nil {
		t.Fatal(err)
	}
	defer null.Close()
	if isInteractive(null) || isInteractive(&strings.Builder{}) {
		t.Error("a script would be asked for confirmation")
	}
}
