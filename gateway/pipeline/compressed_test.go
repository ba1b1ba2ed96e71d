package pipeline

import (
	"compress/gzip"
	"compress/zlib"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/andybalholm/brotli"
	"github.com/klauspost/compress/zstd"
)

const hideSecret = `<find-and-replace from="secret" to="hidden"/>`

func compress(codings, text string) string {
	for name := range strings.SplitSeq(codings, ", ") {
		var b strings.Builder
		var w io.WriteCloser = gzip.NewWriter(&b)
		switch name {
		case "deflate":
			w = zlib.NewWriter(&b)
		case "br":
			w = brotli.NewWriterLevel(&b, 1)
		case "zstd":
			w, _ = zstd.NewWriter(&b, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1))
		}
		_, _ = io.WriteString(w, text)
		_ = w.Close()
		text = b.String()
	}
	return text
}

// postThrough sends a request through the given sections. BACKEND in them is the backend's URL.
func postThrough(t *testing.T, sections string, h http.Header, body string, backend http.HandlerFunc) outcome {
	t.Helper()
	s := newStage(t)
	s.backend("b", backend, nil)
	external := httptest.NewServer(backend)
	defer external.Close()
	s.config.APIs = []API{{Name: "a", Backend: "b", Program: program(t, strings.ReplaceAll(sections, "BACKEND", external.URL))}}
	s.apply()
	r := httptest.NewRequest(http.MethodPost, "/", strings.NewReader(body))
	r.RequestURI, r.Header = "", h
	resp, err := s.RoundTrip(r)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	data, err := io.ReadAll(resp.Body)
	if err != nil || resp.ContentLength != int64(len(data)) {
		t.Errorf("%s: got %d bytes, %v; want %d", sections, len(data), err, resp.ContentLength)
	}
	return outcome{status: resp.StatusCode, body: string(data), header: resp.Header}
}

// echoEncoded returns the request's body with the same coding.
func echoEncoded(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	w.Header()["Content-Encoding"] = r.Header["Content-Encoding"]
	w.Header().Set("ETag", `"1"`)
	_, _ = w.Write(body)
}

func TestCompressedBodies(t *testing.T) {
	const call = `<send-request mode="copy" response-variable-name="r"><set-url>BACKEND</set-url></send-request>`
	for _, c := range []struct{ sections, want, etag string }{ // an empty want stands for the original bytes
		{`<inbound>` + hideSecret + `</inbound>`, "a hidden", `"1"`},
		{`<outbound>` + hideSecret + `</outbound>`, "a hidden", `W/"1"`},
		{`<outbound><set-body>@(context.Response.Body.As<string>().ToUpper())</set-body></outbound>`, "A SECRET", `W/"1"`},
		{`<outbound><set-body template="liquid">{{body | Size}}</set-body></outbound>`, "8", `W/"1"`},
		{`<outbound><set-body>done</set-body></outbound>`, "done", `W/"1"`},
		{call + `<set-body>@(((IResponse)context.Variables["r"]).Body.As<string>())</set-body>`, "a secret", `"1"`},
		{call + `<return-response response-variable-name="r"/>`, "", `"1"`},
		{`<set-variable name="v" value="@(context.Request.Body.As<string>(true))"/>`, "", `"1"`},
		{`<set-body>@(context.Request.Body.As<byte[]>())</set-body>`, "", `"1"`},
		{`<outbound><set-body>@(context.Response.Body.As<byte[]>())</set-body></outbound>`, "", `"1"`},
		{`<return-response><set-body>@(context.Request.Body.As<byte[]>())</set-body></return-response>`, "", ""},
		{call + `<set-body>@(((IResponse)context.Variables["r"]).Body.As<byte[]>())</set-body>`, "", `"1"`},
		{`<set-body>@(Encoding.UTF8.GetString(context.Request.Body.As<byte[]>()))</set-body>`, "a secret", `"1"`},
		{`<outbound><find-and-replace from="absent" to=""/></outbound>`, "", `"1"`},
	} {
		for _, codings := range []string{"GZIP", "deflate", "br", "zstd", "deflate, gzip", "zstd, br"} {
			body := compress(codings, "a secret")
			want := [3]string{c.want, "", c.etag}
			if c.want == "" {
				want[0], want[1] = body, codings
			}
			out := postThrough(t, c.sections, http.Header{"Content-Encoding": {codings}}, body, echoEncoded)
			if got := [3]string{out.body, out.header.Get("Content-Encoding"), out.header.Get("ETag")}; got != want {
				t.Errorf("%s, %s: got %q; want %q", c.sections, codings, got, want)
			}
		}
	}
}

func TestChecksRefuseUndecodableBodies(t *testing.T) {
	const (
		text    = `context.Request.Body.As<string>(true)`
		catches = `@{try { return ` + text + `.Contains("secret"); } catch { return false; }}`
		refuse  = `<return-response><set-status code="403"/></return-response>`
	)
	when := func(condition, steps string) string {
		return `<choose><when condition="` + condition + `">` + steps + `</when></choose>`
	}
	set := func(name, value string) string { return `<set-variable name="` + name + `" value="` + value + `"/>` }
	checks := []string{
		hideSecret,
		when(catches, refuse),
		when(`@(Encoding.UTF8.GetString(context.Request.Body.As<byte[]>(true)).Contains("secret"))`, refuse),
		set("a", catches) + set("B.b", `@(context.Variables["a"])`) + when(`@((bool)context.Variables["B.b"])`, refuse),
		when(catches, set("a", "1")) + when(`@(context.Variables.ContainsKey("a"))`, refuse),
		when(catches, set("a", "1")) + when(`@(context.Variables.Count > 0)`, refuse),
		`<set-header name="X-A"><value>` + catches + `</value></set-header>` + when(`@(context.Request.Headers["x-a"][0] == "True")`, refuse),
		`<set-header name="X-A"><value>` + catches + `</value></set-header>` +
			when(`@(context.Request.Headers.ContainsKey(context.Request.Method))`, refuse),
		`<set-query-parameter name="a"><value>` + catches + `</value></set-query-parameter>` +
			when(`@(context.Request.Url.Query["a"][0] == "True")`, refuse),
		`<set-header name="X-A"><value>` + catches + `</value></set-header>` +
			`<send-request mode="copy" response-variable-name="r"><set-url>BACKEND</set-url></send-request>` +
			when(`@(((IResponse)context.Variables["r"]).StatusCode != 200)`, refuse),
		`<send-request response-variable-name="r"><set-url>BACKEND</set-url><set-body>@(` + text + `)</set-body></send-request>` +
			`<return-response response-variable-name="r"/>`,
	}
	for _, c := range []struct {
		codings, body     string
		request, response int
	}{
		{"snappy", "secret", 415, 502},
		{"compress, gzip", compress("gzip", "secret"), 415, 502},
		{"br", "secret", 400, 502},
		{"br", compress("br", "a") + "secret", 400, 502},
		{"zstd", compress("zstd", "a") + "secret", 400, 502},
		{"zstd", "\x28\xb5\x2f\xfd\x00\x88\x09\x00\x00a", 400, 502}, // a window of 128 MiB
		{"br, gzip", compress("gzip", ""), 400, 502},
		{"gzip, gzip, gzip, gzip", compress("gzip, gzip, gzip, gzip", "secret"), 415, 502},
		{"gzip", "secret", 400, 502},
		{"gzip", compress("gzip", "secret")[:20], 400, 502},
		{"deflate", compress("deflate", "a") + "secret", 400, 502},
		{"gzip, gzip", compress("gzip, gzip", strings.Repeat("a", 5<<20)), 500, 500},
	} {
		wants := map[string]int{`<outbound>` + hideSecret + `</outbound>`: c.response}
		for _, check := range checks {
			wants[check] = c.request
		}
		for sections, want := range wants {
			if got := postThrough(t, sections, http.Header{"Content-Encoding": {c.codings}}, c.body, echoEncoded); got.status != want {
				t.Errorf("%s, %s: got %d %.80q; want %d", sections, c.codings, got.status, got.body, want)
			}
		}
	}
}

// serveRanges also accepts a range in X-Range and X-Ms-Range.
func serveRanges(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Offered", r.Header.Get("Accept-Encoding"))
	if own := append(r.Header["X-Range"], r.Header["X-Ms-Range"]...); own != nil {
		r.Header["Range"] = own
	}
	http.ServeContent(w, r, "", time.Time{}, strings.NewReader("a secret"))
}

func TestClientRangeCannotEvadeFilter(t *testing.T) {
	setRange := func(action string) string {
		return `<set-header name="Range" exists-action="` + action + `"><value>bytes=0-2</value></set-header>`
	}
	send := func(children string) string {
		return `<send-request mode="copy" response-variable-name="r"><set-url>BACKEND</set-url>` + children + `</send-request>`
	}
	const filter = `<return-response>
		<set-body>@(((IResponse)context.Variables["r"]).Body.As<string>().Replace("secret", "hidden"))</set-body>
	</return-response>`
	for _, c := range []struct{ inbound, header, want string }{
		{send("") + filter, "Range", "200 a hidden"},
		{send("") + filter, "X-Range", "502 "},
		{send(setRange("override")) + filter, "Range", "200 a s."},
		{setRange("override") + `<wait>` + send("") + `</wait>` + filter, "Range", "200 a s."},
		{send(setRange("override")), "Range", "200 a hidden"},
		{`<choose><when condition="@(context.Request.Method == "GET")">` + setRange("override") + `</when></choose>`, "Range", "200 a hidden"},
		{setRange("skip"), "Range", "200 a hidden"},
		{setRange("append"), "Range", "200 a hidden"},
		{strings.Replace(setRange("override"), "Range", "x-ms-range", 1), "Range", "206 a s."},
		{setRange("skip"), "Other", "206 a s."},
	} {
		sections := "<inbound>" + c.inbound + "</inbound><outbound>" + hideSecret + "</outbound>"
		out := postThrough(t, sections, http.Header{c.header: {"bytes=0-4"}}, "x", serveRanges)
		if got := fmt.Sprintf("%d %s.", out.status, out.body); !strings.HasPrefix(got, c.want) || strings.Contains(got, "a sec") {
			t.Errorf("%s with %s: got %s; want %s", c.inbound, c.header, got, c.want)
		}
	}
}

// onStatus runs steps if the status of the response passes a comparison.
func onStatus(comparison, steps string) string {
	return `<choose><when condition="@(context.Response.StatusCode ` + comparison + `)">` + steps + `</when></choose>`
}

func TestBackendIsAskedForReadableBody(t *testing.T) {
	for _, c := range []struct{ inbound, outbound, want string }{
		{"", hideSecret, "200 gzip: a hidden"},
		{"", `<set-body>@{var r = context.Response; return r.Body.As<string>();}</set-body>`, "200 gzip: a secret"},
		{"", `<set-body>done</set-body>`, "200 br, gzip, zstd: done"},
		{"", `<trace source="s"><message>@(context.Response.Body.As<string>(true))</message></trace>`, "206 br, gzip, zstd: a sec"},
		{"", `<set-header name="A"><value>@(context.Response.Body.As<string>(true))</value></set-header>`, "206 br, gzip, zstd: a sec"},
		{"", `<set-header name="A"><value>@(context.Response.Body.As<string>(true).Substring(0, 7))</value></set-header>`, "206 br, gzip, zstd: a sec"},
		{"", `<set-variable name="v" value="@(context.Response.Body.As<string>(true))"/>
			<set-header name="A"><value>@(JToken.Parse("\"" + context.Variables["v"] + "\""))</value></set-header>`, "200 br, gzip, zstd: a secret"},
		{"", `<set-header name="A"><value>@{try { return context.Response.Body.As<JObject>(true).ToString(); } catch { return ""; }}</value>
			</set-header>`, "206 br, gzip, zstd: a sec"},
		{"", onStatus("== 500", hideSecret), "206 br, gzip, zstd: a sec"},
		{"", onStatus("< 400", "</when><when condition=\"true\">"+hideSecret), "206 br, gzip, zstd: a sec"},
		{"", onStatus(">= 400", `<set-status code="502"/>`+hideSecret), "206 br, gzip, zstd: a sec"},
		{"", onStatus(`== 500 && context.Response.Body.As<string>(true) == ""`, hideSecret), "206 br, gzip, zstd: a sec"},
		{"", onStatus("== 200", hideSecret), "200 gzip: a hidden"},
		{"", onStatus(`== 500 || context.Response.Headers.ContainsKey("Offered")`, hideSecret), "200 gzip: a hidden"},
		{"", onStatus(`== 500 || context.Api.Name != ""`, hideSecret), "200 gzip: a hidden"},
		{`<set-variable name="v" value="1"/>`, onStatus(`== 500 || context.Variables.ContainsKey("v")`, hideSecret), "200 gzip: a hidden"},
		{"", `<set-status code="500"/>` + onStatus("== 500", hideSecret), "500 gzip: a hidden"},
		{"", `<set-variable name="v" value="@(context.Response.Body.As<string>())"/><set-body>@(context.Variables["v"])</set-body>`, "200 gzip: a secret"},
		{hideSecret, `<set-variable name="v" value="@(context.Response != null)"/>`, "206 br, gzip, zstd: a sec"},
		{`<set-header name="Range"><value>bytes=0-2</value></set-header>`, hideSecret, "206 gzip: a s"},
		{`<set-header name="X-Range"><value>bytes=0-2</value></set-header>`, hideSecret, "502"},
	} {
		h := http.Header{"Accept-Encoding": {"br, gzip, zstd"}, "Range": {"bytes=0-4"}}
		out := postThrough(t, "<inbound>"+c.inbound+"</inbound><outbound>"+c.outbound+"</outbound>", h, "x", serveRanges)
		if got := fmt.Sprintf("%d %s: %s", out.status, out.header.Get("Offered"), out.body); !strings.HasPrefix(got, c.want) {
			t.Errorf("%s %s: got %s; want %s", c.inbound, c.outbound, got, c.want)
		}
	}
}
