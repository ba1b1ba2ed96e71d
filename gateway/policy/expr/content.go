package expr

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"unicode/utf8"

	"meridian/gateway/membudget"
	"meridian/gateway/policy/coding"
)

// maxCodings limits how many times a body may have been compressed.
const maxCodings = 3

// EncodedBodies is the state of a request that concerns bodies with a Content-Encoding.
type EncodedBodies struct {
	// AcceptRaw is called if an expression needs the text of a body that cannot be decoded. If it
	// returns true, the expression gets the bytes as they were sent. Otherwise, or if it is nil, the
	// evaluation fails.
	AcceptRaw func() bool

	copies []encodedCopy
}

// encodedCopy identifies an encoded body that an expression has read as bytes.
type encodedCopy struct {
	of     Message
	size   int
	sum    [sha256.Size]byte
	header http.Header // the encodingHeaders and the ETag of the message
}

// encodingHeaders returns the headers that are valid only for the encoded bytes of a body.
func encodingHeaders() []string {
	return []string{"Content-Encoding", "Content-Md5", "Content-Digest", "Repr-Digest", "Digest"}
}

// remember records the headers of m if data, which is its body, is encoded.
func (e *EncodedBodies) remember(m Message, data []byte) {
	from := m.message().header
	if len(data) == 0 || len(coding.Applied(from)) == 0 {
		return
	}
	c := encodedCopy{of: m, size: len(data), sum: sha256.Sum256(data), header: http.Header{}}
	for _, name := range append(encodingHeaders(), "Etag") {
		if values := from[name]; len(values) > 0 {
			c.header[name] = slices.Clone(values)
		}
	}
	e.copies = append(slices.DeleteFunc(e.copies, func(old encodedCopy) bool { return old.of == m }), c)
}

// find returns the encoded body that equals data, or nil. It prefers the body of m.
func (e *EncodedBodies) find(m Message, data []byte) (found *encodedCopy) {
	for i := range e.copies {
		if c := &e.copies[i]; c.size == len(data) && (found == nil || c.of == m) && c.sum == sha256.Sum256(data) {
			found = c
		}
	}
	return found
}

// ReadContent is like Message.Body, but returns the body decompressed. The limit applies before
// and after each decompression. The message keeps its original bytes and headers.
func ReadContent(m Message, memory *membudget.Account, limit int) ([]byte, error) {
	data, err := m.Body(memory, limit)
	b, names := m.message().body, coding.Applied(m.message().header)
	switch {
	case err != nil || len(data) == 0 || len(names) == 0:
		return data, err
	case b.decoded != nil:
		return b.decoded, nil
	}
	if data, err = decode(m, names, data, memory, limit); err == nil {
		b.decoded, b.decodedMemory = data, memory
	}
	return data, err
}

// orRaw returns the decoded text of a body. If decoding has failed, it returns the raw bytes if
// the running policy accepts those, and panics otherwise.
func (f *frame) orRaw(raw, decoded []byte, err error) []byte {
	if err == nil {
		return decoded
	}
	failure, _ := errors.AsType[*Error](err)
	if accept := f.x.Encoded.AcceptRaw; failure == nil || failure.Budget || accept == nil || !accept() {
		panic(err)
	}
	return raw
}

// textBytes returns data decompressed if it is an encoded body that was read as bytes, and
// unchanged otherwise. Compression could otherwise evade a check of that text.
func (f *frame) textBytes(data []byte) []byte {
	if f.x == nil {
		return data
	}
	c := f.x.Encoded.find(nil, data)
	if c == nil {
		return data
	}
	decoded, err := decode(c.of, coding.Applied(c.header), data, f.x.Memory, f.bytes)
	f.x.Memory.Release(len(decoded)) // the caller charges the text
	data = f.orRaw(data, decoded, err)
	f.noteBody(len(data))
	return data
}

// decode undoes the codings of data, which is the body of m, and charges the result to the
// memory account.
func decode(m Message, names []string, data []byte, memory *membudget.Account, limit int) ([]byte, error) {
	if len(names) > maxCodings || slices.ContainsFunc(names, func(name string) bool { return !coding.Supported(name) }) {
		why := fmt.Sprintf("Content-Encoding is %.40q, but the supported codings are %s, in up to %d layers",
			strings.Join(names, ", "), coding.Names, maxCodings)
		return nil, undecodable(m, http.StatusUnsupportedMediaType, why)
	}
	charged := 0
	for _, name := range slices.Backward(names) {
		var err error
		data, err = decompress(name, data, memory, limit)
		memory.Release(charged)
		if failure, ok := errors.AsType[*Error](err); ok {
			return nil, failure
		} else if err != nil {
			return nil, undecodable(m, http.StatusBadRequest, "it is not valid "+name+" data")
		}
		charged = len(data)
	}
	return data, nil
}

// decompress undoes one Content-Encoding and charges the result to the memory account. Exceeding a
// limit returns an *Error, and corrupt data returns a plain error.
func decompress(name string, data []byte, memory *membudget.Account, limit int) ([]byte, error) {
	if len(data) == 0 {
		return nil, io.ErrUnexpectedEOF
	}
	if !coding.Lightweight(name) {
		done, err := memory.StartDecoder()
		if err != nil {
			return nil, bodyError(err)
		}
		defer done()
	}
	source := bufio.NewReader(bytes.NewReader(data))
	r, err := coding.NewReader(name, source)
	if err != nil {
		return nil, err
	}
	if data, err = memory.ReadAll(r, limit+1); err != nil {
		if failure := bodyError(err); failure.Budget {
			return nil, failure
		}
		return nil, err
	}
	if rest, _ := source.Peek(1); len(rest) == 0 && len(data) <= limit {
		return data, nil
	}
	memory.Release(len(data))
	if len(data) > limit {
		return nil, bodyTooLong(limit)
	}
	return nil, errors.New("data follows the compressed stream")
}

// undecodable returns the error for a body that cannot be decompressed. The error has the given
// HTTP status if m is a request, and 502 if m is a response.
func undecodable(m Message, status int, why string) *Error {
	subject := "request"
	if _, ok := m.(*Response); ok {
		subject, status = "response", http.StatusBadGateway
	}
	return &Error{Kind: Undecodable, Status: status, Message: "The " + subject + " body cannot be decoded: " + why + "."}
}

// SetContent is like ReplaceContent, but an encoded body that an expression has read as bytes keeps
// its Content-Encoding. If it returns to its own message, it also keeps the ETag and the digests.
func (x *Context) SetContent(m Message, data []byte) {
	ReplaceContent(m, x.Memory, data)
	switch c, h := x.Encoded.find(m, data), m.message().header; {
	case c == nil:
	case c.of == m:
		maps.Copy(h, c.header.Clone())
	default:
		h["Content-Encoding"] = slices.Clone(c.header["Content-Encoding"])
	}
}

// ReplaceContent is like Message.SetReservedBody, and also corrects the headers that described
// a compressed body.
// Content-Encoding and the digests are removed, and the ETag becomes weak.
func ReplaceContent(m Message, memory *membudget.Account, data []byte) {
	old := m.message()
	if names := coding.Applied(old.header); len(names) > 0 && !precompressed(old, names, data) {
		for _, name := range encodingHeaders() {
			old.header.Del(name)
		}
		if tag := old.header.Get("ETag"); strings.HasPrefix(tag, `"`) { // a strong ETag is valid for only one encoding (RFC 9110 §8.8.3.3)
			old.header.Set("ETag", "W/"+tag)
		}
	}
	m.SetReservedBody(memory, data)
}

// precompressed reports whether data is already compressed as the Content-Encoding header declares.
// gzip is recognized by its magic number. For other encodings, data is assumed to be compressed if
// it is binary and the message had no body.
func precompressed(m message, names []string, data []byte) bool {
	if strings.HasSuffix(names[len(names)-1], "gzip") {
		return m.body.decoded == nil && bytes.HasPrefix(data, []byte("\x1f\x8b"))
	}
	return *m.length == 0 && !utf8.Valid(data)
}
