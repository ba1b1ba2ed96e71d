package main

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"meridian/internal/testing/longtest"
)

// walk calls do for cmd and every command below it, with the arguments that select
// that command.
func walk(cmd *cobra.Command, words []string, do func(*cobra.Command, []string)) {
	do(cmd, words)
	for _, c := range cmd.Commands() {
		walk(c, append(words[:len(words):len(words)], c.Name()), do)
	}
}

// tree returns the complete command tree, including cobra's built-in commands.
func tree() *cobra.Command {
	root := newRoot()
	prepare(root)
	return root
}

// TestMisspeltCommands checks that at every level an unknown or missing subcommand is
// an error, with a suggestion, whatever arguments follow it.
func TestMisspeltCommands(t *testing.T) {
	longtest.Mark(t)
	node := fakeNode(t, nil)
	fails := func(args []string, want string) {
		t.Helper()
		code, out, errs := lineOf(args...)
		if code != exitRefused || out != "" || !strings.Contains(errs, want) {
			t.Errorf("%q: got exit %d, out %.80q, errors %.200q; want %d, nothing, %q", args, code, out, errs, exitRefused, want)
		}
	}
	groups := 0
	walk(tree(), nil, func(cmd *cobra.Command, words []string) {
		if name := cmd.Name(); cmd.HasParent() {
			swapped := name[:len(name)-2] + name[len(name)-1:] + name[len(name)-2:len(name)-1]
			if name[len(name)-1] == name[len(name)-2] {
				swapped = name + "x"
			}
			want := `unknown command "` + swapped + `" for "` + cmd.Parent().CommandPath() + `"`
			if len(name) > 3 && name != "help" && !cmd.Hidden {
				want += ` (did you mean "`
			}
			misspelt := append(words[:len(words)-1:len(words)-1], swapped)
			for _, more := range [][]string{nil, {"westus2"}, {"westus2", "--reason", "why"}, {"--server", node}, {"--help"}} {
				fails(append(misspelt[:len(misspelt):len(misspelt)], more...), want)
			}
			fails(append([]string{"help"}, misspelt...), `unknown command "`+swapped+`"`)
		}
		if !cmd.HasSubCommands() {
			return
		}
		groups++
		fails(append(words[:len(words):len(words)], "zzzzzz"), `unknown command "zzzzzz" for "`+cmd.CommandPath()+`"; available commands are `)
		if !cmd.Runnable() && cmd.HasParent() {
			fails(words, cmd.CommandPath()+" requires a subcommand; available commands are ")
		}
	})
	if groups < 15 {
		t.Errorf("got %d groups, want all", groups)
	}
}

// TestHelp checks that "help COMMAND" and "COMMAND --help" work for every command.
func TestHelp(t *testing.T) {
	longtest.Mark(t)
	walk(tree(), nil, func(cmd *cobra.Command, words []string) {
		for _, args := range [][]string{append([]string{"help"}, words...), append(words[:len(words):len(words)], "--help")} {
			if code, out, errs := lineOf(args...); code != exitOK || errs != "" || !strings.Contains(out, "Usage:") {
				t.Errorf("%q: got exit %d, %q, %q", args, code, out, errs)
			}
		}
	})
	if code, out, _ := lineOf(); code != exitOK || !strings.Contains(out, "Available Commands:") {
		t.Errorf("the program alone: got exit %d, %q", code, out)
	}
}

// TestWatchable checks that the commands which show changing state have --watch.
func TestWatchable(t *testing.T) {
	for _, words := range []string{
		"status", "health", "nodes", "cluster", "cluster keys", "audit", "plan history", "plan show", "location list", "drill status", "resolve",
	} {
		cmd, _, err := newRoot().Find(strings.Fields(words))
		if err != nil || cmd.Flags().Lookup("watch") == nil {
			t.Errorf("%s: got no --watch, error %v", words, err)
		}
	}
}

// TestMistakes checks the error messages for common mistakes on the command line.
func TestMistakes(t *testing.T) {
	for line, want := range map[string]string{
		"disable westus2":                    `(did you mean "backend disable" or "endpoint disable" or "location disable" or "profile disable"?)`,
		"drill start westus2":                "--for is required (duration of the drill, such as 10m)\nusage: meridian drill start",
		"plan apply":                         "an argument is missing\nusage: meridian plan apply FILE",
		"plan apply a b":                     `unexpected argument "b"`,
		"location disable x –reason a":       `the arguments are "x \u2013reason a"`,
		"location disable x -–reason a":      `unknown flag: "-\u2013reason"`,
		"location disable “West US”":         `the arguments are "\u201cWest US\u201d"`,
		"status now":                         `unexpected argument "now"`,
		"scale":                              "wrong number of arguments: 0\nusage: meridian scale NAME N",
		"backend create cart --url http://x": "unknown flag: --url; keys of the service document are written without dashes, as in url=VALUE",
	} {
		if code, out, errs := lineOf(strings.Fields(line)...); code != exitRefused || out != "" || !strings.Contains(errs, want) {
			t.Errorf("%s: got exit %d, %q, %q, want %q", line, code, out, errs, want)
		}
	}
}
