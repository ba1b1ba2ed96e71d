package externaldns

import (
	"strings"
	"testing"
)

// Endpoints are written as TARGET, or as NAME=TARGET if they are named after another target.
func TestRestoreKeepsNewerChanges(t *testing.T) {
	o := owner{"us", "us"}
	profileOf := func(endpoints string) object {
		var list []any
		for field := range strings.FieldsSeq(endpoints) {
			name, target, renamed := strings.Cut(field, "=")
			e := o.newEndpoint(name, nil)
			if name == vacant {
				e = o.placeholder(vacant, target)
			} else if renamed {
				e["target"] = target
			}
			list = append(list, e)
		}
		return object{"endpoints": list}
	}
	for _, tt := range []struct{ previous, plan, disabled, targets, want string }{
		{"a=b", "a b", "b", "a b", "a b"},
		{"a=b b=a", "a b", "b", "a b", "a b"},
		{"a b", "a", "a", "a b", "a b"},
		{"a b", "c", "", "b c", "c a b"},
		{"a .vacant=b", "a", "a", "a", "a .vacant=b"},
		{"a .vacant=b", "c", "", "a", "a .vacant=b"},
		{"a b c=", "a", "a", "a b", "a b c="},
		{"a c", "b c", "b", "a b c", "b c a"},
		{"a=c", "b", "", "c", "a=c"},
		{"a=c", "a=c", "", "c", "a=c"},
	} {
		s := service{targets: strings.Fields(tt.targets), previous: endpointsOf(profileOf(tt.previous))}
		if tt.disabled != "" {
			s.overridden = map[string]bool{o.endpointName(tt.disabled): true}
		}
		if got := o.desired(profileOf(tt.plan), s, problems{}); !sameJSON(got, profileOf(tt.want)) {
			t.Errorf("%+v: got %v", tt, got)
		}
	}
}

func TestShareOfOneAddressStaysWithIt(t *testing.T) {
	o := owner{"us", "us"}
	a, b, c := o.newEndpoint("a", nil), o.newEndpoint("b", nil), o.newEndpoint("c", nil)
	s := service{targets: []string{"b", "c"}, hasShare: map[string]bool{o.endpointName("a"): true}}
	if got, want := o.assignTargets([]object{a, b}, s, false), []object{b, c}; !sameJSON(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestAddressReturnsAfterItsShareHasMoved(t *testing.T) {
	o := owner{"us", "us"}
	s := service{targets: []string{"b"}, hasShare: map[string]bool{o.endpointName("a"): true}}
	moved := o.assignTargets([]object{o.newEndpoint("a", nil)}, s, false)
	got := o.assignTargets(moved, service{targets: []string{"a", "b"}}, false)
	if len(got) != 2 || !sameJSON(got[1:], moved) || got[0]["target"] != "a" || got[1]["name"] == got[0]["name"] {
		t.Errorf("got %v, want %v and another endpoint for a", got, moved)
	}
}
