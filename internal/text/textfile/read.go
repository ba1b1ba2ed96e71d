package textfile

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"syscall"
)

// Read returns the decoded text of a regular file of at most limit bytes.
func Read(name string, limit int64) ([]byte, error) {
	f, err := Open(name)
	if err != nil {
		return nil, err
	}
	return readAndClose(f, name, limit)
}

// ReadGiven is like Read but also accepts a pipe, such as the shell's <(command). Use
// it for file names given on the command line.
func ReadGiven(name string, limit int64) ([]byte, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	return readAndClose(f, name, limit)
}

// ReadInside is like Read for a file in the directory dir. It rejects symbolic links
// that point outside dir.
func ReadInside(dir, name string, limit int64) (data []byte, err error) {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, root.Close()) }()
	f, err := root.OpenFile(name, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err == nil {
		f, err = regular(f, name)
	}
	if err != nil {
		return nil, err
	}
	return readAndClose(f, name, limit)
}

// readAndClose returns the decoded text of f and closes it.
func readAndClose(f *os.File, name string, limit int64) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(f, limit+1))
	if err = errors.Join(err, f.Close()); err != nil {
		return nil, err
	}
	if int64(len(data)) > limit {
		err = fmt.Errorf("the file is larger than the limit of %d bytes", limit)
	} else if err = checkNotOffice(data); err == nil {
		data, err = Decode(data)
	}
	if err != nil {
		return nil, &fs.PathError{Op: "read", Path: name, Err: err}
	}
	return data, nil
}

// checkNotOffice returns an error for the native formats of spreadsheets and word
// processors, which would otherwise cause confusing syntax errors.
func checkNotOffice(data []byte) error {
	for signature, format := range map[string]string{
		"PK\x03\x04":       "a ZIP archive, such as an .xlsx, .ods or .docx file",
		"\xd0\xcf\x11\xe0": "an .xls or .doc file",
		`{\rtf`:            "rich text (RTF)",
	} {
		if bytes.HasPrefix(data, []byte(signature)) {
			return fmt.Errorf("the file is %s; save it as plain text or CSV", format)
		}
	}
	return nil
}
