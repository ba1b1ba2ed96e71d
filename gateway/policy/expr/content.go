package expr

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"unicode/utf8"

	"meridian/gateway/membudget"
	"meridian/gateway/policy/coding"
)

// maxCodings limits how many times a body may have been compressed.
const maxCodings = 3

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
	case len(names) > maxCodings || slices.ContainsFunc(names, func(name string) bool { return !coding.Supported(name) }):
		why := fmt.Sprintf("Content-Encoding is %.40q, but only gzip and deflate are supported, in up to %d layers", strings.Join(names, ", "), maxCodings)
		return nil, undecodable(m, http.StatusUnsupportedMediaType, why)
	}
	for _, name := range slices.Backward(names) {
		data, err = decompress(name, data, memory, limit)
		b.releaseDecoded()
		if failure, ok := errors.AsType[*Error](err); ok {
			return nil, failure
		} else if err != nil {
			return nil, undecodable(m, http.StatusBadRequest, "it is not valid "+name+" data")
		}
		b.decoded, b.decodedMemory = data, memory
	}
	return data, nil
}

// decompress undoes one Content-Encoding and charges the result to the memory account. Exceeding a
// limit returns an *Error, and corrupt data returns a plain error.
func decompress(name string, data []byte, memory *membudget.Account, limit int) ([]byte, error) {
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

// ReplaceContent is like Message.SetReservedBody, and also corrects the headers that described
// a compressed body.
func ReplaceContent(m Message, memory *membudget.Account, data []byte) {
	old := m.message()
	if names := coding.Applied(old.header); len(names) > 0 && !precompressed(old, names, data) {
		for _, name := range []string{"Content-Encoding", "Content-MD5", "Content-Digest", "Repr-Digest", "Digest"} {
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
