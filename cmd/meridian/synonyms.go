package main

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

// This file accepts the command lines that people guess. Commands whose names look or sound alike
// must not make different changes, which TestSimilarNamesMeanOneCommand checks.

// sameAs annotates a command that is another name for the command with the given path.
const sameAs = "same-as"

// addProfileCommands gives "service" the subcommands of "profile", except that it adds and lists in its own way.
func addProfileCommands(service, profile *cobra.Command) {
	for _, cmd := range slices.Clone(profile.Commands()) {
		if cmd.Name() == "delete" {
			cmd.Aliases = append(cmd.Aliases, "remove")
		}
		if cmd.Name() != "create" && cmd.Name() != "list" {
			profile.RemoveCommand(cmd)
			cmd.Annotations = map[string]string{sameAs: "meridian profile " + cmd.Name()}
			service.AddCommand(cmd)
		}
	}
}

// addAliases adds the usual alternatives to the name of a command.
func addAliases(cmd *cobra.Command) {
	switch cmd.Name() {
	case "list":
		cmd.Aliases = append(cmd.Aliases, "ls")
	case "show":
		if !slices.Contains(subcommandNames(cmd.Parent()), "get") {
			cmd.Aliases = append(cmd.Aliases, "get")
		}
	case "remove", "delete":
		cmd.Aliases = append(cmd.Aliases, "rm")
	}
	if cmd.Parent() == cmd.Root() {
		cmd.Aliases = append(cmd.Aliases, otherSpellings(cmd.Name())...)
	}
}

// otherSpellings returns the singular or plural of a top-level command.
func otherSpellings(name string) []string {
	switch name {
	case "nodes", "events":
		return []string{strings.TrimSuffix(name, "s")}
	case "recordset":
		return []string{"recordsets", "records"}
	case "location", "service", "profile", "endpoint", "drill", "api", "backend", "breaker", "listener", "change",
		"certificate", "secret", "subscription", "token":
		return []string{name + "s"}
	}
	return nil
}

// impliesList reports whether args are "list" for a command that prints its list without that.
func impliesList(cmd *cobra.Command, args []string) bool {
	lists := []string{"nodes", "health", "steering", "cluster", "keys", "events", "audit"}
	return len(args) == 1 && (args[0] == "list" || args[0] == "ls") && slices.Contains(lists, cmd.Name())
}
