package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/sys/unix"

	"meridian/admin/api"
	"meridian/admin/client"
)

// confirmation describes when a command asks before it applies a change.
type confirmation struct {
	rule      string // of the finding that needs a confirmation
	condition string // completes the help of --yes
	question  string
}

func confirmLastRegion() confirmation {
	return confirmation{api.FindingLastRegion, "no working endpoint would be left", "Disable it anyway?"}
}

// confirming adds --yes to cmd, and returns a function that asks an operator at a terminal before
// send makes a change that needs a confirmation.
func confirming(cmd *cobra.Command, ask confirmation, send mutateFunc) mutateFunc {
	yes := cmd.Flags().Bool("yes", false, "do not ask for confirmation if "+ask.condition)
	return func(ctx context.Context, c *client.Client, args []string, t api.ChangeOptions) (api.Change, error) {
		change := func(t api.ChangeOptions) (api.Change, error) { return send(ctx, c, args, t) }
		if *yes || t.DryRun || !isInteractive(cmd.InOrStdin(), cmd.OutOrStdout(), cmd.ErrOrStderr()) {
			return change(t)
		}
		return ask.changeIfConfirmed(ctx, cmd.InOrStdin(), cmd.ErrOrStderr(), t, change)
	}
}

// changeIfConfirmed previews a change, and asks before applying it if the preview has the finding.
func (ask confirmation) changeIfConfirmed(
	ctx context.Context, in io.Reader, out io.Writer, t api.ChangeOptions, change func(api.ChangeOptions) (api.Change, error),
) (api.Change, error) {
	dry := t
	dry.DryRun = true
	preview, err := change(dry)
	if err != nil {
		return api.Change{}, err
	}
	findings := slices.DeleteFunc(preview.Findings, func(f api.Finding) bool { return f.Rule != ask.rule })
	for _, f := range findings {
		printLine(out, "%s: %s", f.Severity, f.Text)
	}
	if len(findings) > 0 && !askYes(ctx, in, out, ask.question) {
		return api.Change{}, errors.New("not confirmed, so nothing was changed")
	}
	return change(t)
}

// askYes asks a question, and reports whether the reply is yes. An interrupt counts as no.
func askYes(ctx context.Context, in io.Reader, out io.Writer, question string) bool {
	fmt.Fprintf(out, "%s [y/N] ", question)
	replies := make(chan string, 1)
	go func() { // a read from a terminal cannot be cancelled, but the process exits after an interrupt
		reply, _ := bufio.NewReader(in).ReadString('\n')
		replies <- strings.ToLower(strings.TrimSpace(reply))
	}()
	select {
	case reply := <-replies:
		return reply == "y" || reply == "yes"
	case <-ctx.Done():
		return false
	}
}

// isInteractive reports whether all streams are terminals. Unlike isTerminal, it rejects other
// character devices, because scripts often redirect to /dev/null.
func isInteractive(streams ...any) bool {
	return !slices.ContainsFunc(streams, func(stream any) bool {
		f, isFile := stream.(*os.File)
		if !isFile {
			return true
		}
		_, err := unix.IoctlGetWinsize(int(f.Fd()), unix.TIOCGWINSZ)
		return err != nil
	})
}
