package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"meridian/admin/api"
	"meridian/admin/client"
	"meridian/configs"
	"meridian/node"
)

// version is stamped by the linker.
var version = "devel"

// Exit codes.
const (
	exitOK         = 0
	exitRefused    = 1 // refused, wrong, or some state is bad
	exitIncomplete = 3 // accepted, but the awaited nodes have not applied it yet
	exitUnknown    = 4 // no node could be reached, or none answered: the order may have been carried out or not
)

func main() {
	os.Exit(run(os.Args[1:], os.Stdin, os.Stdout, os.Stderr))
}

// run executes one command line and returns the exit code.
func run(args []string, in io.Reader, out, errs io.Writer) int {
	root := newRoot()
	root.SetArgs(args)
	root.SetIn(in)
	root.SetOut(out)
	root.SetErr(errs)
	err := execute(root)
	if err == nil {
		return exitOK
	}
	var code exitError
	if errors.As(err, &code) {
		return int(code)
	}
	report(errs, err)
	return exitOf(err)
}

// exitError is an exit code for an outcome that has been reported already.
type exitError int

func (e exitError) Error() string { return fmt.Sprintf("exit status %d", int(e)) }

// exitOf is the table from errors to exit codes.
func exitOf(err error) int {
	var connect *client.ConnectError
	var unknown *client.UnknownError
	switch {
	case errors.As(err, &connect), errors.As(err, &unknown), client.KindOf(err) == api.Unknown:
		return exitUnknown
	default:
		return exitRefused
	}
}

// report writes an error; the problems of a document with their lines.
func report(w io.Writer, err error) {
	var problems configs.Problems
	if errors.As(err, &problems) {
		_ = problems.Print(w)
		return
	}
	fmt.Fprintf(w, "meridian: %v\n", err)
	var connect *client.ConnectError
	if errors.As(err, &connect) {
		fmt.Fprintln(w, "ask a node that is up: --server ADDRESS, or MERIDIAN_SERVERS")
	}
}

func newRoot() *cobra.Command {
	root := &cobra.Command{
		Use:   "meridian",
		Short: "DNS-based global traffic management",
		Long: "Meridian answers a delegated DNS zone by latency, geography, priority, weight,\n" +
			"subnet or several values, from endpoints that its probes find alive.",
		Version:       version,
		SilenceUsage:  true,
		SilenceErrors: true,
	}
	root.SetVersionTemplate("meridian {{.Version}}\n")
	ask := &adminAccess{}
	ask.addFlags(root)
	root.AddCommand(
		newInit(), newServe(), newCheck(ask), newDemo(), newImport(ask),
		newStatus(ask), newResolve(ask), newHealth(ask), newProfile(ask), newLocation(ask), newSimulate(ask), newLatency(ask), newZone(ask), newEvents(ask), newAudit(ask),
		newEndpoint(ask), newFreeze(ask), newChange(ask), newPlan(ask), newManagement(ask), newNodes(ask), newCluster(ask),
		newSecret(ask), newToken(ask), newRecord(ask), newDrill(ask),
		newBackend(ask), newBreaker(ask), newListener(ask), newRequest(ask),
		newAutoscale(ask), newScale(ask), newCertificate(ask), newNotify(ask),
		newPolicy(ask), newVersion(ask), newShare(),
	)
	ask.finish(root)
	return root
}

// execute runs a command line. Cobra answers a group's unknown or missing
// command with help and success, so that a script would go on as if it had
// worked: here each is an error, at every level.
func execute(root *cobra.Command) error {
	root.InitDefaultHelpCmd()
	root.InitDefaultCompletionCmd()
	strict(root)
	if c, _, err := root.Find([]string{"help"}); err == nil {
		c.Args, c.Run, c.RunE = cobra.ArbitraryArgs, nil, showHelp
	}
	var wrong error
	help := root.HelpFunc()
	root.SetHelpFunc(func(cmd *cobra.Command, args []string) {
		if wrong = misuse(cmd); wrong != nil {
			return
		}
		if cmd.HasParent() { // only the program's own help lists the flags of all commands
			root.PersistentFlags().VisitAll(func(f *pflag.Flag) { f.Hidden = true })
		}
		help(cmd, args)
		if cmd.HasParent() {
			fmt.Fprintf(cmd.OutOrStdout(), "\nFlags of every command, such as --server and --output: %s --help\n", root.Name())
		}
	})
	root.SetFlagErrorFunc(func(cmd *cobra.Command, err error) error {
		if wrong := unknownCommand(cmd, cmd.Flags().Args()); wrong != nil {
			return wrong
		}
		return flagError(cmd, err)
	})
	if err := root.ExecuteContext(context.Background()); err != nil {
		return err
	}
	return wrong
}

// finish adds to every command below cmd what all of its kind have: short
// names, completion of names, and --watch.
func (a *adminAccess) finish(cmd *cobra.Command) {
	switch cmd.Name() {
	case "list":
		cmd.Aliases = append(cmd.Aliases, "ls")
	case "show":
		cmd.Aliases = append(cmd.Aliases, "get")
	case "remove", "delete":
		cmd.Aliases = append(cmd.Aliases, "rm")
	}
	switch cmd.Name() {
	case "list", "show", "history", "status", "health", "nodes", "cluster", "keys", "audit", "resolve":
		if cmd.RunE != nil {
			watchable(cmd)
		}
	}
	a.complete(cmd)
	for _, c := range cmd.Commands() {
		a.finish(c)
	}
}

// build describes how the program was built.
type build struct {
	Version  string `json:"version"`
	Go       string `json:"go"`
	Platform string `json:"platform"`
	Geo      string `json:"geo"` // the built-in tables of client locations
}

func newVersion(a *adminAccess) *cobra.Command {
	return &cobra.Command{
		Use:   "version",
		Short: "Show the version and what is built in",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := a.check(); err != nil {
				return err
			}
			origin, err := node.EmbeddedGeo()
			if err != nil {
				return err
			}
			b := build{Version: version, Go: runtime.Version(), Platform: runtime.GOOS + "/" + runtime.GOARCH, Geo: origin}
			return a.show(cmd.OutOrStdout(), b, func(w io.Writer) {
				fmt.Fprintf(w, "meridian %s (%s, %s)\n%s\n", b.Version, b.Go, b.Platform, b.Geo)
			})
		},
	}
}
