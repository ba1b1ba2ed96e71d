package main

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"meridian/internal/testing/longtest"
)

// TestEveryCommandIsDocumented checks that each command has a summary, a description
// of each flag, and an example that uses the command, and that every example is a
// valid command line.
func TestEveryCommandIsDocumented(t *testing.T) {
	longtest.Mark(t)
	summary := regexp.MustCompile(`^[A-Z].{0,75}[^.]$`)
	unused := helpSections()
	walk(tree(), nil, func(cmd *cobra.Command, _ []string) {
		path := cmd.CommandPath()
		delete(unused, path)
		if !summary.MatchString(cmd.Short) {
			t.Errorf("%s: got summary %q, want one short, capitalized line without a period", path, cmd.Short)
		}
		cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
			if f.Usage == "" {
				t.Errorf("%s: --%s has no description", path, f.Name)
			}
		})
		used := false
		for _, args := range exampleCommands(cmd.Example) {
			found, err := parseCommandLine(args)
			if err != nil {
				t.Errorf("%s: example %q: %v", path, args, err)
			}
			used = used || strings.HasPrefix(found+" ", path+" ")
		}
		if !used {
			t.Errorf("%s: got examples %q, want one that uses the command", path, cmd.Example)
		}
	})
	for path := range unused {
		t.Errorf("help.txt has a section for %q, which is not a command", path)
	}
}

// TestInvalidExamplesAreDetected makes sure that the test above can fail.
func TestInvalidExamplesAreDetected(t *testing.T) {
	for _, example := range []string{
		"meridian location disabel westus2",
		"meridian location",
		"meridian location disable West US",
		"meridian location disable westus2 --during 30m",
		"meridian drill start westus2",
		"meridian freeze --for 30m --off",
		"echo a | meridian latency import",
		"meridian plan history \\\n --limit many",
	} {
		if _, err := parseCommandLine(exampleCommands(example)[0]); err == nil {
			t.Errorf("%q: got no error", example)
		}
	}
}

// exampleCommands returns the arguments of each meridian command in a shell snippet.
func exampleCommands(snippet string) (commands [][]string) {
	word := regexp.MustCompile(`(?:"[^"]*"|'[^']*'|[^\s"'])+`)
	unquote := strings.NewReplacer(`"`, "", "'", "")
	for line := range strings.Lines(strings.ReplaceAll(snippet, "\\\n", " ")) {
		for command := range strings.SplitSeq(line, " | ") {
			command, _, _ = strings.Cut(command, " > ")
			if words := word.FindAllString(command, -1); len(words) > 0 && words[0] == "meridian" {
				for i := range words {
					words[i] = unquote.Replace(words[i])
				}
				commands = append(commands, words[1:])
			}
		}
	}
	return commands
}

// parseCommandLine validates a command line without running it, and returns the
// path of its command.
func parseCommandLine(args []string) (string, error) {
	cmd, rest, err := tree().Find(args)
	if err != nil {
		return "", err
	}
	if err := cmd.ParseFlags(rest); err != nil {
		return "", err
	}
	if err := cmd.ValidateArgs(cmd.Flags().Args()); err != nil {
		return "", err
	}
	if !cmd.Runnable() {
		return "", fmt.Errorf("%s requires a subcommand", cmd.CommandPath())
	}
	return cmd.CommandPath(), cmd.ValidateFlagGroups()
}

// TestTopLevelHelp checks that every command is listed once, under a subheading, and
// that scripts which read the list up to the first empty line see all of it.
func TestTopLevelHelp(t *testing.T) {
	_, out, _ := lineOf("--help")
	_, list, _ := strings.Cut(out, "\nAvailable Commands:\n")
	list, _, _ = strings.Cut(list, "\n\n")
	var got []string
	for line := range strings.SplitSeq(list, "\n") {
		first := strings.Fields(line)[0]
		if strings.HasPrefix(line, "    ") {
			got = append(got, first)
		} else if code, out, errs := lineOf(first, "--help"); code == exitOK || strings.Contains(out+errs, "Available Commands:") {
			t.Errorf("subheading %q: got exit %d and %q for its first word, want an unknown command", line, code, out+errs)
		}
	}
	want := append(subcommandNames(tree()), "help")
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		t.Errorf("got commands %q, want %q; add new commands to commandGroups", got, want)
	}
}

// TestHelpFlags checks that a command's help lists its own flags and those of its
// parent, but leaves the global flags to the top-level help.
func TestHelpFlags(t *testing.T) {
	if _, out, _ := lineOf("--help"); !strings.Contains(out, "--token-file string") {
		t.Errorf("top-level help: got %q, want the global flags", out)
	}
	if _, out, _ := lineOf("demo", "stop", "--help"); !strings.Contains(out, "--dns-port int") || strings.Contains(out, "--token-file") {
		t.Errorf("demo stop: got %q, want --dns-port and no global flags", out)
	}
}
