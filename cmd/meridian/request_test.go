package main

import (
	"strings"
	"testing"

	"meridian/admin/api"
)

func TestWriteForwardToServiceURL(t *testing.T) {
	var got strings.Builder
	writeForward(&got, &api.Forward{Method: "GET", URL: "http://a.test/1", Target: "http://a.test", Members: []api.RequestMember{{Why: "chosen"}}})
	if want := "forward GET http://a.test/1 to backend http://a.test\n"; got.String() != want {
		t.Errorf("got %q; want %q", got.String(), want)
	}
}
