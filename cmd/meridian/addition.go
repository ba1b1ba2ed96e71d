package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sys/unix"

	"meridian/admin/api"
	"meridian/admin/client"
	"meridian/cmd/meridian/localplan"
	"meridian/cmd/meridian/remoteplan"
	"meridian/cmd/meridian/setup"
	"meridian/configs"
)

// additionFlags applies an addition through the admin API or to local files.
type additionFlags struct {
	mutationFlags
	global     *globalFlags
	file, into string
	build      func(x *setup.Addition, name string) error
}

func (o *additionFlags) addFile(cmd *cobra.Command) {
	o.addBypass(cmd)
	cmd.Flags().StringVar(&o.file, "file", "", "edit this service document, without contacting a node")
}

func (o *additionFlags) run(cmd *cobra.Command, args []string) error {
	if o.file == "" {
		if cmd.Flags().Changed("file") { // an unset shell variable must not change the running cluster
			return errors.New("--file must name a service document")
		}
		return o.global.withClient(o.runOnCluster)(cmd, args)
	}
	_, err := o.runOnFiles(cmd, o.file, args[0])
	return err
}

func (o *additionFlags) runOnCluster(cmd *cobra.Command, args []string, c *client.Client) error {
	p, err := c.Plan(cmd.Context())
	switch {
	case err != nil:
		return err
	case isOwnFile(&p):
		return o.runOnPrimary(cmd, args[0], c, &p)
	case o.into != "":
		return errors.New("--into requires --file, because the plan is not read from a file on this machine")
	}
	b, _, err := remoteplan.Fetch(cmd.Context(), c, "")
	if err != nil {
		return err
	}
	x, err := setup.NewAddition(b, ".", args[0], o.build)
	if err != nil {
		return err
	}
	var change api.Change
	err = x.WithFiles(o.dryRun, func() (err error) {
		change, err = c.EditResources(cmd.Context(), api.ResourceEdit{Changes: x.Changes}, o.terms(o.global))
		return err
	})
	if err != nil {
		return err
	}
	return errors.Join(o.global.show(cmd.OutOrStdout(), change, func(w io.Writer) {
		writeChange(w, &change)
		x.WriteSteps(w, o.dryRun)
	}), incomplete(&change))
}

// isOwnFile reports whether the active plan equals the primary's service document, and this process can edit that.
func isOwnFile(p *api.PlanState) bool {
	if p.Source != "file" || !p.Writer.Here || unix.Access(filepath.Dir(p.File), unix.W_OK) != nil {
		return false
	}
	b, err := configs.LoadBundle(p.File)
	return err == nil && b.Hash == p.Version.Hash
}

// runOnPrimary edits the primary's own service document, and waits until the primary applies it.
func (o *additionFlags) runOnPrimary(cmd *cobra.Command, name string, c *client.Client, p *api.PlanState) error {
	hash, err := o.runOnFiles(cmd, p.File, name)
	if err != nil || o.dryRun || o.wait == api.WaitNone {
		return err
	}
	stop := followTrial(cmd.Context(), c, cmd.ErrOrStderr())
	now, applied := o.awaitPlan(cmd.Context(), c, hash)
	stop()
	if !applied {
		fmt.Fprintln(cmd.ErrOrStderr(), "The files were changed, but the new plan is not yet applied on all requested nodes.")
		writePlanHead(cmd.ErrOrStderr(), &now)
		return exitError(exitIncomplete)
	}
	return nil
}

func (o *additionFlags) awaitPlan(ctx context.Context, c *client.Client, hash string) (last api.PlanState, applied bool) {
	behind := func(n api.PlanNode) bool { return !n.Current && (n.Reachable || o.wait == api.WaitAll) }
	for end := time.Now().Add(cmp.Or(o.global.timeout, 10*time.Second)); !applied && time.Now().Before(end); {
		polled := time.Now()
		time.Sleep(100 * time.Millisecond)
		if p, err := c.Plan(ctx); err == nil {
			last, applied = p, p.Version.Hash == hash && !slices.ContainsFunc(p.Nodes, behind)
			if p.Trial != "" { // the timeout is for the nodes to apply the plan, and a trial has its own limit
				end = end.Add(time.Since(polled))
			}
		}
	}
	return last, applied
}

// runOnFiles returns the hash of the new plan.
func (o *additionFlags) runOnFiles(cmd *cobra.Command, file, name string) (string, error) {
	local, err := localplan.Open(file)
	if err != nil {
		return "", err
	}
	defer local.Close()
	x, err := setup.NewAddition(local.Bundle, local.Dir, name, o.build)
	if err != nil {
		return "", err
	}
	hash, err := local.Add(x.Changes, o.into)
	if err == nil && !o.dryRun {
		err = x.WithFiles(false, local.Save)
	}
	if err != nil {
		return "", err
	}
	result := map[string]any{"added": local.Changes, "nextSteps": x.Steps, "dryRun": o.dryRun}
	return hash, o.global.show(cmd.OutOrStdout(), result, func(w io.Writer) {
		fmt.Fprintln(w, strings.Join(local.Changes, "\n"))
		if o.dryRun {
			fmt.Fprintln(w, "dry run, nothing was changed")
		}
		x.WriteSteps(w, o.dryRun)
	})
}
