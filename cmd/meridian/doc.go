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
//	completion.go   shell completion of names, and "did you mean"
//	usage.go        errors for unknown commands, flags and arguments
//
// Other jobs have their own packages, none of which knows about cobra:
//
//	output                        tables, JSON, YAML, TSV and --query
//	setup                         the files of init, location add and service add
//	localplan, yamledit           editing a service document on this machine
//	remoteplan                    reading and editing the plan of a cluster
//	login                         signing in, and saved sessions
//	daemon                        signals and systemd, for serve
//	policytest, zonecompare, ...  the work of one command each
package main
