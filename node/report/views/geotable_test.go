package views

import (
	"strings"
	"testing"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/node/base/members"
	"meridian/node/base/problems"
)

func TestGeoTableProblem(t *testing.T) {
	node := func(name, role, table string) members.Registration {
		return members.Registration{Node: intent.Node{Name: name, Roles: []string{role}, GeoBuiltIn: table}}
	}
	tests := []struct {
		name  string
		other members.Registration
		want  string
	}{
		{"same table", node("b", intent.RoleDNS, "countries"), ""},
		{"earlier release", node("b", intent.RoleDNS, ""), ""},
		{"not a name server", node("b", intent.RoleAdmin, "regions"), ""},
		{"other table", node("b", intent.RoleDNS, "regions"), "(countries on a; regions on b)"},
	}
	for _, tt := range tests {
		var got []api.Problem
		geoTableProblem([]members.Registration{node("a", intent.RoleDNS, "countries"), tt.other}, problems.Collect(&got))
		if (len(got) == 0) != (tt.want == "") || len(got) > 0 && (got[0].Severity != "info" || !strings.Contains(got[0].Text, tt.want)) {
			t.Errorf("%s: got %+v, want %q", tt.name, got, tt.want)
		}
	}
}
