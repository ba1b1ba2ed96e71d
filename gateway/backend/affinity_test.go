package backend_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"meridian/gateway/backend"
)

// TestSessionCookie checks which clients get a cookie, and its attributes.
func TestSessionCookie(t *testing.T) {
	https := map[string]string{"X-Forwarded-Proto": "https"}
	abroad := map[string]string{"X-Forwarded-Proto": "https", "Sec-Fetch-Site": "cross-site"}
	later := time.Now().Add(time.Hour).UTC().Format(http.TimeFormat)
	for name, one := range map[string]struct {
		request map[string]string
		answer  map[string]string
		want    string // after the value; "none": no cookie
	}{
		"http":                       {nil, nil, "; Path=/; HttpOnly"},
		"https":                      {https, nil, "; Path=/; HttpOnly; Secure"},
		"a page of another site":     {abroad, nil, "; Path=/; HttpOnly; Secure; SameSite=None"},
		"for every client":           {nil, map[string]string{"Cache-Control": "public, max-age=60"}, "none"},
		"public":                     {nil, map[string]string{"Cache-Control": "Public"}, "none"},
		"for one client":             {nil, map[string]string{"Cache-Control": "private, max-age=60"}, "; Path=/; HttpOnly"},
		"over already":               {nil, map[string]string{"Cache-Control": "max-age=0, public"}, "; Path=/; HttpOnly"},
		"shared caches for a second": {nil, map[string]string{"Cache-Control": "max-age=0, s-maxage=1"}, "none"},
		"expires later":              {nil, map[string]string{"Expires": later}, "none"},
		"expired":                    {nil, map[string]string{"Expires": "0"}, "; Path=/; HttpOnly"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFarm(t, nil, "a", "b")
			for address := range f.answers {
				f.answers[address] = func(*http.Request) (*http.Response, error) {
					h := http.Header{}
					for k, v := range one.answer {
						h.Set(k, v)
					}
					return &http.Response{StatusCode: 200, Header: h, Body: http.NoBody}, nil
				}
			}
			f.config.Pools = []backend.Pool{{Name: "p", Members: members("a b"), SessionCookie: "sid"}}
			target := find(t, build(t, start(t, f.options()), f.config), "p")
			r := get(t, "/")
			for k, v := range one.request {
				r.Header.Set(k, v)
			}
			res, err := target.Do(r, &backend.Call{})
			if err != nil {
				t.Fatal(err)
			}
			got := "none"
			if line := res.Header.Get("Set-Cookie"); line != "" {
				_, got, _ = strings.Cut(line, ";")
				got = ";" + got
			}
			if got != one.want {
				t.Errorf("got %q, want %q", got, one.want)
			}
		})
	}
}
