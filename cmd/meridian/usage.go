package main

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"meridian/configs"
	"meridian/internal/text/textfile/pasted"
)

// strict makes every command below cmd report what is wrong with its arguments.
func strict(cmd *cobra.Command) {
	accepts := cmd.Args
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		if err := unknownCommand(cmd, args); err != nil || accepts == nil {
			return err
		}
		err := missingFlag(cmd)
		if accepts(cmd, args) != nil {
			switch n := len(args); {
			case n > 0 && accepts(cmd, args[:n-1]) == nil:
				err = fmt.Errorf("unexpected argument %q", args[n-1])
			case n > 0 && accepts(cmd, nil) == nil:
				err = fmt.Errorf("unexpected argument %q", args[0])
			case accepts(cmd, append(args[:n:n], "")) == nil:
				err = errors.New("an argument is missing")
			default:
				err = fmt.Errorf("wrong number of arguments: %d", n)
			}
		}
		if err != nil {
			return fmt.Errorf("%w%s\nusage: %s", err, pastedHint(strings.Join(args, " ")), cmd.UseLine())
		}
		return nil
	}
	for _, c := range cmd.Commands() {
		strict(c)
	}
}

// pastedHint returns an addition to a usage error if the arguments contain a
// character such as the dash that a word processor makes of two hyphens.
func pastedHint(args string) string {
	c, found := pasted.Suspect(args)
	if !found {
		return ""
	}
	return fmt.Sprintf("; the command line has %q (%U), perhaps from pasted text; retype its dashes, quotes and spaces", c.Rune, c.Rune)
}

// missingFlag returns an error if a required flag is missing.
func missingFlag(cmd *cobra.Command) (err error) {
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if _, required := f.Annotations[cobra.BashCompOneRequiredFlag]; required && !f.Changed {
			err = fmt.Errorf("want --%s: %s", f.Name, f.Usage)
		}
	})
	return err
}

// showHelp is the command help: that of the command that args name.
func showHelp(cmd *cobra.Command, args []string) error {
	topic, rest, err := cmd.Root().Find(args)
	if err != nil {
		return err
	}
	if err := unknownCommand(topic, rest); err != nil {
		return err
	}
	topic.InitDefaultHelpFlag()
	if err := topic.Flags().Set("help", "true"); err != nil {
		return err
	}
	return topic.Help()
}

// misuse returns the error when cobra is about to show help: an unknown
// command, or a missing one if the group does nothing by itself. Only the
// program's name alone shows help.
func misuse(cmd *cobra.Command) error {
	if err := unknownCommand(cmd, cmd.Flags().Args()); err != nil {
		return err
	}
	asked, _ := cmd.Flags().GetBool("help")
	if asked || cmd.Runnable() || !cmd.HasParent() || cmd.Flags().NArg() > 0 {
		return nil
	}
	return fmt.Errorf("%s: a command is missing: want one of %s", cmd.CommandPath(), strings.Join(commandsOf(cmd), ", "))
}

// takesArgument is the annotation of a group that also takes an argument of its own.
// Only a lower-case word of three or more letters is then taken for a command.
const takesArgument = "takes-argument"

// unknownCommand returns an error if a group's first argument is no command of
// it. "help" shows the group's help.
func unknownCommand(cmd *cobra.Command, args []string) error {
	if len(args) == 0 || !cmd.HasSubCommands() || args[0] == "help" && !cmd.Runnable() {
		return nil
	}
	if cmd.Annotations[takesArgument] != "" && (len(args[0]) < 3 || strings.ContainsFunc(args[0], func(r rune) bool { return r < 'a' || r > 'z' })) {
		return nil
	}
	names := commandsOf(cmd)
	meant := configs.Meant(args[0], names)
	if verbs := below(cmd, args[0]); meant == "" && len(verbs) > 0 {
		meant = " (did you mean " + strings.Join(verbs, " or ") + "?)"
	}
	return fmt.Errorf("unknown command %q for %q%s: want one of %s", args[0], cmd.CommandPath(), meant, strings.Join(names, ", "))
}

// below returns the groups of cmd that have a verb, each with that verb.
func below(cmd *cobra.Command, verb string) (out []string) {
	for _, group := range cmd.Commands() {
		if slices.Contains(commandsOf(group), verb) {
			out = append(out, fmt.Sprintf("%q", group.Name()+" "+verb))
		}
	}
	return out
}

func commandsOf(cmd *cobra.Command) (names []string) {
	for _, c := range cmd.Commands() {
		if c.IsAvailableCommand() {
			names = append(names, c.Name())
		}
	}
	return names
}

// flagError adds a suggestion to the error of an unknown flag.
func flagError(cmd *cobra.Command, err error) error {
	var unknown *pflag.NotExistError
	if !errors.As(err, &unknown) {
		return err
	}
	if hint := pastedHint(unknown.GetSpecifiedShortnames()); hint != "" { // pflag would show only its first byte
		return fmt.Errorf("unknown flag: -%s%s", unknown.GetSpecifiedShortnames(), hint)
	}
	if strings.Contains(cmd.Use, "KEY=VALUE") && unknown.GetSpecifiedShortnames() == "" {
		err = fmt.Errorf("%w: keys of the document have no dashes, as %s=VALUE", err, unknown.GetSpecifiedName())
	}
	var names []string
	cmd.Flags().VisitAll(func(f *pflag.Flag) { names = append(names, "--"+f.Name) })
	return fmt.Errorf("%w%s", err, configs.Meant("--"+unknown.GetSpecifiedName(), names))
}
