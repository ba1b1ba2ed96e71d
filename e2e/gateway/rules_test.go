//go:build linux

package gateway

import (
	"compress/gzip"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
)

const rulesDocument = `
backends: [{name: app, url: %[1]q}]
apiDefaults:
  responseHeaders: {set: {X-Frame-Options: DENY, Cache-Control: max-age=60}, remove: [X-Powered-By]}
  requestHeaders: {set: {X-Env: prod}}
  deny: [192.0.2.0/24]
  forwardAuth: {url: "%[1]s/anyone", copyHeaders: [X_Group]}
  compress: true
apis:
  - {name: site, path: /site, backend: app, maxBodySize: 1KiB, timeout: 500ms, requestHeaders: {remove: [X-Debug]}}
  - {name: plain, path: /plain, backend: app, compress: false, responseHeaders: {set: {X-Frame-Options: SAMEORIGIN}}}
  - {name: old, path: /old, redirect: {to: "https://new.example.com/v2/"}}
  - {name: office, path: /office, backend: app, allow: [10.0.0.0/8, "2001:db8::/32"]}
  - {name: local, path: /local, backend: app, allow: [127.0.0.0/8]}
  - {name: denied, path: /denied, backend: app, allow: [127.0.0.0/8], deny: [127.0.0.0/8]}
  - name: account
    path: /account
    backend: app
    cache: {defaultTtl: 1h}
    forwardAuth: {url: "%[1]s/verify", copyHeaders: [X-User]}
  - {name: public, path: /public, backend: app, skipEnclosing: true}
  - {name: closed, path: /closed, backend: app, forwardAuth: {url: "http://%[2]s/verify"}}
`

func serveRulesApp(w http.ResponseWriter, r *http.Request) {
	h, page := w.Header(), strings.Repeat("the same line again\n", 200)
	h.Set("X-Powered-By", "app")
	h.Set("Content-Type", "text/html")
	switch r.URL.Path {
	case "/verify":
		if user := r.Header.Get("X-Session"); user == "" {
			http.Redirect(w, r, "https://login.test/?rd="+r.Header.Get("X-Forwarded-Method")+r.Header.Get("X-Forwarded-Uri"), http.StatusFound)
		} else if user != "anonymous" {
			h.Set("X-User", user)
		}
	case "/anyone":
	case "/group":
		fmt.Fprint(w, r.Header["X_group"], r.Header["X-Group"])
	case "/cut":
		fmt.Fprint(w, page)
		_ = http.NewResponseController(w).Flush()
		panic(http.ErrAbortHandler)
	case "/page":
		h.Set("ETag", `"1"`)
		http.ServeContent(w, r, "", time.Time{}, strings.NewReader(page))
	case "/encoded":
		h.Set("Content-Encoding", "br")
		fmt.Fprint(w, page)
	case "/stream":
		h.Set("Content-Type", r.URL.Query().Get("type"))
		fmt.Fprint(w, r.URL.Query().Get("first"))
		_ = http.NewResponseController(w).Flush()
		<-r.Context().Done()
	case "/slow":
		<-r.Context().Done()
	default:
		n, _ := io.Copy(io.Discard, r.Body)
		fmt.Fprint(w, n, r.Header["X-Env"], r.Header["X-Debug"], r.Header["X-User"], r.Header["X_user"])
	}
}

// TestAPIRules sends the same requests to a gateway that serves them, and to one that relays them.
func TestAPIRules(t *testing.T) {
	harness.Parallel(t)
	app := httptest.NewServer(http.HandlerFunc(serveRulesApp))
	t.Cleanup(app.Close)
	c := harness.StartCluster(t, harness.ClusterOptions{
		Regions: 2, Allow: "127.0.0.0/8", Extra: fmt.Sprintf(rulesDocument, app.URL, harness.ClosedAddress),
	})
	c.Settled(t)
	first := c.Regions[0]
	first.AwaitApplied(t, first.MustSetDisabled(t, first.ID, true), 2)
	for name, r := range map[string]*harness.Region{"relayed": first, "local": c.Regions[1]} {
		t.Run(name, func(t *testing.T) {
			hosttest.Eventually(t, harness.ConvergeTime, "the gateway serving", func() (bool, string) {
				got := ruleResult(t, sendToRules(t, r, "/local", nil), "")
				return strings.HasPrefix(got, "200"), got
			})
			checkRules(t, r)
			checkStreams(t, r)
		})
	}
}

func checkRules(t *testing.T, r *harness.Region) {
	t.Helper()
	chunked := func(size int) io.Reader { return iotest.HalfReader(strings.NewReader(strings.Repeat("x", size))) }
	gzipped := []string{"Accept-Encoding", "gzip"}
	for _, tt := range []struct {
		path    string
		body    io.Reader
		headers []string
		show    string // a header, or else the body
		want    string
	}{
		{path: "/site", headers: []string{"X-Env", "test", "X-Debug", "1"}, want: "200 0 [prod] [] [] []"},
		{path: "/site", body: chunked(1024), want: "200 1024 [prod] [] [] []"},
		{path: "/site", body: chunked(1025), show: "Meridian-Reason", want: "413 body_too_large"},
		{path: "/site", body: strings.NewReader(strings.Repeat("x", 1025)), show: "Meridian-Reason", want: "413 body_too_large"},
		{path: "/site", body: &slowUpload{}, want: "200 3 [prod] [] [] []"},
		{path: "/site/slow", show: "Meridian-Reason", want: "504 backend_timeout"},
		{path: "/site/page", headers: gzipped, want: "200 gzip of 4000 bytes"},
		{path: "/site/page", headers: gzipped, show: "ETag", want: `200 W/"1"`},
		{path: "/site/page", headers: []string{"Accept-Encoding", "gzip;q=0"}, show: "ETag", want: `200 "1"`},
		{path: "/site/page", show: "Vary", want: "200 Accept-Encoding"},
		{path: "/site/page", headers: append([]string{"Range", "bytes=0-2999"}, gzipped...), show: "Content-Encoding", want: "206 "},
		{path: "/site/encoded", headers: gzipped, show: "Content-Encoding", want: "200 br"},
		{path: "/plain/page", headers: gzipped, show: "Content-Encoding", want: "200 "},
		{path: "/old/a%2Fb?c=1", show: "Location", want: "308 https://new.example.com/v2/a%2Fb?c=1"},
		{path: "/old", show: "Location", want: "308 https://new.example.com/v2/"},
		{path: "/office", headers: []string{"X-Forwarded-For", "10.0.0.1"}, show: "Location", want: "403 "},
		{path: "/denied", show: "Location", want: "403 "},
		{path: "/unknown", show: "Meridian-Reason", want: "404 no_api"},
		{path: "/account/a?b", headers: []string{"X-Forwarded-Uri", "/"}, show: "Location", want: "302 https://login.test/?rd=GET/account/a?b"},
		{path: "/account/me", headers: []string{"X-Session", "ann", "X-User", "root"}, want: "200 0 [prod] [] [ann] []"},
		{path: "/account/me", headers: []string{"X-Session", "bob"}, want: "200 0 [prod] [] [bob] []"},
		{path: "/account/me", headers: []string{"X-Session", "anonymous", "X-User", "root", "X_User", "root"}, want: "200 0 [prod] [] [] []"},
		{path: "/account/me", show: "X-User", want: "302 "},
		{path: "/ACCOUNT/a", show: "Location", want: "302 https://login.test/?rd=GET/account/a"},
		{path: "/account/a/../b", show: "Meridian-Reason", want: "400 bad_path"},
		{path: "/site/group", headers: []string{"X_Group", "root", "X-Group", "root"}, want: "200 [] []"},
		{path: "/public/group", headers: []string{"X_Group", "root", "X-Group", "root"}, want: "200 [] []"},
		{path: "/site/cut", headers: gzipped, want: "unexpected EOF"},
		{path: "/site", show: "Cache-Control", want: "200 max-age=60"},
		{path: "/unknown", show: "Cache-Control", want: "404 no-store"},
		{path: "/closed", show: "Meridian-Reason", want: "502 forward_auth"},
	} {
		res := sendToRules(t, r, tt.path, tt.body, tt.headers...)
		if got := ruleResult(t, res, tt.show); got != tt.want {
			t.Errorf("%s %v: got %q, want %q", tt.path, tt.headers, got, tt.want)
		}
		if id := res.Header.Get("X-Request-Id"); (id != "") != (res.StatusCode >= http.StatusBadRequest) {
			t.Errorf("%s: got status %d with the request ID %q, want one on errors only", tt.path, res.StatusCode, id)
		}
		frame := map[bool]string{false: "DENY", true: "SAMEORIGIN"}[strings.HasPrefix(tt.path, "/plain")]
		if res.Header.Get("X-Frame-Options") != frame || res.Header["X-Powered-By"] != nil {
			t.Errorf("%s: got the headers %v, want X-Frame-Options: %s and no X-Powered-By", tt.path, res.Header, frame)
		}
	}
}

// checkStreams reads the beginning of responses that never end.
func checkStreams(t *testing.T, r *harness.Region) {
	t.Helper()
	for _, tt := range []struct{ media, first string }{
		{"text/event-stream", strings.Repeat("x", 2000)}, {"application/json", "x"}, {"application/json", ""},
	} {
		res := sendToRules(t, r, "/site/stream?type="+tt.media+"&first="+tt.first, nil, "Accept-Encoding", "gzip")
		got := make([]byte, len(tt.first))
		_, err := io.ReadFull(res.Body, got)
		if res.Body.Close(); string(got) != tt.first || res.Header["Content-Encoding"] != nil {
			t.Errorf("%s: got %q and %v with the headers %v, want the first part unchanged", tt.media, got, err, res.Header)
		}
	}
}

// slowUpload takes longer than the timeout of its API.
type slowUpload struct{ sent int }

func (u *slowUpload) Read(p []byte) (int, error) {
	if u.sent++; u.sent > 3 {
		return 0, io.EOF
	}
	<-time.After(250 * time.Millisecond)
	return copy(p, "x"), nil
}

func sendToRules(t *testing.T, r *harness.Region, path string, body io.Reader, headers ...string) *http.Response {
	t.Helper()
	method := map[bool]string{true: http.MethodGet, false: http.MethodPost}[body == nil]
	req, err := http.NewRequestWithContext(t.Context(), method, fmt.Sprint("http://", netip.AddrPortFrom(r.Address, harness.HTTPPort), path), body)
	if err != nil {
		t.Fatal(err)
	}
	req.Host = "contoso.gtm.test"
	for i := 0; i < len(headers); i += 2 {
		req.Header.Set(headers[i], headers[i+1])
	}
	client := http.Client{
		Timeout: harness.ConvergeTime, Transport: &http.Transport{DisableCompression: true, DisableKeepAlives: true},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	res, err := client.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	return res
}

func decoded(t *testing.T, res *http.Response) io.Reader {
	t.Helper()
	if res.Header.Get("Content-Encoding") != "gzip" {
		return res.Body
	}
	r, err := gzip.NewReader(res.Body)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// ruleResult closes a response, and returns its status with a header or else its body.
func ruleResult(t *testing.T, res *http.Response, header string) string {
	t.Helper()
	defer res.Body.Close()
	body, err := io.ReadAll(decoded(t, res))
	switch {
	case err != nil:
		return err.Error()
	case header != "":
		return fmt.Sprint(res.StatusCode, " ", res.Header.Get(header))
	case res.Header.Get("Content-Encoding") == "gzip":
		return fmt.Sprintf("%d gzip of %d bytes", res.StatusCode, len(body))
	}
	return fmt.Sprint(res.StatusCode, " ", string(body))
}
