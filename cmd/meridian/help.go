package main

import (
	"cmp"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/cobra/doc"
	"github.com/spf13/pflag"

	"meridian/cmd/meridian/output"
)

//go:embed help.txt
var helpText string

// Paragraphs that several commands share. help.txt includes them as {{editing}}
// and {{deleting}}.
const (
	editingHelp = `KEY is a key of the service document (see docs/reference/configuration.md). Separate
nested keys with dots. An empty VALUE removes the key.

` + deletingHelp
	deletingHelp = `The edited plan is validated in the same way as by "meridian plan apply".
A later edit of a service document keeps this change.`
)

// helpSections returns the sections of help.txt by command path.
func helpSections() map[string]string {
	text := strings.NewReplacer("{{editing}}", editingHelp, "{{deleting}}", deletingHelp).Replace(helpText)
	sections := map[string]string{}
	for _, section := range strings.Split(text, "\n== ")[1:] {
		path, body, _ := strings.Cut(section, "\n")
		sections[path] = strings.TrimSpace(body)
	}
	return sections
}

// addHelp sets the summary, description and examples of cmd and its subcommands.
func addHelp(cmd *cobra.Command, sections map[string]string) {
	text := sections[cmd.CommandPath()]
	if original := cmd.Annotations[sameAs]; original != "" {
		text = strings.ReplaceAll(sections[original], original, cmd.CommandPath())
	}
	if paragraphs := strings.Split(text, "\n\n"); len(paragraphs) > 1 {
		last := len(paragraphs) - 1
		cmd.Short, cmd.Example = paragraphs[0], paragraphs[last]
		paragraphs[0] += "."
		cmd.Long = strings.Join(paragraphs[:last], "\n\n")
	}
	for _, sub := range cmd.Commands() {
		addHelp(sub, sections)
	}
}

// commandGroup is a subheading in the top-level help, with the commands under it.
type commandGroup struct {
	title    string
	commands []string
}

// commandGroups arranges the top-level commands by task.
func commandGroups() []commandGroup {
	return []commandGroup{
		{"Getting started", []string{"demo", "init", "import", "check", "serve", "zone"}},
		{"Monitoring and troubleshooting", []string{"status", "health", "steering", "events", "report", "resolve", "request", "latency", "notify"}},
		{"Routing and failover", []string{
			"location", "service", "profile", "endpoint", "recordset", "external-dns", "freeze", "simulate", "drill", "bgp",
		}},
		{"Gateways", []string{"api", "backend", "breaker", "listener", "policy", "cache", "scale", "autoscale"}},
		{"Plans and cluster", []string{"plan", "change", "nodes", "cluster", "management", "backup", "restore"}},
		{"Security", []string{
			"login", "logout", "whoami", "session",
			"certificate", "dnssec", "secret", "subscription", "token", "audit",
		}},
		{"Other", []string{"completion", "version", "help"}},
	}
}

// writeHelp writes the help of a command.
//
// Scripts parse the sections "Available Commands:" and "Flags:", each up to the
// next empty line. These sections must keep their headings, and must not contain
// empty lines.
func writeHelp(w io.Writer, cmd *cobra.Command) {
	fmt.Fprintf(w, "%s\n\nUsage:\n", cmp.Or(cmd.Long, cmd.Short))
	if cmd.Runnable() {
		fmt.Fprintf(w, "  %s\n", cmd.UseLine())
	}
	if cmd.HasAvailableSubCommands() {
		fmt.Fprintf(w, "  %s [command]\n", cmd.CommandPath())
	}
	section := func(heading, text string) {
		if text != "" {
			fmt.Fprintf(w, "\n%s:\n%s\n", heading, strings.TrimRight(text, "\n"))
		}
	}
	if len(cmd.Aliases) > 0 {
		section("Aliases", "  "+cmd.NameAndAliases())
	}
	section("Examples", cmd.Example)
	section("Available Commands", commandList(cmd))
	section("Flags", flagList(ownFlags(cmd), cmp.Or(output.TerminalWidth(w), output.DefaultWidth)))
	fmt.Fprintln(w)
	if cmd.HasAvailableSubCommands() {
		fmt.Fprintf(w, "Use \"%s [command] --help\" for more information about a command.\n", cmd.CommandPath())
	}
	if cmd.HasParent() {
		fmt.Fprintf(w, "Use \"%s --help\" to list the global flags, such as --server and --output.\n", cmd.Root().Name())
	}
}

// flagList describes flags in lines of the given width.
func flagList(flags *pflag.FlagSet, width int) string {
	list := pflag.NewFlagSet("", pflag.ContinueOnError)
	flags.VisitAll(func(f *pflag.Flag) {
		copied := *f
		if f.Value.Type() == "bool" {
			copied.Value = struct{ pflag.Value }{f.Value} // so that pflag does not print [=true|false]
		}
		list.AddFlag(&copied)
	})
	return list.FlagUsagesWrapped(width)
}

// commandList lists the subcommands of cmd with their summaries.
func commandList(cmd *cobra.Command) string {
	var list strings.Builder
	add := func(indent string, names []string) {
		for _, name := range names {
			if sub, _, err := cmd.Find([]string{name}); err == nil {
				fmt.Fprintf(&list, "%s%-*s %s\n", indent, sub.NamePadding(), name, sub.Short)
			}
		}
	}
	if cmd.HasParent() {
		add("  ", subcommandNames(cmd))
		return list.String()
	}
	for _, group := range commandGroups() {
		fmt.Fprintf(&list, "  %s:\n", group.title)
		add("    ", group.commands)
	}
	return list.String()
}

// ownFlags returns the flags to list in the help of cmd. Global flags are listed
// only in the top-level help.
func ownFlags(cmd *cobra.Command) *pflag.FlagSet {
	flags := pflag.NewFlagSet(cmd.Name(), pflag.ContinueOnError)
	flags.AddFlagSet(cmd.LocalFlags())
	for parent := cmd.Parent(); parent != nil && parent.HasParent(); parent = parent.Parent() {
		flags.AddFlagSet(parent.PersistentFlags())
	}
	return flags
}

// newShare returns the command that generates the files installed with the binary. It
// is hidden because only package builds need it.
func newShare() *cobra.Command {
	return &cobra.Command{
		Use: "share DIRECTORY", Args: cobra.ExactArgs(1), Hidden: true,
		RunE: func(cmd *cobra.Command, args []string) error { return writeShare(cmd.Root(), args[0]) },
	}
}

func writeShare(root *cobra.Command, dir string) error {
	man := filepath.Join(dir, "man", "man1")
	errs := []error{os.MkdirAll(man, 0o755)}
	root.DisableAutoGenTag = true // the tag contains a date, which would make builds irreproducible
	header := &doc.GenManHeader{Source: "Meridian " + strings.TrimPrefix(version, "v"), Manual: "Meridian"}
	errs = append(errs, doc.GenManTree(root, header, man))
	for name, write := range map[string]func(file string) error{
		"bash-completion/completions/meridian":    func(file string) error { return root.GenBashCompletionFileV2(file, true) },
		"zsh/site-functions/_meridian":            root.GenZshCompletionFile,
		"fish/vendor_completions.d/meridian.fish": func(file string) error { return root.GenFishCompletionFile(file, true) },
	} {
		file := filepath.Join(dir, filepath.FromSlash(name))
		errs = append(errs, os.MkdirAll(filepath.Dir(file), 0o755), write(file))
	}
	return errors.Join(errs...)
}
