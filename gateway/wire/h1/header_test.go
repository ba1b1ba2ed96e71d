package h1

import (
	"math/rand/v2"
	"net/http"
	"reflect"
	"strconv"
	"testing"
)

// TestValidText compares validText with a naive implementation, for every byte at
// every position of a short and a long value.
func TestValidText(t *testing.T) {
	for length := range 20 {
		for at := range length {
			for b := range 256 {
				value := make([]byte, length)
				for i := range value {
					value[i] = 'a'
				}
				value[at] = byte(b)
				if got, want := validText(string(value)), isText(byte(b)); got != want {
					t.Fatalf("octet %#x at %d of %d: got %t, want %t", b, at, length, got, want)
				}
			}
		}
	}
}

// TestIsReservedHeader checks that each reserved name matches in other spellings, and that no
// other name of the same length does.
func TestIsReservedHeader(t *testing.T) {
	for _, name := range []string{
		"Host", "content-length", "CONTENT_LENGTH", "Transfer-Encoding", "transfer_encoding", "Connection", "Trailer",
		"upgrade", "tE", "Expect", "Keep-Alive", "keep_alive", "Proxy-Connection",
	} {
		if !isReservedHeader(name) {
			t.Errorf("%s: got false", name)
		}
	}
	for _, name := range []string{"", "t", "Vary", "Accept", "Cookies", "User-Agent", "Content-Lengthy", "Transfer-Encodings", "Proxy-Connections"} {
		if isReservedHeader(name) {
			t.Errorf("%s: got true", name)
		}
	}
}

// TestHeaderBuilder compares a headerBuilder with Header.Add, for names that repeat and collide.
func TestHeaderBuilder(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for size := range 200 {
		got, want := headerBuilder{header: http.Header{}}, http.Header{}
		for i := range size {
			name, value := "X"+strconv.Itoa(random.IntN(size)), strconv.Itoa(i)
			got.add(name, []string{value})
			want.Add(name, value)
		}
		if !reflect.DeepEqual(got.header, want) {
			t.Fatalf("got %v, want %v", got.header, want)
		}
	}
}
