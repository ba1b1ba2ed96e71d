package admin

import (
	"context"
	"strings"
	"testing"

	"meridian/admin/api"
)

func TestChangeAppliesOnlyToItsPreview(t *testing.T) {
	warning := api.Finding{Rule: "capacity", Severity: "warning", Text: "at 101 %"}
	before := api.Change{State: "a", Findings: []api.Finding{warning}}
	warning.Text = "at 102 %"
	risk := api.Finding{Rule: api.FindingLastRegion, Severity: "warning", Text: "no endpoint is left"}
	author := api.Finding{Rule: api.FindingCurrentState, Severity: "info", Text: "it is disabled by bob"}
	for name, tt := range map[string]struct {
		now  api.Change
		want string // the error
	}{
		"only a figure differs": {api.Change{State: "a", Findings: []api.Finding{warning}}, ""},
		"another state":         {api.Change{State: "b", Findings: []api.Finding{warning, author}}, "Currently, it is disabled by bob"},
		"a new risk":            {api.Change{State: "a", Findings: []api.Finding{risk}}, "Warning: no endpoint is left"},
		"no state":              {api.Change{}, "has no state"},
	} {
		result, executed := before, false
		o := ordered[api.Change]{do: func(_ context.Context, options api.ChangeOptions) (api.Change, error) {
			executed = executed || !options.DryRun
			return result, nil
		}}
		preview, err := o.executeIf(t.Context(), "", api.ChangeOptions{DryRun: true})
		if err != nil || executed {
			t.Fatalf("%s: got the error %v and executed %t for a dry run", name, err, executed)
		}
		result = tt.now
		_, err = o.executeIf(t.Context(), preview.State, api.ChangeOptions{})
		if executed != (tt.want == "") || executed != (err == nil) || err != nil && !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%s: got the error %v and executed %t, want %q", name, err, executed, tt.want)
		}
	}
}

func TestReasonOfSpacesIsRefused(t *testing.T) {
	o := ordered[api.Change]{reason: " \t\u00a0"}
	if _, err := o.run(t.Context(), &MutationParams{Timeout: "1s"}); err == nil || !strings.Contains(err.Error(), "only spaces") {
		t.Errorf("got the error %v, want a refusal", err)
	}
}
