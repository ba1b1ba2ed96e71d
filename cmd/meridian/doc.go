// Command meridian runs a Meridian node, and is the command-line client for the admin
// API.
//
// This package handles flags, signals, output and exit codes. Running a node is left to
// package node, and calling one to package admin/client.
//
// newRoot lists the top-level commands, most of which have a file named after them. The
// help texts of the commands are in help.txt, and commandGroups in help.go arranges
// them by task. The commands share these helpers:
//
//	globalflags.go  connecting to a node, and read-only commands (runQuery)
//	mutation.go     commands that change something (--reason, --dry-run, --wait)
//	planedit.go     the create, set and delete subcommands
//	output.go       JSON, YAML, TSV and --query
//	table.go        tables that fit the terminal
//	completion.go   shell completion of names, and "did you mean"
//	usage.go        errors for unknown commands, flags and arguments
package main
