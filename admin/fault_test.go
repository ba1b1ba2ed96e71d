package admin_test

import (
	"net/http"
	"strings"
	"testing"

	"meridian/admin"
)

func TestWrongBodyShowsTheRightRequest(t *testing.T) {
	const want = `Content-Type: application/json and a body such as {\"disableGateway\": true}`
	f := start(t, func(o *admin.Options) { o.Sources = clusterSources(o.Sources, &fakeCluster{}) })
	for contentType, status := range map[string]int{
		"application/json":                  http.StatusUnprocessableEntity,
		"application/x-www-form-urlencoded": http.StatusUnsupportedMediaType,
	} {
		resp, body := f.send(t, "PATCH", "/v1/locations/westus2", `{"enabled":false}`, "Content-Type", contentType)
		if resp.StatusCode != status || !strings.Contains(string(body), want) {
			t.Errorf("%s: got %d %s, want %d with %s", contentType, resp.StatusCode, body, status, want)
		}
	}
}
