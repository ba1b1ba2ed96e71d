package pipeline

import (
	"io"
	"net/http"
	"strings"
	"testing"
)

func TestRewriteKeepsEscapedSlashes(t *testing.T) {
	for _, c := range []struct{ operation, rewrite, path, want string }{
		{"/x", "/a%2Fb|", "/x", "/a%2Fb%7C"},
		{"/{id}", "/v2/{id}^", "/a%2Fb", "/v2/a%2Fb%5E"},
		{"/x/{*rest}", "/v2/{rest}", "/x/a%2Fb/c%20/", "/v2/a%2Fb/c%20/"},
		{"/x/{*rest}", "/v2/{*rest}", "/x/a/b", "/v2/a/b"},
		{"/x?file={file}", "/v2/{file}", "/x?file=a%2Fb", "/v2/a/b"},
	} {
		s := newStage(t)
		s.backend("one", func(w http.ResponseWriter, r *http.Request) { io.WriteString(w, r.RequestURI) }, nil)
		s.config.APIs = []API{{Name: "a", Path: "/a", Backend: "one", Operations: []Operation{
			{Name: "get", Method: "GET", URLTemplate: c.operation, Program: program(t, `<rewrite-uri template="`+c.rewrite+`" />`)},
		}}}
		s.apply()
		if got := s.ask("GET", "/a"+c.path, "").body; got != "/base"+c.want {
			t.Errorf("%s rewritten as %s: got %s, want /base%s", c.path, c.rewrite, got, c.want)
		}
	}
}

func TestPoliciesKeepTheRestOfTheQuery(t *testing.T) {
	const query = "c=red&a=1&c=blue&C=&flag&e=%2f+x"
	for inbound, want := range map[string]string{
		`<rewrite-uri template="/v2" />`:     query,
		`<rewrite-uri template="/v2?c=x" />`: "c=x&a=1&flag&e=%2f+x",
		`<set-query-parameter name="a"><value>2</value><value>3</value></set-query-parameter>`:                      strings.Replace(query, "a=1", "a=2&a=3", 1),
		`<set-backend-service base-url="https://other.test?code=secret" /><set-backend-service backend-id="one" />`: query,
	} {
		s := newStage(t)
		s.backend("one", func(w http.ResponseWriter, r *http.Request) { io.WriteString(w, r.URL.RawQuery) }, nil)
		s.config.APIs = []API{{Name: "a", Backend: "one", Program: program(t, "<inbound>"+inbound+"</inbound>")}}
		s.apply()
		if got := s.ask("GET", "/?"+query, "").body; got != want {
			t.Errorf("%s: got %s, want %s", inbound, got, want)
		}
	}
}
