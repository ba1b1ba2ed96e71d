package binread

import (
	"encoding/binary"
	"strings"
	"testing"
)

func TestEveryTruncationFails(t *testing.T) {
	message := binary.AppendUvarint(binary.AppendVarint([]byte("\x02ab"), -300), 300)
	for n := range len(message) + 1 {
		r := Reader{Rest: message[:n]}
		text, signed, unsigned := r.Text(), r.Varint(), r.AtMost(300)
		if want := n < len(message); r.Failed != want || len(r.Rest) > 0 {
			t.Errorf("%d bytes: got %+v, want Failed %t and nothing left", n, r, want)
		}
		if !r.Failed && (text != "ab" || signed != -300 || unsigned != 300) {
			t.Errorf("got %q, %d and %d, want ab, -300 and 300", text, signed, unsigned)
		}
	}
}

func TestReadsAfterInvalidNumberReturnZero(t *testing.T) {
	for _, number := range []string{"\x08", strings.Repeat("\xff", 11)} {
		r := Reader{Rest: []byte(number + "\x01")}
		if got, next := r.AtMost(7), r.Byte(); got != 0 || next != 0 || !r.Failed {
			t.Errorf("%x: got %d, %d and %+v, want zeros and a failure", number, got, next, r)
		}
	}
}
