package nodefile_test

//go:generate env UPDATE_GOLDEN=1 go test -run TestEditionTable .

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"meridian/configs"
	"meridian/configs/nodefile"
)

// TestEditionTable compares the table in the manual with what the latest edition changes in sample files.
func TestEditionTable(t *testing.T) {
	const path, header = "../../docs/reference/editions.md", "| setting | edition 1 | edition 2 |\n|---|---|---|\n"
	bundle, err := configs.LoadBundle("testdata/editions/service.yaml")
	if err != nil {
		t.Fatal(err)
	}
	service, serviceErr := bundle.PreviewEdition()
	node, nodeErr := nodefile.PreviewEdition("testdata/editions/node.yaml", os.LookupEnv)
	page, pageErr := os.ReadFile(path)
	if err := errors.Join(serviceErr, nodeErr, pageErr); err != nil {
		t.Fatal(err)
	}
	var rows strings.Builder
	for _, c := range slices.Concat(service.Changes, node.Changes) {
		fmt.Fprintf(&rows, "| %s | %s | %s |\n", c.Setting, c.From, c.To)
	}
	table, want := regexp.MustCompile(regexp.QuoteMeta(header)+`(\|.*\n)*`), header+rows.String()
	if os.Getenv("UPDATE_GOLDEN") != "" {
		page = table.ReplaceAllLiteral(page, []byte(want))
		if err := os.WriteFile(path, page, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if string(table.Find(page)) != want {
		t.Errorf("%s is outdated; run go generate ./configs/nodefile", path)
	}
}
