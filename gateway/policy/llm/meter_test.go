package llm

import (
	"bytes"
	"compress/flate"
	"compress/gzip"
	"compress/zlib"
	"encoding/base64"
	"encoding/binary"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
)

func measure(m *Meter, body []byte, pieceSize int) Usage {
	for piece := range slices.Chunk(body, pieceSize) {
		m.Scan(piece)
	}
	m.Close()
	return m.Usage()
}

func events(data ...string) string {
	return ": a comment {\"\r\n\r\ndata: " + strings.Join(data, "\r\n\r\nevent: x\ndata:") + "\n\n"
}

func compress(coding, text string) []byte {
	var b bytes.Buffer
	var w io.WriteCloser
	switch coding {
	case "gzip":
		w = gzip.NewWriter(&b)
	case "deflate":
		w = zlib.NewWriter(&b)
	case "raw deflate":
		w, _ = flate.NewWriter(&b, 1)
	default:
		return []byte(text)
	}
	io.WriteString(w, text)
	w.Close()
	return b.Bytes()
}

func TestResponses(t *testing.T) {
	const (
		usage = `"usage": {"prompt_tokens": 7, "completion_tokens": 9, "total_tokens": 16, "prompt_tokens_details": {"cached_tokens": 3}}`
		chunk = `{"choices":[{"delta":{"role":"assistant","content":" one two"}}],"usage":null}`
		delta = `{"delta":" one two","type":"response.output_text.delta"}`
		start = `{"type":"message_start","message":{"usage":{"input_tokens":7,"output_tokens":1}}}`
		block = `{"type":"content_block_delta","delta":{"text":" one two"}}`
	)
	for name, test := range map[string]struct {
		body               string
		prompt, completion int
		final              bool
	}{
		"chat":                 {`{` + usage + `,"choices":[{"message":{"content":"\"usage\":{\"total_tokens\":99}\\"}}]}`, 7, 9, false},
		"completion":           {`{"choices":[{"text":"one two three"}]}`, 0, 3, false},
		"embeddings":           {`{"data":[{"embedding":[0.1,-2e-3]}],"usage":{"prompt_tokens":7,"total_tokens":7}}`, 7, 0, false},
		"echoed metadata":      {`{"usage":{"input_tokens":7,"output_tokens":9},"metadata":{"usage":{"output_tokens":1}}}`, 7, 9, false},
		"cached prompt":        {`{"usage":{"input_tokens":1,"cache_creation_input_tokens":2,"cache_read_input_tokens":4,"output_tokens":9}}`, 7, 9, false},
		"cache included":       {`{"usage":{"prompt_tokens":7,"cache_read_input_tokens":4,"completion_tokens":9}}`, 7, 9, false},
		"responses incomplete": {events(`{"type":"response.incomplete","response":{"usage":{"input_tokens":7,"output_tokens":9}}}`), 7, 9, true},
		"only a total":         {`{"usage":{"total_tokens":16}}`, 16, 0, false},
		"out of range":         {`{"usage":{"prompt_tokens":-5,"completion_tokens":1e30,"total_tokens":NaN}}`, 0, maxReported, false},
		"stream":               {events(chunk, `{`+usage+`}`, "[DONE]"), 7, 9, true},
		"stream without usage": {events(chunk, chunk, "[DONE]"), 0, 4, true},
		"malformed event":      {events(`{"a":["`, `{`+usage+`}`), 7, 9, false},
		"responses":            {events(delta, `{"type":"response.completed","response":{"usage":{"input_tokens":7,"output_tokens":9}}}`), 7, 9, true},
		"responses cut short":  {events(delta, `{"type":"response.output_text.done","text":" one two"}`), 0, 2, false},
		"messages":             {events(start, block, `{"usage":{"output_tokens":9}}`, `{"type":"message_stop"}`), 7, 9, true},
		"messages cut short":   {events(start, block), 7, 3, false},
		"converse":             {`{"usage":{"inputTokens":3,"cacheReadInputTokens":4,"outputTokens":9,"totalTokens":16}}`, 7, 9, false},
		"ollama":               {`{"response":"a"} {"done":true,"prompt_eval_count":7,"eval_count":9}`, 7, 9, false},
		"cohere":               {`{"text":"a","meta":{"billed_units":{"input_tokens":7,"output_tokens":9}}}`, 7, 9, false},
		"unknown format":       {`{"model":"m","text":"one","result":{"answer":"two three"}}`, 0, 3, false},
		"plain events":         {events("one two", " three"), 0, 3, false},
		"generated image":      {`{"data":[{"b64_json":"` + strings.Repeat("aB3/", 9000) + `"}]}`, 0, attachmentTokens, false},
		"generateContent":      {`[{"text":"a"},{"usageMetadata":{"promptTokenCount":7,"candidatesTokenCount":4,"totalTokenCount":16}}]`, 7, 9, false},
	} {
		for _, coding := range []string{"", "gzip", "deflate", "raw deflate"} {
			h := http.Header{"Content-Encoding": {strings.TrimPrefix(coding, "raw ")}}
			if test.body[0] == ':' {
				h.Set("Content-Type", "text/event-stream; charset=utf-8")
			}
			want := Usage{Prompt: test.prompt, Completion: test.completion, Final: test.final}
			if got := measure(NewResponseMeter(h), compress(coding, test.body), 3); got != want {
				t.Errorf("%s %s: got %+v, want %+v", name, coding, got, want)
			}
		}
	}
}

func TestRequests(t *testing.T) {
	for _, test := range []struct {
		body string
		want Usage
	}{
		{`{"model":"m","messages":[{"role":"user","content":"Hello, world!"}],"stream":true}`, Usage{Prompt: 11, Stream: true}},
		{`{"\u0070rompt":"one two","stream":false,"suffix":null}`, Usage{Prompt: 2}},
		{`{"input":["one","two"],"instructions":"three"}`, Usage{Prompt: 3}},
		{`{"input":[[11,12],[13]]}`, Usage{Prompt: 3}},
		{`{"input":"日本"}`, Usage{Prompt: 2}},
		{`{"input":"\u65e5\u672c"}`, Usage{Prompt: 2}},
		{`{"input":[{"type":"image_url","file_id":null,"image_url":{"url":"data:a b c","detail":"low"}}]}`, Usage{Prompt: 1200}},
		{`{"tools":[{"name":"find","parameters":{"properties":{"city":{"type":"string"}}}}]}`, Usage{Prompt: 5}},
		{`not JSON`, Usage{}},
	} {
		if got := measure(NewRequestMeter(nil), []byte(test.body), 1); got != test.want {
			t.Errorf("%s: got %+v, want %+v", test.body, got, test.want)
		}
	}
}

func TestMediaIsNotText(t *testing.T) {
	for body, attachments := range map[string]int{
		`{"input":[{"type":"image_generation_call","result":"DATA"}]}`:                    1,
		`{"messages":[{"content":[{"video_url":{"url":"data:video/mp4;base64,DATA"}}]}]}`: 1,
		`{"messages":[{"images":["DATA","DATA"]}]}`:                                       2,
		`{"messages":[{"content":[{"new":"data:audio/wav;base64,DATA"}]}]}`:               1,
		`{"messages":[{"content":"DATA"}]}`:                                               34, // the model reads this as text
	} {
		got := measure(NewRequestMeter(nil), []byte(strings.ReplaceAll(body, "DATA", strings.Repeat("aB3/", 12000))), 100)
		if got.Prompt/attachmentTokens != attachments {
			t.Errorf("%s: got %d tokens, want about %d", body, got.Prompt, attachments*attachmentTokens)
		}
	}
}

func TestFormatsNamedByHeaders(t *testing.T) {
	frame := func(payload string) string {
		b := binary.BigEndian.AppendUint32(nil, uint32(19+len(payload)))
		return string(b) + "\x00\x00\x00\x03" + `{"{"` + `{["` + payload + `{{{"` // checksums and headers that look like JSON
	}
	stream := http.Header{"Content-Type": {"application/vnd.amazon.eventstream"}}
	delta := frame(`{"contentBlockIndex":0,"delta":{"text":" one two"},"p":"abcdefgh"}`)
	metrics := base64.StdEncoding.EncodeToString([]byte(`{"amazon-bedrock-invocationMetrics":{"inputTokenCount":7,"outputTokenCount":9}}`))
	reported := Usage{Prompt: 7, Completion: 9}
	for name, c := range map[string]struct {
		header http.Header
		body   string
		want   Usage
	}{
		"converse stream": {stream, delta + frame(`{"usage":{"inputTokens":7,"outputTokens":9}}`), reported},
		"cut short":       {stream, delta + delta + delta[:20], Usage{Completion: 4}},
		"invalid frames":  {stream, string(make([]byte, preludeBytes)) + frame(strings.Repeat("{", maxFrame)) + delta, Usage{Completion: 2}},
		"invoke stream":   {stream, frame(`{"bytes":"` + metrics + `"}`), reported},
		"invoke":          {http.Header{"X-Amzn-Bedrock-Input-Token-Count": {"7"}, "X-Amzn-Bedrock-Output-Token-Count": {"9"}}, `{"a":"b"}`, reported},
		"text":            {http.Header{"Content-Type": {"text/plain"}}, "one two", Usage{Completion: 2}},
		"speech":          {http.Header{"Content-Type": {"audio/mpeg"}}, `ID3{"a":"one two`, Usage{}},
	} {
		for _, size := range []int{5, len(c.body)} {
			if got := measure(NewResponseMeter(c.header), []byte(c.body), size); got != c.want {
				t.Errorf("%s in pieces of %d: got %+v, want %+v", name, size, got, c.want)
			}
		}
	}
}

// A stream without usage is charged by the estimate, so the form of a request must not change it.
func TestEquivalentRequests(t *testing.T) {
	const body = `{"prompt":"one two","stream":true}`
	for name, test := range map[string]struct{ coding, body string }{
		"gzip":          {"gzip", string(compress("gzip", body))},
		"false gzip":    {"gzip", body},
		"false deflate": {"deflate", body},
		"upper case":    {"", `{"PROMPT":"one two","Stream":true}`},
		"UTF-16":        {"", strings.Join(strings.Split(body, ""), "\x00") + "\x00"},
		"deep nesting":  {"", `{"a":` + strings.Repeat("[", maxNesting) + strings.Repeat("]", maxNesting) + "," + body[1:]},
	} {
		got := measure(NewRequestMeter(http.Header{"Content-Encoding": {test.coding}}), []byte(test.body), 3)
		if want := (Usage{Prompt: 2, Stream: true}); got != want {
			t.Errorf("%s: got %+v, want %+v", name, got, want)
		}
	}
}

func FuzzMeter(f *testing.F) {
	f.Add([]byte(events(`{"input":["\u12é",1],"usage":{"total_tokens":1}}`)))
	f.Add([]byte(strings.Repeat(`{"response":[`, 40) + "1}}]"))
	f.Fuzz(func(t *testing.T, body []byte) {
		h := http.Header{"Content-Type": {"text/event-stream"}}
		frames := func(http.Header) *Meter {
			return NewResponseMeter(http.Header{"Content-Type": {"application/vnd.amazon.eventstream"}})
		}
		for _, open := range []func(http.Header) *Meter{NewRequestMeter, NewResponseMeter, frames} {
			whole, pieces := measure(open(h), body, len(body)+1), measure(open(h), body, 1)
			if whole != pieces || whole.Prompt < 0 || whole.Completion < 0 {
				t.Errorf("got %+v as a whole and %+v in pieces, want the same non-negative usage", whole, pieces)
			}
		}
	})
}

func TestOnlyCounts(t *testing.T) {
	for separator, want := range map[string]bool{"": true, ";": false, "\n": false, "\t": false} {
		if got := OnlyCounts("/v1/messages" + separator + "/count_tokens"); got != want {
			t.Errorf("%q: got %t, want %t", separator, got, want)
		}
	}
}
