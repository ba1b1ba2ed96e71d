//go:build linux

package disaster

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"meridian/internal/testing/hosttest"
)

// outcome is the result of a row, and whether its test passed.
type outcome[Result any] struct {
	result *Result
	passed bool
}

// label returns the name of a row, marked if it has failed.
func (o outcome[Result]) label(name string) string {
	if !o.passed {
		return name + " (FAILED)"
	}
	return name
}

// result holds the figures of a row. If it has two stages, each time is the longer one.
type result struct {
	row                                row
	sent, failed                       int
	outOfDNS, drill, lastFailure, back time.Duration
	named                              bool
}

const tableHeader = "| setup | fault | failed requests | out of DNS | drill | last failure | clients back | status names the cause |\n"

func table(outcomes []outcome[result]) string {
	var text strings.Builder
	text.WriteString(tableHeader + "|---|---|--:|--:|--:|--:|--:|---|\n")
	for _, o := range outcomes {
		r := o.result
		name, named := o.label(r.row.name), "yes"
		if !r.named {
			named = "no"
		}
		fmt.Fprintf(&text, "| %s | %s | %d of %d | %s | %s | %s | %s | %s |\n", r.row.setup.name, name, r.failed, r.sent,
			seconds(r.outOfDNS), cellIf(r.row.drill, seconds(r.drill)), cellIf(r.failed > 0, seconds(r.lastFailure)),
			cellIf(r.back > 0, seconds(r.back)), cellIf(r.row.fault.causes != nil, named))
	}
	return text.String()
}

func cellIf(applies bool, text string) string {
	if !applies {
		return "–"
	}
	return text
}

func seconds(d time.Duration) string {
	if d == never {
		return "never"
	}
	return fmt.Sprintf("%.1f s", d.Seconds())
}

// publish prints the table of the rows that ran to their end. With -update, it also replaces
// the table with the same header in README.md.
func publish[Result any](t *testing.T, all []outcome[Result], format func([]outcome[Result]) string) {
	finished := slices.DeleteFunc(slices.Clone(all), func(o outcome[Result]) bool { return o.result == nil })
	if len(finished) == 0 {
		return
	}
	text := format(finished)
	fmt.Print("\n", text, "\n")
	if !*update {
		return
	}
	if len(finished) < len(all) {
		t.Error("-update needs a result for every row of a table")
		return
	}
	header, _, _ := strings.Cut(text, "\n")
	page := hosttest.Read(t, "README.md")
	old := regexp.MustCompile(regexp.QuoteMeta(header) + `\n(\|.*\n)*`).FindString(page)
	if old == "" {
		t.Fatalf("README.md has no table with the header %q", header)
	}
	hosttest.Write(t, ".", "README.md", strings.Replace(page, old, text, 1))
}
