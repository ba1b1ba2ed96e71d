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
			e := o.endpointFor(name, nil)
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
		{"a b", "a", "a", "a b", "a b"},
		{"a b", "c", "", "b c", "b c"},
		{"a .vacant=b", "a", "a", "a", "a .vacant=b"},
		{"a b c=", "a", "a", "a b", "a b"},
		{"a c", "b c", "b", "a b c", "a b c"},
		{"a b", "c", "", "b d", "b"},
		{"a=c", "b", "", "c", "a=c"},
		{"a=c", "c", "", "c", "a=c"},
		{"a=c", "c", "c", "c", "c"},
		{"a=c", "a=c", "", "c", "c"},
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
	a, b, c := o.endpointFor("a", nil), o.endpointFor("b", nil), o.endpointFor("c", nil)
	s := service{targets: []string{"b", "c"}, hasShare: map[string]bool{o.endpointName("a"): true}}
	if got, want := o.assignTargets([]object{a, b}, nil, s, false), []object{b, c}; !sameJSON(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
