package pipeline

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"
)

// encodedBody is a body and its Content-Encoding.
type encodedBody struct{ codings, data string }

func encodedBodies() *rapid.Generator[encodedBody] {
	const text = `{"name":"ann"}`
	var bombs []encodedBody
	for _, name := range []string{"gzip", "br", "zstd"} {
		bombs = append(bombs, encodedBody{name, compress(name, strings.Repeat("a", 5<<20))})
	}
	names := rapid.SampledFrom([]string{"gzip", "deflate", "br", "zstd", "snappy", "aws-chunked"})
	layered := rapid.Custom(func(t *rapid.T) encodedBody {
		codings := strings.Join(rapid.SliceOfN(names, 1, 4).Draw(t, "codings"), ", ")
		data := compress(codings, text)
		return encodedBody{codings, rapid.SampledFrom([]string{data, data, data[:len(data)/2], data + "x", text}).Draw(t, "data")}
	})
	return rapid.OneOf(layered, layered, layered, rapid.SampledFrom(bombs))
}

// observers generates policies that read the body of context.MESSAGE and only record it.
func observers(message string) *rapid.Generator[string] {
	return rapid.Custom(func(t *rapid.T) string {
		value := strings.ReplaceAll(rapid.SampledFrom([]string{
			`BODY.As<string>(true)`,
			`BODY.As<JObject>(true)["name"].ToString()`,
			`BODY.As<byte[]>(true).Length.ToString()`,
			`Encoding.UTF8.GetString(BODY.As<byte[]>(true))`,
			`BODY.AsFormUrlEncodedContent(true).Count.ToString()`,
		}).Draw(t, "value"), "BODY", "context."+message+".Body")
		const trace = `<trace source="s"><message>@(VALUE)</message></trace>`
		observer := rapid.SampledFrom([]string{
			trace,
			`<log-to-eventhub logger-id="audit">@(VALUE)</log-to-eventhub>`,
			`<log-to-eventhub logger-id="audit">@{ try { return VALUE; } catch { return ""; } }</log-to-eventhub>`,
			`<send-one-way-request><set-url>http://127.0.0.1:1</set-url><set-body>@(VALUE)</set-body></send-one-way-request>`,
			`<choose><when condition="@(VALUE == "a")"><trace source="s">a</trace></when></choose>`,
		}).Draw(t, "observer")
		if rapid.Bool().Draw(t, "variable") {
			observer = `<set-variable name="v" value="@(` + value + `)"/>` + observer
			value = `(string)context.Variables["v"]`
		}
		const unrelated = `<choose><when condition="@(context.Variables.ContainsKey("other"))"><return-response/></when></choose>`
		return strings.ReplaceAll(observer, "VALUE", value) + unrelated
	})
}

// describeRequest responds with a body, or the requested range of it. A header describes the request.
func describeRequest(response encodedBody) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		h := w.Header()
		h.Set("Received", fmt.Sprintf("%x %q %q", sha256.Sum256(body), r.Header["Content-Encoding"], r.Header["Accept-Encoding"]))
		h.Set("Content-Encoding", response.codings)
		h.Set("Content-Length", fmt.Sprint(len(response.data))) // ServeContent sets it only for ranges of an encoded body
		h.Set("ETag", `"1"`)
		h["Date"] = nil
		http.ServeContent(w, r, "", time.Time{}, strings.NewReader(response.data))
	}
}

func TestReadingABodyChangesNothing(t *testing.T) {
	bodies := encodedBodies()
	rapid.Check(t, func(rt *rapid.T) {
		request, response := bodies.Draw(rt, "request"), bodies.Draw(rt, "response")
		h := http.Header{"Content-Encoding": {request.codings}, "Accept-Encoding": {"br, zstd, snappy"}}
		if rapid.Bool().Draw(rt, "range") {
			h.Set("Range", "bytes=1-4")
		}
		sections := "<inbound>" + observers("Request").Draw(rt, "inbound") + "</inbound>" +
			"<outbound>" + observers("Response").Draw(rt, "outbound") + onStatus("== 500", hideSecret) + "</outbound>"
		want := postThrough(t, "<inbound/>", h.Clone(), request.data, describeRequest(response))
		got := postThrough(t, sections, h, request.data, describeRequest(response))
		if diff := cmp.Diff([]any{want.status, want.header, want.body}, []any{got.status, got.header, got.body}); diff != "" {
			rt.Errorf("%s: the policies make a difference (-without +with):\n%s", sections, diff)
		}
	})
}

func TestBytesAreReadAsSent(t *testing.T) {
	const digest = `Convert.ToBase64String(SHA256.Create().ComputeHash(context.Request.Body.As<byte[]>(true)))`
	const sections = `<choose><when condition="@(` + digest + ` != context.Request.Headers["Signature"][0])">
		<return-response><set-status code="401"/></return-response>
	</when></choose>
	<set-header name="Length"><value>@(context.Request.Body.As<string>(true).Length)</value></set-header>`
	for _, body := range []encodedBody{
		{"gzip", compress("gzip", "a")}, {"br", compress("br", "a")}, {"gzip", "damaged"}, {"aws-chunked", "1\r\na\r\n0\r\n\r\n"},
	} {
		sum := sha256.Sum256([]byte(body.data))
		h := http.Header{"Content-Encoding": {body.codings}, "Signature": {base64.StdEncoding.EncodeToString(sum[:])}}
		if got := postThrough(t, sections, h, body.data, echoEncoded); got.status != http.StatusOK || got.body != body.data {
			t.Errorf("%s: got %d %q, want 200 %q", body.codings, got.status, got.body, body.data)
		}
	}
}
