package expr

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Request is context.Request. Policies change HTTP in place.
type Request struct {
	HTTP     *http.Request
	Original *url.URL          // with scheme and host, as the client sent it; nil: HTTP.URL
	Backend  *url.URL          // URL of the backend, if known, which HTTP.URL is below; nil: unknown
	Client   netip.Addr        // context.Request.IpAddress
	Matched  map[string]string // context.Request.MatchedParameters
	content  body
}

func (r *Request) message() message {
	return message{&r.HTTP.Body, &r.HTTP.ContentLength, &r.HTTP.TransferEncoding, r.HTTP.Header}
}

// Body returns the whole body and keeps it: HTTP.Body starts again afterwards,
// and HTTP.GetBody is set. A body longer than limit bytes is an *Error of kind
// Limit, an interrupted one an *Error of kind Body; HTTP.Body still returns
// everything that was received.
func (r *Request) Body(limit int) ([]byte, error) {
	data, err := r.content.load(r.message(), limit)
	r.Rewind()
	return data, err
}

// host is the request's Host field: the one set by a policy, else the client's.
func (r *Request) host() string {
	if r.HTTP.Host == "" && r.Original != nil {
		return r.Original.Host
	}
	return r.HTTP.Host
}

// fields returns the request's header with its Host, which net/http stores
// separately.
func (r *Request) fields() http.Header {
	host := r.host()
	if host == "" {
		return r.HTTP.Header
	}
	out := http.Header{"Host": {host}}
	maps.Copy(out, r.HTTP.Header)
	return out
}

// Waited returns how long Body has waited for the client.
func (r *Request) Waited() time.Duration { return r.content.waited }

// SetBody replaces the body. data is kept, not copied.
func (r *Request) SetBody(data []byte) {
	r.content.replace(r.message(), data)
	r.Rewind()
}

// Rewind resets HTTP.Body for another attempt and reports whether the body is buffered.
// Unless Body or SetBody was called earlier, the body is a stream and cannot be sent
// twice.
func (r *Request) Rewind() bool {
	if !r.content.rewind(r.message()) {
		return false
	}
	r.HTTP.GetBody = func() (io.ReadCloser, error) { return r.content.reader(), nil }
	return true
}

func requestMembers() []member {
	return []member{
		{"Method string", text(func(r *Request) string { return cmp.Or(r.HTTP.Method, http.MethodGet) })},
		{"IpAddress string", text(func(r *Request) string {
			if !r.Client.IsValid() {
				return ""
			}
			return r.Client.Unmap().String()
		})},
		{"Headers IReadOnlyDictionary<string,string[]>", func(_ *frame, a []Value) Value { return object(kHeaders, a[0].o) }},
		{"Body IMessageBody", func(_ *frame, a []Value) Value {
			r := a[0].o.(*Request)
			empty := r.HTTP.Body == nil || r.HTTP.Body == http.NoBody
			if r.content.known {
				empty = len(r.content.kept) == 0
			}
			return claimed(kBody, r, empty)
		}},
		{"MatchedParameters IReadOnlyDictionary<string,string>", func(_ *frame, a []Value) Value { return object(kMatched, a[0].o.(*Request).Matched) }},
		{"Url IUrl", func(_ *frame, a []Value) Value { return object(kURL, a[0].o.(*Request).current()) }},
		{"OriginalUrl IUrl", func(_ *frame, a []Value) Value {
			r := a[0].o.(*Request)
			if r.Original != nil {
				return object(kURL, r.Original)
			}
			return object(kURL, currentURL(r.HTTP))
		}},
		{"Certificate X509Certificate2", func(_ *frame, a []Value) Value { // the client's, null if there is none
			state := a[0].o.(*Request).HTTP.TLS
			if state == nil || len(state.PeerCertificates) == 0 {
				return null()
			}
			return object(kCertificate, state.PeerCertificates[0])
		}},
	}
}

// Response is context.Response, and the value of a variable for
// return-response.
type Response struct {
	HTTP    *http.Response
	Reason  string // context.Response.StatusReason; "": HTTP.Status without its number, or the status's own text
	content body
}

func (r *Response) message() message {
	return message{&r.HTTP.Body, &r.HTTP.ContentLength, &r.HTTP.TransferEncoding, r.HTTP.Header}
}

// tunnel reports whether the header is followed by a tunnel instead of a body,
// which must not be read to its end.
func (r *Response) tunnel() bool { return r.HTTP.StatusCode == http.StatusSwitchingProtocols }

// Body reads and buffers the whole body, and fails like Request.Body. A response that
// switches protocols has no body.
func (r *Response) Body(limit int) ([]byte, error) {
	if r.tunnel() {
		return nil, nil
	}
	return r.content.load(r.message(), limit)
}

// Waited returns how long Body has waited for the backend.
func (r *Response) Waited() time.Duration { return r.content.waited }

// SetBody replaces the body, if the response has one. data is kept, not copied.
func (r *Response) SetBody(data []byte) {
	if r.tunnel() {
		return
	}
	if r.HTTP.Body != nil && !r.content.known {
		_ = r.HTTP.Body.Close() // the stream is not read any more
	}
	r.content.replace(r.message(), data)
}

func responseMembers() []member {
	return []member{
		{"StatusCode int", func(_ *frame, a []Value) Value { return integer(a[0].o.(*Response).HTTP.StatusCode) }},
		{"StatusReason string", text((*Response).reason)},
		{"Headers IReadOnlyDictionary<string,string[]>", func(_ *frame, a []Value) Value { return object(kHeaders, a[0].o.(*Response).HTTP.Header) }},
		{"Body IMessageBody", func(_ *frame, a []Value) Value { return object(kBody, a[0].o) }},
	}
}

// unanswered gives context.Response the members of an empty 200 until the first
// response arrives, as API Management does. Until then it still compares equal to null.
func unanswered(x typed) typed {
	return x.then(x.t, func(f *frame, v Value) Value {
		if v.k == kNull && f.x.Unanswered {
			return object(kResponse, &Response{HTTP: &http.Response{StatusCode: http.StatusOK, Header: http.Header{}, Body: http.NoBody}})
		}
		return v
	})
}

func (r *Response) reason() string {
	if r.Reason != "" {
		return r.Reason
	}
	if _, text, ok := strings.Cut(r.HTTP.Status, " "); ok {
		return text
	}
	return http.StatusText(r.HTTP.StatusCode)
}

// valuesOf returns the values of a header, or of a query parameter, whose name
// may be in another case.
func valuesOf(v Value, name string) ([]string, bool) {
	fields, _ := v.o.(http.Header)
	if r, ok := v.o.(*Request); ok {
		if host := r.host(); host != "" && strings.EqualFold(name, "Host") {
			return []string{host}, true
		}
		fields = r.HTTP.Header
	}
	if got, ok := fields[name]; ok {
		return got, true
	}
	if got, ok := fields[http.CanonicalHeaderKey(name)]; ok {
		return got, true
	}
	for key, got := range fields {
		if strings.EqualFold(key, name) {
			return got, true
		}
	}
	return nil, false
}

func headersMembers() []member {
	return append(entryMembers("string[]"), member{
		"GetValueOrDefault(string headerName|queryParameterName|key, string defaultValue = null) string",
		func(f *frame, a []Value) Value {
			got, ok := valuesOf(a[0], a[1].s)
			if !ok {
				return a[2]
			}
			return f.made(strings.Join(got, ","))
		},
	}, member{
		"GetValueOrDefault(string key, string[] defaultValue) string[]",
		func(_ *frame, a []Value) Value {
			if got, ok := valuesOf(a[0], a[1].s); ok {
				return stringsOf(got)
			}
			return a[2]
		},
	})
}

// entry returns the value of a name in Headers, Query, MatchedParameters or
// Variables.
func entry(x Value, name string) (Value, bool) {
	switch o := x.o.(type) {
	case map[string]string:
		s, ok := o[name]
		return Text(s), ok
	case *Context:
		return o.variable(name)
	}
	got, ok := valuesOf(x, name)
	return stringsOf(got), ok
}

// entryAt indexes one of them.
func entryAt(_ *frame, x, i Value) Value {
	if i.k == kNull {
		panic(nullArgument("key"))
	}
	v, ok := entry(x, i.s)
	if !ok {
		panic(keyError())
	}
	return v
}

// entryMembers are the common members of all of them; t is the type of their
// values.
func entryMembers(t string) []member {
	return []member{
		{"Count int", func(_ *frame, a []Value) Value { return integer(len(contextPairs(a[0]))) }},
		{"Keys IEnumerable<string>", func(_ *frame, a []Value) Value {
			all := contextPairs(a[0])
			for i, p := range all {
				all[i] = p.o.(*pair).key
			}
			return seqOf(all)
		}},
		{"ContainsKey(string key) bool", func(_ *frame, a []Value) Value {
			if a[0].k == kHeaders { // without converting it
				_, ok := valuesOf(a[0], a[1].s)
				return boolean(ok)
			}
			_, ok := entry(a[0], a[1].s)
			return boolean(ok)
		}},
		{"TryGetValue(string key, out " + t + " value) bool", attempted(func(f *frame, a []Value) Value { return entryAt(f, a[0], a[1]) })},
	}
}

// contextPairs are the entries of Headers, Query, MatchedParameters and
// Variables, sorted by name.
func contextPairs(v Value) []Value {
	switch o := v.o.(type) {
	case *Request:
		return pairsOf(o.fields(), stringsOf)
	case http.Header:
		return pairsOf(o, stringsOf)
	case map[string]string:
		return pairsOf(o, Text)
	case *Context:
		return pairsOf(o.perRequest().Variables, func(v Value) Value { return v })
	}
	return nil
}

func pairsOf[T any](all map[string]T, of func(T) Value) []Value {
	out := make([]Value, 0, len(all))
	for _, name := range slices.Sorted(maps.Keys(all)) {
		out = append(out, object(kPair, &pair{Text(name), of(all[name])}))
	}
	return out
}

// message has the common parts of a request and a response: where net/http
// stores the body and the fields that describe it.
type message struct {
	stream   *io.ReadCloser
	length   *int64
	encoding *[]string
	header   http.Header
}

// body is the content of a message: a stream until it is read as a whole, bytes
// from then on.
type body struct {
	kept   []byte
	known  bool          // kept has the whole body
	waited time.Duration // time of waiting for its sender
}

// load returns the whole body and keeps it, reading at most limit bytes of the
// stream. If it is longer, the message still has all of it.
func (b *body) load(m message, limit int) ([]byte, error) {
	if b.rewind(m) {
		return b.kept, nil
	}
	stream := *m.stream
	if stream == nil {
		stream = http.NoBody
	}
	began := time.Now()
	data, err := io.ReadAll(io.LimitReader(stream, int64(limit)+1))
	b.waited += time.Since(began)
	if err == nil && len(data) <= limit {
		b.kept, b.known = data, true
		b.rewind(m)
		return data, stream.Close()
	}
	*m.stream = rejoined{io.MultiReader(bytes.NewReader(data), stream), stream}
	if err != nil {
		return nil, fail(Body, fmt.Sprintf("reading the body: %v", err))
	}
	return nil, fail(Limit, fmt.Sprintf("The body is longer than %d bytes.", limit))
}

// replace sets the body to data, and the header fields that describe it.
func (b *body) replace(m message, data []byte) {
	b.kept, b.known = data, true
	*m.length, *m.encoding = int64(len(data)), nil
	if m.header.Get("Content-Length") != "" {
		m.header.Set("Content-Length", strconv.Itoa(len(data)))
	}
	b.rewind(m)
}

// rewind makes the message's stream start again, if the body is kept.
func (b *body) rewind(m message) bool {
	if !b.known {
		return false
	}
	*m.stream = http.NoBody
	if len(b.kept) > 0 {
		*m.stream = b.reader()
	}
	return true
}

// reader returns the kept body from its start.
func (b *body) reader() io.ReadCloser { return io.NopCloser(bytes.NewReader(b.kept)) }

// rejoined reads from one place and closes another.
type rejoined struct {
	io.Reader
	io.Closer
}

// bodyOf reads the whole body. Without preserve the message has none
// afterwards, as in Azure.
func bodyOf(f *frame, v, preserve Value) []byte {
	msg := v.o.(interface {
		Body(limit int) ([]byte, error)
		SetBody(data []byte)
	})
	data, err := msg.Body(f.bytes)
	if err != nil {
		panic(err)
	}
	f.take(len(data))
	if !preserve.bool() {
		msg.SetBody(nil)
	}
	return data
}

func bodyMembers() []member {
	return []member{
		{"As<T>(bool preserveContent = false) T", func(f *frame, a []Value) Value {
			t := a[1].typ()
			if t != String && t != Any && !t.is(kBytes) && !t.json() {
				panic(fail(Argument, "The body cannot be read as "+t.String()+": string, byte[], JObject, JArray and JToken are allowed."))
			}
			data := bodyOf(f, a[0], a[2])
			switch {
			case t.is(kBytes):
				return bytesOf(data)
			case t.json():
				return tokenValue(parseAs(string(data), t.kind()))
			}
			return Text(strings.ToValidUTF8(strings.TrimPrefix(string(data), "\ufeff"), "\ufffd"))
		}},
		{"AsFormUrlEncodedContent(bool preserveContent = false) IReadOnlyDictionary<string,string[]>", func(f *frame, a []Value) Value {
			form, _ := url.ParseQuery(string(bodyOf(f, a[0], a[1]))) // malformed parts are left out
			return object(kHeaders, http.Header(form))
		}},
	}
}
