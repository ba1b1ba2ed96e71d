package externaldns

import (
	"strings"
	"testing"
)

// Endpoints are written as SUFFIX=TARGET.
func TestRestoreKeepsNewerChanges(t *testing.T) {
	o := owner{"us", "us"}
	profileOf := func(endpoints string) object {
		var list []any
		for e := range strings.FieldsSeq(endpoints) {
			suffix, target, _ := strings.Cut(e, "=")
			list = append(list, o.newEndpoint(o.endpointName(1)+suffix, target, nil))
		}
		return object{"endpoints": list}
	}
	for _, tt := range []struct{ previous, plan, disabled, targets, want string }{
		{"=b", "=a .2=b", ".2", "a b", "=a .2=b"},
		{"=b .2=a", "=a .2=b", ".2", "a b", "=b .2=a"},
		{"=a .2=b", "=c", ".2", "b c", "=c .2=b"},
		{"=a .vacant=b", "=a", "", "a", "=a .vacant=b"},
		{"=a .2=b .3=", "=a", "", "a b", "=a .2=b .3="},
		{"=c .3=a", "=c .4=b", ".4", "a b c", "=c .4=b .3=a"},
	} {
		s := service{
			targets: strings.Fields(tt.targets), previous: endpointsOf(profileOf(tt.previous)),
			overridden: map[string]bool{o.endpointName(1) + tt.disabled: true},
		}
		if got := o.desired(profileOf(tt.plan), s, problems{}); !sameJSON(got, profileOf(tt.want)) {
			t.Errorf("%+v: got %v", tt, got)
		}
	}
}
