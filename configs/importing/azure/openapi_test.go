package azure

import "testing"

func TestNameOfTitle(t *testing.T) {
	for title, want := range map[string]string{
		"Pet Store": "pet-store", "Café Über": "cafe-uber", "Cafe\u0301": "cafe", "Große Łódź": "grosse-lodz", "商店": "api",
	} {
		if got := nameOfTitle(title); got != want {
			t.Errorf("%q: got %q, want %q", title, got, want)
		}
	}
}
