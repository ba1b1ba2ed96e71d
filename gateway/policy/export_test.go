package policy

import (
	"testing"

	"github.com/rogpeppe/go-internal/txtar"
)

// ReadCase returns the options of a case in testdata.
func ReadCase(t *testing.T, path string) TestOptions {
	t.Helper()
	archive, err := txtar.ParseFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return newScript(t, archive).o
}
