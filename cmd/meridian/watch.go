package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"meridian/cmd/meridian/output"
	"meridian/internal/backoff"
)

// watchInterval is the refresh interval of --watch.
const watchInterval = 2 * time.Second

// addWatchFlag adds --watch to a command.
func addWatchFlag(cmd *cobra.Command) {
	show, on := cmd.RunE, false
	cmd.Flags().BoolVarP(&on, "watch", "w", false, "refresh the output every 2 seconds until interrupted")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if !on {
			return show(cmd, args)
		}
		return watch(cmd.Context(), func(first bool) error {
			if output.IsTerminal(cmd.OutOrStdout()) {
				fmt.Fprint(cmd.OutOrStdout(), "\x1b[H\x1b[2J") // clear the screen
			}
			err := show(cmd, args)
			if code := exitError(0); first || err == nil || errors.As(err, &code) {
				return err
			}
			printError(cmd.ErrOrStderr(), err)
			return nil
		})
	}
}

// watch calls show repeatedly until ctx is canceled or show fails. The argument tells
// show whether this is the first call: an error then indicates wrong usage or an
// unreachable node, while later errors may be temporary.
func watch(ctx context.Context, show func(first bool) error) error {
	first := true
	for range backoff.Polls(ctx.Done(), watchInterval) {
		if err := show(first); err != nil && !errors.As(err, new(exitError)) {
			return err
		}
		first = false
	}
	return nil
}
