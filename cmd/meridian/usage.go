package main

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"meridian/configs"
	"meridian/internal/text/escape"
)

// validateArgs makes cmd and its subcommands report precisely what is wrong with their
// arguments.
func validateArgs(cmd *cobra.Command) {
	accepts := cmd.Args
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		if impliesList(cmd, args) {
			args = nil
		}
		if err := unknownCommand(cmd, args); err != nil || accepts == nil {
			return err
		}
		accepted := accepts(cmd, args) == nil // first, because it can make a flag optional
		err := missingFlag(cmd)
		if !accepted {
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
			if line := strings.Join(args, " "); escape.Needed(line) {
				err = fmt.Errorf("%w; the arguments are %s", err, escape.Quote(line))
			}
			return fmt.Errorf("%w\nusage: %s", err, cmd.UseLine())
		}
		return nil
	}
	for _, c := range cmd.Commands() {
		validateArgs(c)
	}
}

// missingFlag returns an error if a required flag is missing.
func missingFlag(cmd *cobra.Command) (err error) {
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if _, required := f.Annotations[cobra.BashCompOneRequiredFlag]; required && !f.Changed {
			err = fmt.Errorf("--%s is required (%s)", f.Name, f.Usage)
		}
	})
	return err
}

// showHelp implements the help command.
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

// subcommandError is called when cobra is about to show the help of cmd. It returns an
// error if the reason is an unknown or missing subcommand rather than a request for
// help. Running "meridian" without arguments counts as such a request.
func subcommandError(cmd *cobra.Command) error {
	if err := unknownCommand(cmd, cmd.Flags().Args()); err != nil {
		return err
	}
	asked, _ := cmd.Flags().GetBool("help")
	if asked || cmd.Runnable() || !cmd.HasParent() || cmd.Flags().NArg() > 0 {
		return nil
	}
	return fmt.Errorf("%s requires a subcommand; available commands are %s", cmd.CommandPath(), strings.Join(subcommandNames(cmd), ", "))
}

// takesArgument annotates a command that has subcommands and also accepts an argument.
// For such a command, only a lowercase word of three or more letters is treated as a
// subcommand.
const takesArgument = "takes-argument"

// unknownCommand returns an error if cmd has subcommands and the first argument is not
// one of them. The argument "help" is allowed, and shows the help of cmd.
func unknownCommand(cmd *cobra.Command, args []string) error {
	if len(args) == 0 || !cmd.HasSubCommands() || args[0] == "help" && !cmd.Runnable() {
		return nil
	}
	if cmd.Annotations[takesArgument] != "" && (len(args[0]) < 3 || strings.ContainsFunc(args[0], func(r rune) bool { return r < 'a' || r > 'z' })) {
		return nil
	}
	names := subcommandNames(cmd)
	meant := configs.Meant(args[0], names)
	if related := relatedCommands(cmd, args[0]); len(related) > 0 {
		meant = " (did you mean " + strings.Join(related, " or ") + "?)"
	}
	return fmt.Errorf("unknown command %q for %q%s; available commands are %s", args[0], cmd.CommandPath(), meant, strings.Join(names, ", "))
}

// relatedCommands returns the quoted paths of the commands, up to two levels below cmd, that have the
// given word as their name, as an alias or in SuggestFor. For example, "disable" finds "location disable".
func relatedCommands(cmd *cobra.Command, word string) (out []string) {
	for _, child := range cmd.Commands() {
		for _, c := range slices.Concat([]*cobra.Command{child}, child.Commands()) {
			matches := c.Name() == word || c.HasAlias(word) || slices.Contains(c.SuggestFor, word)
			if matches && c.Annotations[sameAs] == "" && !c.Hidden {
				out = append(out, strconv.Quote(strings.TrimPrefix(c.CommandPath(), cmd.CommandPath()+" ")))
			}
		}
	}
	return out
}

func subcommandNames(cmd *cobra.Command) (names []string) {
	for _, c := range cmd.Commands() {
		if c.IsAvailableCommand() {
			names = append(names, c.Name())
		}
	}
	return names
}

// flagError adds a suggestion to the error for an unknown flag.
func flagError(cmd *cobra.Command, err error) error {
	var unknown *pflag.NotExistError
	if !errors.As(err, &unknown) {
		return err
	}
	if names := unknown.GetSpecifiedShortnames(); escape.Needed(names) { // pflag would print only the first byte
		return fmt.Errorf("unknown flag: %s", escape.Quote("-"+names))
	}
	if strings.Contains(cmd.Use, "KEY=VALUE") && unknown.GetSpecifiedShortnames() == "" {
		err = fmt.Errorf("%w; keys of the service document are written without dashes, as in %s=VALUE", err, unknown.GetSpecifiedName())
	}
	var names []string
	cmd.Flags().VisitAll(func(f *pflag.Flag) { names = append(names, "--"+f.Name) })
	return fmt.Errorf("%w%s", err, configs.Meant("--"+unknown.GetSpecifiedName(), names))
}
