package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"
)

// TestNoOutputControlsTheTerminal prints text with control characters in every format. JSON and YAML
// must still decode to the same text.
func TestNoOutputControlsTheTerminal(t *testing.T) {
	for _, control := range []string{"\x1b", "\r", "\u009b", "\u202e", "\u2066"} {
		text := "a" + control + "31m"
		for _, format := range []string{"table", "tsv", "json", "yaml", "error"} {
			var out bytes.Buffer
			if format == "error" {
				printError(&out, errors.New(text))
			} else if err := (&globalFlags{format: format}).show(&out, map[string]string{"title": text}, func(w io.Writer) {
				fmt.Fprintln(w, text)
			}); err != nil {
				t.Fatal(err)
			}
			if got := out.String(); strings.Contains(got, control) || !strings.Contains(got, "31m") {
				t.Errorf("%s: got %q, want the text without %q", format, got, control)
			}
			var decoded map[string]string
			if format == "json" || format == "yaml" {
				if err := yaml.Unmarshal(out.Bytes(), &decoded); err != nil || decoded["title"] != text {
					t.Errorf("%s: %q decodes to %q, error %v, want %q", format, &out, decoded, err, text)
				}
			}
		}
	}
}
