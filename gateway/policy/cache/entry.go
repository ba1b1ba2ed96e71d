package cache

import (
	"encoding/binary"
	"net/http"
	"slices"
	"strings"
	"time"

	"meridian/internal/binread"
)

// formatVersion begins each stored response and index. Nodes of different releases can
// share Redis, and treat other versions as a miss.
const formatVersion = 1

// entry is a stored response.
type entry struct {
	status   int
	created  time.Time     // when its age was 0
	lifetime time.Duration // the age at which it becomes stale
	tag      string        // see Transaction.Save
	header   http.Header
	body     []byte

	statesNoLifetime bool // set by setFreshness; it is not encoded
}

// newEntry returns an entry without a body for a response.
func newEntry(resp *http.Response, now time.Time) *entry {
	h := resp.Header.Clone()
	for _, name := range append(listMembers(h["Connection"]), // RFC 9111 §3.1
		"Connection", "Keep-Alive", "Te", "Transfer-Encoding", "Upgrade", "Content-Length",
		"Proxy-Connection", "Proxy-Authenticate", "Proxy-Authentication-Info", "Proxy-Authorization") {
		h.Del(name)
	}
	if h["Date"] == nil {
		h.Set("Date", now.UTC().Format(http.TimeFormat))
	}
	return &entry{status: resp.StatusCode, created: now, header: h}
}

// encodeHead returns the encoding of e up to its body, which follows unchanged.
func (e *entry) encodeHead() []byte {
	b := []byte{formatVersion}
	for _, n := range []int64{int64(e.status), e.created.UnixMilli(), int64(e.lifetime), int64(len(e.header))} {
		b = binary.AppendVarint(b, n)
	}
	for name, values := range e.header {
		b = appendStrings(appendString(b, name), values)
	}
	return appendString(b, e.tag)
}

// decodeEntry returns nil if data is invalid. The body refers to data.
func decodeEntry(data []byte) *entry {
	if len(data) == 0 || data[0] != formatVersion {
		return nil
	}
	d := decoder{binread.Reader{Rest: data[1:]}}
	e := &entry{status: int(d.Varint()), created: time.UnixMilli(d.Varint()), lifetime: time.Duration(d.Varint()), header: http.Header{}}
	for range d.length() {
		name := d.string()
		e.header[name] = d.strings()
	}
	e.tag = d.string()
	e.body = d.Rest
	if d.Failed || e.status < 200 || e.status > 599 {
		return nil
	}
	return e
}

// index describes how the responses for a URL are keyed.
type index struct {
	epoch   string // empty if the URL has no index
	expires time.Time
	vary    []string
}

const indexSuffix = "index"

func isIndexKey(key string) bool { return strings.HasSuffix(key, indexSuffix) }

func (i index) encode() []byte {
	return appendStrings(binary.AppendVarint(appendString([]byte{formatVersion}, i.epoch), i.expires.UnixMilli()), i.vary)
}

func decodeIndex(data []byte) index {
	if len(data) == 0 || data[0] != formatVersion {
		return index{}
	}
	d := decoder{binread.Reader{Rest: data[1:]}}
	if i := (index{d.string(), time.UnixMilli(d.Varint()), d.strings()}); !d.Failed {
		return i
	}
	return index{}
}

// varyNames returns the request headers that select a response. A compressed response
// depends on Accept-Encoding even if the backend does not say so.
func varyNames(h http.Header) []string {
	names := listMembers(h["Vary"])
	if h["Content-Encoding"] != nil {
		names = append(names, "Accept-Encoding")
	}
	for i, name := range names {
		names[i] = http.CanonicalHeaderKey(name)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func appendString(b []byte, s string) []byte {
	return append(binary.AppendVarint(b, int64(len(s))), s...)
}

func appendStrings(b []byte, list []string) []byte {
	b = binary.AppendVarint(b, int64(len(list)))
	for _, s := range list {
		b = appendString(b, s)
	}
	return b
}

// decoder reads what the append functions wrote. After a failure it returns zero values.
type decoder struct{ binread.Reader }

func (d *decoder) length() int {
	n := d.Varint()
	if n < 0 || n > int64(min(len(d.Rest), maxHeader)) {
		d.Fail()
		return 0
	}
	return int(n)
}

func (d *decoder) string() string { return string(d.Bytes(d.length())) }

func (d *decoder) strings() []string {
	list := make([]string, d.length())
	for i := range list {
		list[i] = d.string()
	}
	return list
}
