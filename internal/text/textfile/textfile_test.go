package textfile_test

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"unicode/utf16"

	"meridian/internal/text/textfile"
)

// save writes a file of a folder of its own.
func save(t *testing.T, data string) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "f")
	if err := os.WriteFile(name, []byte(data), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

// utf16Text returns a text as PowerShell writes it.
func utf16Text(text string, order binary.AppendByteOrder) string {
	var out []byte
	for _, unit := range utf16.Encode([]rune(text)) {
		out = order.AppendUint16(out, unit)
	}
	return string(out)
}

// TestEncodings: a text is the same in every encoding that tells what it is.
func TestEncodings(t *testing.T) {
	const text = "name: Ställe 東京 🗼\n# ende\n"
	for what, data := range map[string]string{
		"UTF-8":                text,
		"UTF-8 with a mark":    "\ufeff" + text,
		"UTF-16LE with a mark": utf16Text("\ufeff"+text, binary.LittleEndian),
		"UTF-16BE with a mark": utf16Text("\ufeff"+text, binary.BigEndian),
	} {
		if got, err := textfile.Read(save(t, data), 1000); err != nil || string(got) != text {
			t.Errorf("%s: got %q, %v; want %q", what, got, err, text)
		}
	}
	const der = "\x30\x81\x90\x17\x0d260101000000Z"
	for data, want := range map[string]string{
		"": "", "a": "a", "\ufeff": "", "a\rb": "a\rb", "St\xe4lle": "St\xe4lle", "\ufeff\ufffd": "\ufffd", der: der,
	} {
		if got, err := textfile.Read(save(t, data), 1000); err != nil || string(got) != want {
			t.Errorf("%q: got %q, %v; want %q", data, got, err, want)
		}
	}
}

func TestInvalidTextIsRefused(t *testing.T) {
	start := utf16Text("\ufeffa\nb", binary.LittleEndian)
	for what, data := range map[string]string{"half a character": start + "x", "a lone surrogate": start + "\x00\xd8c\x00"} {
		name := save(t, data)
		if _, err := textfile.Read(name, 1000); err == nil || !strings.Contains(err.Error(), name+": line 2 is not valid UTF-16") {
			t.Errorf("%s: got %v; want the file and the line", what, err)
		}
	}
	if err := textfile.CheckUTF8([]byte("ä\nSt\xe4lle")); err == nil || !strings.Contains(err.Error(), "line 2 is not valid UTF-8") {
		t.Errorf("a code page: got %v; want the line", err)
	}
}

// TestLimit: what is too long is refused with the limit.
func TestLimit(t *testing.T) {
	name := save(t, "12345")
	if got, err := textfile.Read(name, 5); err != nil || string(got) != "12345" {
		t.Errorf("got %q, %v; want the text", got, err)
	}
	if _, err := textfile.Read(name, 4); err == nil || !strings.Contains(err.Error(), name+": the file is larger than the limit of 4 bytes") {
		t.Errorf("got %v; want the file and its limit", err)
	}
}

// TestPrivateFiles: what others may read is no secret.
func TestPrivateFiles(t *testing.T) {
	name := save(t, "x")
	for mode, want := range map[os.FileMode]string{
		0o600: "", 0o400: "", 0o640: "permissions 0640", 0o604: "permissions 0604", 0o620: "permissions 0620", 0o601: "permissions 0601",
	} {
		if err := os.Chmod(name, mode); err != nil {
			t.Fatal(err)
		}
		data, err := textfile.ReadPrivate(name)
		if want == "" && (err != nil || string(data) != "x") {
			t.Errorf("mode %o: got %q, %v; want x", mode, data, err)
		}
		if want != "" && (err == nil || !strings.Contains(err.Error(), want+" allow access by other users; restrict them with chmod 600") || !strings.Contains(err.Error(), name)) {
			t.Errorf("mode %o: got %q, %v; want an error with the file and %q", mode, data, err, want)
		}
	}
}

// TestPipes: what is no file is not waited for, unless a command is given it.
func TestPipes(t *testing.T) {
	dir := t.TempDir()
	pipe := filepath.Join(dir, "pipe")
	if err := syscall.Mkfifo(pipe, 0o600); err != nil {
		t.Fatal(err)
	}
	for what, read := range map[string]func() ([]byte, error){
		"a file":           func() ([]byte, error) { return textfile.Read(pipe, 10) },
		"a private file":   func() ([]byte, error) { return textfile.ReadPrivate(pipe) },
		"one of a folder":  func() ([]byte, error) { return textfile.ReadInside(dir, "pipe", 10) },
		"outside a folder": func() ([]byte, error) { return textfile.ReadInside(dir, "../x", 10) },
	} {
		if _, err := read(); err == nil || what != "outside a folder" && !strings.Contains(err.Error(), "is a named pipe, not a regular file") {
			t.Errorf("%s: got %v; want it refused", what, err)
		}
	}
	written := make(chan error, 1)
	go func() { written <- os.WriteFile(pipe, []byte("\ufefftoken\n"), 0) }()
	got, err := textfile.ReadGiven(pipe, 10)
	if err != nil || string(got) != "token\n" {
		t.Errorf("given to a command: got %q, %v; want its text", got, err)
	}
	if err := <-written; err != nil {
		t.Error(err)
	}
}

func TestOfficeFilesAreNamed(t *testing.T) {
	for data, want := range map[string]string{
		"PK\x03\x04\x14\x00": ".xlsx", "\xd0\xcf\x11\xe0\xa1\xb1": ".xls or", `{\rtf1\ansi name: shop}`: "RTF",
	} {
		if _, err := textfile.Read(save(t, data), 100); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q in it", data, err, want)
		}
	}
}
