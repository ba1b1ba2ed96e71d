package resource

import (
	"testing"

	"meridian/admin/api"
	"meridian/configs"
)

func TestRelativeNames(t *testing.T) {
	b, err := configs.NewBundle("service.yaml", []byte("{zone: shop.example, hostnames: [{name: shop.de, dns: zone}]}"), nil)
	if err != nil {
		t.Fatal(err)
	}
	d := &Document{source: b}
	for _, tc := range []struct {
		change api.ResourceChange
		want   int
	}{
		{api.ResourceChange{Name: "app:CNAME", Value: object{"values": []string{"lb.example.net"}}}, 1},
		{api.ResourceChange{Name: "app:CNAME", Value: object{"values": []string{"lb.example.net."}}}, 0},
		{api.ResourceChange{Name: "mail.shop.de:MX", Set: []api.Assignment{{Key: "values", Value: []any{"1 mx.example.net"}}}}, 2},
		{api.ResourceChange{Name: "mail.shop.de:MX", Action: api.ActionDelete}, 0},
	} {
		tc.change.Kind = recordSet
		if got := d.RelativeNames([]api.ResourceChange{tc.change}); len(got) != tc.want {
			t.Errorf("%+v: got %v, want %d warnings", tc.change, got, tc.want)
		}
	}
}
