package expr

import (
	"bytes"
	"cmp"
	"io"
	"maps"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"time"

	"meridian/gateway/membudget"
)

// Request implements context.Request. Policies modify its HTTP field in place.
type Request struct {
	HTTP     *http.Request
	Original *url.URL          // absolute URL as the client sent it; defaults to HTTP.URL
	Backend  *url.URL          // base URL of the backend, or nil if none is selected yet
	Client   netip.Addr        // context.Request.IpAddress
	Matched  map[string]string // context.Request.MatchedParameters
	content  body
	received []byte // see Received
}

func (r *Request) message() message {
	return message{&r.HTTP.Body, &r.HTTP.ContentLength, &r.HTTP.TransferEncoding, r.HTTP.Header, &r.content}
}

// Body implements Message. It also rewinds HTTP.Body and sets HTTP.GetBody.
func (r *Request) Body(memory *membudget.Account, limit int) ([]byte, error) {
	if !r.content.buffered && r.HTTP.ContentLength > int64(limit) {
		return nil, bodyTooLong(limit)
	}
	streamed := !r.content.buffered
	data, err := r.content.load(r.message(), memory, limit)
	if streamed {
		r.received = data
	}
	r.Rewind()
	return data, err
}

// host returns the Host header set by a policy, or else the one sent by the client.
func (r *Request) host() string {
	if r.HTTP.Host == "" && r.Original != nil {
		return r.Original.Host
	}
	return r.HTTP.Host
}

// headers returns the request headers including Host, which net/http stores separately.
func (r *Request) headers() http.Header {
	host := r.host()
	if host == "" {
		return r.HTTP.Header
	}
	out := http.Header{"Host": {host}}
	maps.Copy(out, r.HTTP.Header)
	return out
}

// MaxReceived is the size of the largest client body that Received can still return after a policy
// has replaced the body. It is small because the old body is not charged to the memory budget.
const MaxReceived = membudget.Allowance

// Received returns the client's original body, or nil if it is not in memory. buffered reports
// whether the current body, which may be a replacement, is in memory.
func (r *Request) Received() (data []byte, buffered bool) { return r.received, r.content.buffered }

// PartlyRead reports whether Body began to read the stream but did not buffer all of it.
func (r *Request) PartlyRead() bool { return r.content.readStarted && !r.content.buffered }

// Waited returns how long Body has waited for the client.
func (r *Request) Waited() time.Duration { return r.content.waited }

// Rewind resets HTTP.Body for another attempt and reports whether the body is buffered.
// Unless Body or SetReservedBody was called earlier, the body is a stream and cannot be
// sent twice.
func (r *Request) Rewind() bool {
	if !r.content.rewind(r.message()) {
		return false
	}
	r.HTTP.GetBody = func() (io.ReadCloser, error) { return r.content.reader(), nil }
	return true
}

func requestMembers() []member {
	return []member{
		{"Method string", stringGetter(func(r *Request) string { return cmp.Or(r.HTTP.Method, http.MethodGet) })},
		{"IpAddress string", stringGetter(func(r *Request) string {
			if !r.Client.IsValid() {
				return ""
			}
			return r.Client.Unmap().String()
		})},
		{"Headers IReadOnlyDictionary<string,string[]>", func(_ *frame, a []Value) Value { return object(kHeaders, a[0].o) }},
		{"Body IMessageBody", func(_ *frame, a []Value) Value {
			r := a[0].o.(*Request)
			empty := r.HTTP.Body == nil || r.HTTP.Body == http.NoBody
			if r.content.buffered {
				empty = len(r.content.data) == 0
			}
			return objectOrNull(kBody, r, empty)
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
		{"Certificate X509Certificate2", func(_ *frame, a []Value) Value { // the client certificate, or null
			state := a[0].o.(*Request).HTTP.TLS
			if state == nil || len(state.PeerCertificates) == 0 {
				return null()
			}
			return object(kCertificate, certificate(state.PeerCertificates))
		}},
	}
}

// Response is an IResponse, such as context.Response or a response stored in a variable.
type Response struct {
	HTTP    *http.Response
	Reason  string // reason phrase; defaults to the one in HTTP.Status or the standard text
	content body
}

func (r *Response) message() message {
	return message{&r.HTTP.Body, &r.HTTP.ContentLength, &r.HTTP.TransferEncoding, r.HTTP.Header, &r.content}
}

// Value returns the response as an IResponse, which is null if r is nil.
func (r *Response) Value() Value { return pointer(kResponse, r) }

// tunnel reports whether the response switches protocols. Its Body is then an open connection that
// must not be buffered.
func (r *Response) tunnel() bool { return r.HTTP.StatusCode == http.StatusSwitchingProtocols }

// Body reads and buffers the whole body, and fails like Request.Body. A response that
// switches protocols has no body.
func (r *Response) Body(memory *membudget.Account, limit int) ([]byte, error) {
	if r.tunnel() {
		return nil, nil
	}
	return r.content.load(r.message(), memory, limit)
}

// Waited returns how long Body has waited for the backend.
func (r *Response) Waited() time.Duration { return r.content.waited }

// SetBody replaces the body, if the response has one. data is kept, not copied.
func (r *Response) SetBody(data []byte) { r.SetReservedBody(nil, data) }

func responseMembers() []member {
	return []member{
		{"StatusCode int", func(_ *frame, a []Value) Value { return integer(a[0].o.(*Response).HTTP.StatusCode) }},
		{"StatusReason string", func(f *frame, a []Value) Value { return Text(f.x.responseDetails(a[0]).reason()) }},
		{"Headers IReadOnlyDictionary<string,string[]>", func(f *frame, a []Value) Value {
			return object(kHeaders, f.x.responseDetails(a[0]).HTTP.Header)
		}},
		{"Body IMessageBody", func(f *frame, a []Value) Value { return object(kBody, f.x.responseDetails(a[0])) }},
	}
}

// orEmptyResponse wraps x, which evaluates to context.Response. Until a backend has been called,
// the wrapper yields an empty 200 response instead of null. Only member accesses use the wrapper,
// so context.Response still compares equal to null, as it does in API Management.
func orEmptyResponse(x typed) typed {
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

// valuesOf looks up a header or query parameter, ignoring case.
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
			return f.newString(strings.Join(got, ","))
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

// entryAt implements x[i] for Headers, Query, MatchedParameters and Variables. It throws if the key
// is missing.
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

// entryMembers returns the members shared by Headers, Query, MatchedParameters and Variables. t is
// their value type.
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
			if a[0].k == kHeaders { // avoids allocating a Value
				_, ok := valuesOf(a[0], a[1].s)
				return boolean(ok)
			}
			_, ok := entry(a[0], a[1].s)
			return boolean(ok)
		}},
		{"TryGetValue(string key, out " + t + " value) bool", tryVariant(func(f *frame, a []Value) Value { return entryAt(f, a[0], a[1]) })},
	}
}

// contextPairs are the entries of Headers, Query, MatchedParameters and
// Variables, sorted by name.
func contextPairs(v Value) []Value {
	switch o := v.o.(type) {
	case *Request:
		return pairsOf(o.headers(), stringsOf)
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

// bodyOf returns the whole body, decompressed. See takeBody.
func bodyOf(f *frame, v, preserve Value) []byte {
	msg := v.o.(Message)
	raw := rawBody(f, msg)
	decoded, err := ReadContent(msg, f.x.Memory, f.bytes)
	return takeBody(f, msg, f.orRaw(raw, decoded, err), preserve)
}

// sentBodyOf returns the whole body as it was sent, which is what signatures cover. See takeBody.
func sentBodyOf(f *frame, v, preserve Value) []byte {
	msg := v.o.(Message)
	raw := rawBody(f, msg)
	f.x.Encoded.remember(msg, raw)
	return takeBody(f, msg, raw, preserve)
}

func rawBody(f *frame, msg Message) []byte {
	data, err := msg.Body(f.x.Memory, f.bytes)
	if err != nil {
		panic(err)
	}
	return data
}

// takeBody returns data, which is the body of msg. As in Azure, it consumes the body unless
// preserve is true. The caller is expected to copy the data, so the size of one copy is charged to
// the evaluation.
func takeBody(f *frame, msg Message, data []byte, preserve Value) []byte {
	f.noteBody(len(data))
	f.chargeBytes(len(data))
	if !preserve.bool() {
		ReplaceContent(msg, nil, nil)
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
			if t.is(kBytes) {
				return bytesOf(bytes.Clone(sentBodyOf(f, a[0], a[2])))
			}
			data := bodyOf(f, a[0], a[2])
			if t.json() {
				return tokenValue(parseAs(f.x, string(data), t.kind()))
			}
			return Text(strings.ToValidUTF8(strings.TrimPrefix(string(data), "\ufeff"), "\ufffd"))
		}},
		{"AsFormUrlEncodedContent(bool preserveContent = false) IReadOnlyDictionary<string,string[]>", func(f *frame, a []Value) Value {
			form, _ := url.ParseQuery(string(bodyOf(f, a[0], a[1]))) // malformed parts are left out
			return object(kHeaders, http.Header(form))
		}},
	}
}
