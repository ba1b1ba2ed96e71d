//go:build linux

package harness

import (
	"strings"
)

// Block is a fenced block of a page.
type Block struct {
	Page string
	Line int    // of its first command
	Info string // info string after the opening fence
	Text string

	Section string // anchor of the heading above it
}

// Blocks returns the fenced blocks of a page whose information string begins
// with sh.
func Blocks(page, text string) []Block {
	var out []Block
	open, indent, section := false, "", ""
	for i, line := range strings.Split(text, "\n") {
		fence, fenced := strings.CutPrefix(strings.TrimLeft(line, " "), "```")
		switch {
		case fenced && open:
			open = false
		case fenced:
			open, indent = true, line[:strings.Index(line, "```")]
			out = append(out, Block{Page: page, Line: i + 2, Info: strings.TrimSpace(fence), Section: section})
		case open:
			out[len(out)-1].Text += strings.TrimPrefix(line, indent) + "\n"
		case strings.HasPrefix(line, "#"):
			section = strings.ReplaceAll(strings.ToLower(strings.TrimLeft(line, "# ")), " ", "-")
		}
	}
	var shell []Block
	for _, b := range out {
		if word, _, _ := strings.Cut(b.Info, " "); word == "sh" {
			shell = append(shell, b)
		}
	}
	return shell
}
