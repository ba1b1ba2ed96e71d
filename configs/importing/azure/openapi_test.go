package azure

import (
	"fmt"
	"strings"
	"testing"

	"meridian/configs/importing"
)

func TestNameOfTitle(t *testing.T) {
	for title, want := range map[string]string{
		"Pet Store": "pet-store", "Café Über": "cafe-uber", "Cafe\u0301": "cafe", "Große Łódź": "grosse-lodz", "商店": "api",
	} {
		if got := nameOfTitle(title); got != want {
			t.Errorf("%q: got %q, want %q", title, got, want)
		}
	}
}

func TestPathServersThatRepeatTheDefault(t *testing.T) {
	const format = `{"openapi": "3.0.0", "servers": [{"url": "https://a.test/v1"}, {"url": "https://b.test/v1"}],
		"paths": {"/a": {"servers": [%s], "get": {"servers": [%[1]s]}}}}`
	for servers, want := range map[string]bool{
		`{"url": "https://a.test/v1/"}`:                                        false,
		`{"url": "https://{h}/v1", "variables": {"h": {"default": "a.test"}}}`: false,
		`{"url": "https://b.test/v1"}`:                                         true,
		`{"url": "https://a.test/v2"}`:                                         true,
	} {
		r := ImportOpenAPI(importing.Source{Name: "a.json", Data: fmt.Appendf(nil, format, servers)}, OpenAPIOptions{Options: unchecked()})
		if got := fmt.Sprint(r.Ignored); strings.Contains(got, "set-backend-service") != want {
			t.Errorf("%s: got the notes %s", servers, got)
		}
	}
}
