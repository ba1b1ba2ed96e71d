package forecast

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"meridian/admin/api"
	"meridian/routing"
)

// Percent formats a share between 0 and 1, such as "41 %" or "0.3 %".
func Percent(share float64) string {
	switch p := 100 * share; {
	case p == 0 || p >= 9.95:
		return fmt.Sprintf("%.0f %%", p)
	case p < 0.05:
		return "under 0.1 %"
	default:
		return fmt.Sprintf("%.1f %%", p)
	}
}

// minReportedShare is the smallest share of clients that summaries and warnings mention.
const minReportedShare = 1e-4

func summarize(t *tally) string {
	var parts []string
	if t.movedToHealthy >= minReportedShare {
		parts = append(parts, Percent(t.movedToHealthy)+" of the clients move"+latencyChange(t.msSaved.value()))
	}
	if t.failOpenAfter >= minReportedShare {
		parts = append(parts, Percent(t.failOpenAfter)+" of the clients are sent to endpoints that are down, because no healthy endpoint remains")
	}
	if none := t.at(0).after; none >= minReportedShare {
		parts = append(parts, Percent(none)+" of the clients get no answer")
	}
	if len(parts) == 0 {
		return "no clients move"
	}
	return strings.Join(parts, "; ")
}

// latencyChange describes how the round-trip time changes for the clients that move.
func latencyChange(msSaved *float64) string {
	switch {
	case msSaved == nil || math.Abs(*msSaved) < 1:
		return ""
	case *msSaved < 0:
		return fmt.Sprintf(", and their round trips take %.0f ms longer on average", -*msSaved)
	default:
		return fmt.Sprintf(", and their round trips take %.0f ms less on average", *msSaved)
	}
}

// warnings returns a warning if the change leaves more of a profile's clients without an answer,
// and another if it sends more of them to endpoints that are down.
func (t *tally) warnings(name routing.ProfileName) (out []string) {
	if none := t.at(0); none.after > none.before+minReportedShare {
		out = append(out, fmt.Sprintf("%s of the clients of %s would get no answer", Percent(none.after), name))
	}
	if t.failOpenAfter > t.failOpenBefore+minReportedShare {
		out = append(out, fmt.Sprintf("%s of the clients of %s would be sent to endpoints that are down, because no healthy endpoint remains",
			Percent(t.failOpenAfter), name))
	}
	return out
}

// overloads returns a warning for each location that would exceed its capacity.
func overloads(all []api.ForecastLocation) (out []string) {
	for i := range all {
		l := &all[i]
		if l.Load == nil || !l.Load.Over {
			continue
		}
		clients := "its first clients"
		if l.Before > 0 {
			clients = fmt.Sprintf("%.1f times as many clients as now", l.After/l.Before)
		}
		text := fmt.Sprintf("%s would get %s and run at %.0f %% of its capacity", l.Name, clients, *l.Load.After)
		if l.Load.Limit > 100 {
			text += fmt.Sprintf("; autoscaling can raise the capacity to at most %.0f %%", l.Load.Limit)
		}
		out = append(out, text)
	}
	return out
}

// redundancyWarnings warns about profiles that the change would reduce from several available
// destinations to one, leaving nothing to fail over to.
func (m *forecaster) redundancyWarnings(profiles []routing.ProfileName) (out []string) {
	var last []int
	profilesAt := map[int][]string{}
	for _, name := range profiles {
		before, after := m.before.inService(name), m.after.inService(name)
		if len(before) < 2 || len(after) != 1 {
			continue
		}
		if !slices.Contains(last, after[0]) {
			last = append(last, after[0])
		}
		profilesAt[after[0]] = append(profilesAt[after[0]], string(name))
	}
	for _, n := range last {
		names := profilesAt[n]
		text := fmt.Sprintf("only %s would be left for %s", m.destinations.list[n].name, names[0])
		if len(names) > 1 {
			text += fmt.Sprintf(" and %s", api.Counted(len(names)-1, "other profile"))
		}
		out = append(out, text+", with nothing to fail over to")
	}
	return out
}
