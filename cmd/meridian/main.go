package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime"

	"github.com/spf13/cobra"

	"meridian/admin/client"
	"meridian/cmd/meridian/output"
	"meridian/cmd/meridian/remoteplan"
	"meridian/configs/yamldoc"
	"meridian/node"
)

// version is the number of the next release. The linker replaces it with the output of
// packaging/version, which is the tag, or this number and the commit.
var version = "0.7.0-dev"

// Exit codes.
const (
	exitOK         = 0
	exitRefused    = 1 // the command failed, was rejected, or found a problem
	exitIncomplete = 3 // the change was accepted, but not all requested nodes have applied it
	exitUnknown    = 4 // no node responded, so the outcome of a change is unknown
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
	if code, ok := errors.AsType[exitError](err); ok {
		return int(code)
	}
	printError(errs, err)
	if remoteplan.OutcomeUnknown(err) {
		return exitUnknown
	}
	return exitRefused
}

// exitError carries the exit code of an outcome that has already been printed.
type exitError int

func (e exitError) Error() string { return fmt.Sprintf("exit status %d", int(e)) }

// printError writes err to w. Problems in a document are printed with their source
// lines.
func printError(w io.Writer, err error) {
	w = output.PrinterOf(w)
	if problems, ok := errors.AsType[yamldoc.Problems](err); ok {
		_ = problems.Print(w)
		return
	}
	fmt.Fprintf(w, "meridian: %v\n", err)
	if _, ok := errors.AsType[*client.ConnectError](err); ok {
		fmt.Fprintln(w, "Use --server or MERIDIAN_SERVERS to connect to a running node.")
	}
}

func newRoot() *cobra.Command {
	root := &cobra.Command{
		Use:           "meridian",
		Version:       version,
		SilenceUsage:  true,
		SilenceErrors: true,
	}
	root.SetVersionTemplate("meridian {{.Version}}\n")
	a := &globalFlags{}
	a.addFlags(root)
	root.AddCommand(
		newInit(), newServe(), newCheck(a), newDemo(), newImport(a),
		newStatus(a), newResolve(a), newHealth(a), newProfile(a), newLocation(a), newSimulate(a), newLatency(a), newZone(a), newEvents(a), newReport(a), newAudit(a),
		newEndpoint(a), newFreeze(a), newSteering(a), newChange(a), newPlan(a), newManagement(a), newNodes(a), newCluster(a),
		newSecret(a), newToken(a), newSubscription(a), newDrill(a),
		newLogin(a), newLogout(a), newWhoami(a), newSession(a),
		newService(a), newResourceGroup(a, "api", "NAME"), newResourceGroup(a, "recordSet", "NAME:TYPE"),
		newBackend(a), newBreaker(a), newListener(a), newBGP(a), newExternalDNS(a), newRequest(a),
		newAutoscale(a), newScale(a), newCertificate(a), newDNSSEC(a), newNotify(a), newCache(a),
		newBackup(a), newRestore(a), newPolicy(a), newVersion(a), newShare(),
	)
	a.addCommonFeatures(root)
	return root
}

// execute runs the command line. If a subcommand is unknown or missing, cobra would
// print the help and exit 0, so a script would continue as if the command had worked.
// execute returns an error instead.
func execute(root *cobra.Command) error {
	prepare(root)
	var wrong error
	root.SetHelpFunc(func(cmd *cobra.Command, _ []string) {
		if wrong = subcommandError(cmd); wrong == nil {
			writeHelp(cmd.OutOrStdout(), cmd)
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

// prepare completes the command tree with cobra's built-in commands, the help texts
// and argument validation. It must run after SetOut, because the completion command
// captures the output writer.
func prepare(root *cobra.Command) {
	root.InitDefaultHelpCmd()
	root.InitDefaultCompletionCmd()
	addHelp(root, helpSections())
	validateArgs(root)
	if c, _, err := root.Find([]string{"help"}); err == nil {
		c.Args, c.Run, c.RunE = cobra.ArbitraryArgs, nil, showHelp
	}
}

// addCommonFeatures adds aliases, --watch and name completion to cmd and its
// subcommands, depending on their names.
func (a *globalFlags) addCommonFeatures(cmd *cobra.Command) {
	addAliases(cmd)
	switch cmd.Name() {
	case "list", "show", "history", "status", "health", "steering", "nodes", "cluster", "keys", "audit", "resolve":
		if cmd.RunE != nil {
			addWatchFlag(cmd)
		}
	}
	a.addCompletion(cmd)
	for _, c := range cmd.Commands() {
		a.addCommonFeatures(c)
	}
}

// buildInfo is the output of "version".
type buildInfo struct {
	Version  string `json:"version"`
	Go       string `json:"go"`
	Platform string `json:"platform"`
	Geo      string `json:"geo"` // source of the built-in location data
}

func newVersion(a *globalFlags) *cobra.Command {
	return subcommand("version", func(cmd *cobra.Command, _ []string) error {
		origin, err := node.EmbeddedGeo()
		if err != nil {
			return err
		}
		b := buildInfo{Version: version, Go: runtime.Version(), Platform: runtime.GOOS + "/" + runtime.GOARCH, Geo: origin}
		return a.show(cmd.OutOrStdout(), b, func(w io.Writer) {
			fmt.Fprintf(w, "meridian %s (%s, %s)\n%s\n", b.Version, b.Go, b.Platform, b.Geo)
		})
	})
}
