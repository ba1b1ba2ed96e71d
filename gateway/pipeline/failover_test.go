package pipeline

import (
	"strings"
	"testing"
	"time"
)

func TestServesNothing(t *testing.T) {
	mock := program(t, `<policies><inbound><return-response><set-status code="204"/></return-response></inbound></policies>`)
	us, eu := API{Name: "us", Path: "us", Backend: "Pool-us"}, API{Name: "eu", Path: "eu", Backend: "Pool-eu"}
	for name, tt := range map[string]struct {
		apis    []API
		failing string
		want    bool
	}{
		"no APIs":                      {failing: "us eu jp"},
		"all backends work":            {apis: []API{us, eu}},
		"one API works":                {apis: []API{us, eu}, failing: "us"},
		"only an unused backend works": {apis: []API{us, eu}, failing: "us eu", want: true},
		"a policy responds itself":     {apis: []API{us, {Name: "mock", Backend: "Pool-us", Program: mock}}, failing: "us"},
	} {
		t.Run(name, func(t *testing.T) {
			s := regionalStage(t, false)
			s.config.APIs = tt.apis
			s.apply()
			s.healthyWithout(strings.Fields(tt.failing)...)
			if got := s.ServesNothing(time.Now()); got != tt.want {
				t.Errorf("got %t, want %t", got, tt.want)
			}
		})
	}
}
