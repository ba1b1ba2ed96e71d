package nodefile_test

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"meridian/configs/nodefile"
)

// secretFile writes a file that only its owner may read.
func secretFile(t *testing.T, text string) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "keys")
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

func TestKeyFiles(t *testing.T) {
	a, b, c := bytes.Repeat([]byte{0xfb}, 16), bytes.Repeat([]byte{0xfe}, 24), bytes.Repeat([]byte{3}, 32)
	text := "# the next one first\r\n" + base64.StdEncoding.EncodeToString(c) + "\n\n  " + hex.EncodeToString(a) + "  \n" + base64.RawURLEncoding.EncodeToString(b)
	got, err := nodefile.ReadGossipKeys(secretFile(t, text))
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff([][]byte{c, a, b}, got); diff != "" {
		t.Errorf("gossip keys (-want +got):\n%s", diff)
	}
	got, err = nodefile.ReadSecretsKeys(secretFile(t, strings.ToUpper(hex.EncodeToString(c))))
	if err != nil || !cmp.Equal(got, [][]byte{c}) {
		t.Errorf("secrets keys: got %x, %v; want %x", got, err, c)
	}
}

func TestBrokenKeyFiles(t *testing.T) {
	key := hex.EncodeToString(bytes.Repeat([]byte{7}, 16))
	many := ""
	for i := range 17 {
		many += hex.EncodeToString(bytes.Repeat([]byte{byte(i)}, 32)) + "\n"
	}
	for name, tt := range map[string]struct {
		read       func(string) ([][]byte, error)
		text, want string
	}{
		"nothing":       {nodefile.ReadGossipKeys, "", "0 keys; the file must contain between 1 and 8"},
		"only a remark": {nodefile.ReadGossipKeys, "# key\n", "0 keys; the file must contain between 1 and 8"},
		"a word":        {nodefile.ReadGossipKeys, key + "\ntop-secret-word\n", "line 2 is not a valid key; a key must be 16, 24 or 32 bytes"},
		"too short":     {nodefile.ReadSecretsKeys, key, "line 1 is not a valid key; a key must be 32 bytes"},
		"twice":         {nodefile.ReadGossipKeys, key + "\n" + strings.ToUpper(key), "line 2 repeats an earlier key"},
		"too many":      {nodefile.ReadSecretsKeys, many, "17 keys; the file must contain between 1 and 8"},
		"too long":      {nodefile.ReadGossipKeys, strings.Repeat("#", 64<<10+1), "larger than the limit of 65536 bytes"},
	} {
		_, err := tt.read(secretFile(t, tt.text))
		if err == nil || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%s: got %v; want %q", name, err, tt.want)
		}
		if err != nil && (strings.Contains(err.Error(), "secret-word") || strings.Contains(err.Error(), key)) {
			t.Errorf("%s: got %v; want what the file holds left out", name, err)
		}
	}
}

func FuzzKeyFile(f *testing.F) {
	f.Add([]byte("# keys\nnWGxne/9WmC6hEr0kuwsxERJxWl7MmkZcDusAxyuf2A=\n"))
	f.Add([]byte("00112233445566778899aabbccddeeff"))
	f.Add([]byte("\r\n=\n"))
	f.Fuzz(func(t *testing.T, data []byte) {
		name := secretFile(t, string(data))
		keys, err := nodefile.ReadGossipKeys(name)
		if err != nil {
			return
		}
		for _, k := range keys {
			if n := len(k); n != 16 && n != 24 && n != 32 {
				t.Errorf("got a key of %d octets; want 16, 24 or 32", n)
			}
		}
		if len(keys) < 1 || len(keys) > 8 {
			t.Errorf("got %d keys; want 1 .. 8", len(keys))
		}
	})
}
