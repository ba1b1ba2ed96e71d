package forecast

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"meridian/admin/api"
	"meridian/routing"
)

// Percent writes a share: "41 %", "0.3 %".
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

// noticeable is the least share of clients that is reported.
const noticeable = 1e-4

func textOf(t *tally) string {
	var parts []string
	if t.elsewhere >= noticeable {
		parts = append(parts, Percent(t.elsewhere)+" of the clients move"+further(t.gained.mean()))
	}
	if t.failOpen >= noticeable {
		parts = append(parts, Percent(t.failOpen)+" of the clients are sent to endpoints that are down, because no healthy endpoint remains")
	}
	if none := t.at(0).after; none >= noticeable {
		parts = append(parts, Percent(none)+" of the clients get no answer")
	}
	if len(parts) == 0 {
		return "no clients move"
	}
	return strings.Join(parts, "; ")
}

// further says how much longer the way of those that move is.
func further(gained *float64) string {
	switch {
	case gained == nil || math.Abs(*gained) < 1:
		return ""
	case *gained < 0:
		return fmt.Sprintf(", and their round trips take %.0f ms longer on average", -*gained)
	default:
		return fmt.Sprintf(", and their round trips take %.0f ms less on average", *gained)
	}
}

// warnings are what a change does to the answers of a profile.
func (t *tally) warnings(name routing.ProfileName) (out []string) {
	if none := t.at(0); none.after > none.before+noticeable {
		out = append(out, fmt.Sprintf("%s of the clients of %s would get no answer", Percent(none.after), name))
	}
	if t.failOpen > t.failedBy+noticeable {
		out = append(out, fmt.Sprintf("%s of the clients of %s would be sent to endpoints that are down, because no healthy endpoint remains", Percent(t.failOpen), name))
	}
	return out
}

// overloads names the locations that would get more than they can carry.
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

// lastOnes warns about profiles that the change would reduce from several available
// destinations to one, leaving nothing to fail over to.
func (m *maker) lastOnes(profiles []routing.ProfileName) (out []string) {
	var last []int
	of := map[int][]string{}
	for _, name := range profiles {
		before, after := m.before.inService(name), m.after.inService(name)
		if len(before) < 2 || len(after) != 1 {
			continue
		}
		if !slices.Contains(last, after[0]) {
			last = append(last, after[0])
		}
		of[after[0]] = append(of[after[0]], string(name))
	}
	for _, n := range last {
		names := of[n]
		text := fmt.Sprintf("only %s would be left for %s", m.destinations.list[n].name, names[0])
		if len(names) > 1 {
			text += fmt.Sprintf(" and %s", api.Counted(len(names)-1, "other profile"))
		}
		out = append(out, text+", with nothing to fail over to")
	}
	return out
}
