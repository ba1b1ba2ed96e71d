package localplan

import (
	"os"
	"strings"
	"testing"

	"meridian/configs/importing"
	"meridian/configs/yamldoc"
)

func TestAnOversizeImportIsNotWritten(t *testing.T) {
	dir := t.TempDir()
	r := &importing.Result{Document: []byte(`{"name": "a"}`)}
	for want, comment := range map[string]string{
		"bytes; the limit is":    strings.Repeat("a", yamldoc.MaxSize),
		"brackets; the limit is": strings.Repeat(",", yamldoc.MaxTokens),
	} {
		if err := WriteImport(dir, r, comment); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
	if files, err := os.ReadDir(dir); err != nil || len(files) > 0 {
		t.Errorf("got %v, %v, want no files", files, err)
	}
}
