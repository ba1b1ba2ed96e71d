package grpcwire_test

import (
	"encoding/binary"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"meridian/gateway/wire/grpcwire"
)

func TestIsCall(t *testing.T) {
	for contentType, want := range map[string]bool{
		"application/grpc": true, "application/grpc+proto": true, "Application/GRPC; charset=utf-8": true,
		"application/grpc-web": false, "application/grpc-web-text+proto": false, "application/json": false, "": false,
	} {
		r := &http.Request{Method: http.MethodPost, Header: http.Header{"Content-Type": {contentType}}}
		if got := grpcwire.IsCall(r); got != want {
			t.Errorf("%q: got %t, want %t", contentType, got, want)
		}
		if r.Method = http.MethodConnect; grpcwire.IsCall(r) {
			t.Errorf("%q: CONNECT counts as a call", contentType)
		}
	}
}

func TestParseTimeout(t *testing.T) {
	for value, want := range map[string]time.Duration{
		"2H": 2 * time.Hour, "3M": 3 * time.Minute, "4S": 4 * time.Second, "250m": 250 * time.Millisecond, "99999999u": 99999999 * time.Microsecond, "0n": 0,
		"": -1, "S": -1, "5": -1, "5s": -1, "-5S": -1, "+5S": -1, "123456789n": -1, "99999999H": -1,
	} {
		if got, ok := grpcwire.ParseTimeout(value); ok != (want >= 0) || ok && got != want {
			t.Errorf("%q: got %v %t, want %v", value, got, ok, want)
		}
	}
}

func TestStatusOf(t *testing.T) {
	for value, want := range map[string]string{"0": "OK", "14": "UNAVAILABLE", "16": "UNAUTHENTICATED", "17": "UNKNOWN", "-1": "UNKNOWN", "": "UNKNOWN"} {
		if got, ok := grpcwire.StatusOf(http.Header{"Grpc-Status": {value}}); !ok || got.String() != want {
			t.Errorf("%q: got %v %t, want %s", value, got, ok, want)
		}
	}
	if _, ok := grpcwire.StatusOf(http.Header{"Grpc-Status": nil}); ok {
		t.Error("a trailer that was declared but not sent counts as a status")
	}
}

func FuzzEncodeMessage(f *testing.F) {
	f.Add("100 %\r\n☺\xff")
	f.Fuzz(func(t *testing.T, text string) {
		encoded := grpcwire.EncodeMessage(text)
		decoded, err := url.PathUnescape(encoded)
		if err != nil || decoded != text || strings.ContainsFunc(encoded, func(r rune) bool { return r < ' ' || r > '~' }) {
			t.Errorf("%q was encoded as %q", text, encoded)
		}
	})
}

// TestFraming feeds messages in pieces of random size.
func TestFraming(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var stream []byte
		boundaries := map[int]bool{}
		for _, message := range rapid.SliceOf(rapid.SliceOf(rapid.Byte())).Draw(t, "messages") {
			stream = append(binary.BigEndian.AppendUint32(append(stream, 0), uint32(len(message))), message...)
			boundaries[len(stream)] = true
		}
		var f grpcwire.Framing
		for at := 0; at < len(stream); {
			n := rapid.IntRange(1, len(stream)-at).Draw(t, "piece")
			f.Advance(stream[at : at+n])
			if at += n; f.BetweenMessages() != boundaries[at] {
				t.Fatalf("after %d bytes: got %t, want %t", at, f.BetweenMessages(), boundaries[at])
			}
		}
	})
}
