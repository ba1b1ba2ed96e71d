package policy

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"
)

func TestCORSSwitchVariesByOrigin(t *testing.T) {
	s, problems := NewSwitch(Literal{Name: "cors", Children: []Literal{
		{Name: "allowed-origins", Children: []Literal{{Name: "origin", Text: "https://shop.test"}}},
	}})
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	p := Link((*Tree)(nil).WithSwitches([]Switch{s}))
	for _, origin := range []string{"", "https://shop.test", "https://other.test"} {
		request := httptest.NewRequest(http.MethodGet, "http://a.test/", nil)
		request.Header.Set("Origin", origin)
		x := TestOptions{Request: request}.exchange()
		if err := p.Run(t.Context(), x, &offline{}); err != nil {
			t.Fatal(err)
		}
		if got := x.Response.HTTP.Header["Vary"]; !slices.Equal(got, []string{"Origin"}) {
			t.Errorf("origin %q: got Vary %q; want Origin", origin, got)
		}
	}
}
