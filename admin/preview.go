package admin

import (
	"context"
	"slices"
	"time"

	"meridian/admin/api"
)

// executeIf executes a change. If the request has the state of its preview, that is checked with another dry run
// first, so a refusal has no side effects. The state of a plan is its version, which the primary checks under its lock.
func (o *ordered[O]) executeIf(ctx context.Context, state string, t api.ChangeOptions) (out O, err error) {
	if state == "" || o.target == "plan" {
		t.Forecast, t.IfState = t.DryRun, state
		return o.execute(ctx, t)
	}
	t.StateChecked = time.Now()
	dry := t
	dry.DryRun = true
	if out, err = o.execute(ctx, dry); err != nil {
		return out, err
	}
	if err := checkState(out.Ordered(), state); err != nil || t.DryRun {
		return out, err
	}
	if out.Ordered().Kind == "plan" {
		t.IfState = state
	}
	return o.execute(ctx, t)
}

// execute adds the warnings that need a confirmation to the state of a dry run.
func (o *ordered[O]) execute(ctx context.Context, t api.ChangeOptions) (O, error) {
	out, err := o.do(ctx, t)
	if c, ok := any(&out).(*api.Change); ok && c.State != "" && c.Kind != "plan" {
		risks := slices.DeleteFunc(slices.Clone(c.Findings), func(f api.Finding) bool { return !isRisk(f) })
		c.State = api.StateOf(c.State, c.Noop, risks)
	}
	return out, err
}

func isRisk(f api.Finding) bool {
	return f.Rule == api.FindingLastRegion || f.Rule == api.FindingOutOfContact
}

// checkState compares a new dry run with the state of an earlier one.
func checkState(now api.Change, previewed string) error {
	switch now.State {
	case previewed:
		return nil
	case "":
		return api.Errorf(api.Invalid, "ifState: a dry run of this request has no state")
	}
	text := "nothing was changed, because the state is no longer the one that was previewed. Preview the change again"
	for _, f := range now.Findings {
		if f.Rule == api.FindingCurrentState {
			text += ". Currently, " + f.Text
		} else if isRisk(f) {
			text += ". Warning: " + f.Text
		}
	}
	return api.Errorf(api.Precondition, "%s", text)
}
