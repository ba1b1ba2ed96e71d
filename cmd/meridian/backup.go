package main

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/spf13/cobra"

	"meridian/admin/api"
	"meridian/admin/client"
	"meridian/cmd/meridian/output"
	"meridian/configs/nodefile"
	"meridian/node/declare/backup"
)

func newBackup(a *globalFlags) *cobra.Command {
	save := a.withClient(func(cmd *cobra.Command, args []string, c *client.Client) error {
		var b api.Backup
		out := cmd.OutOrStdout()
		err := c.Backup(cmd.Context(), func(from io.Reader) (err error) {
			if args[0] == "-" {
				b, err = backup.Verify(io.TeeReader(from, out))
				out = cmd.ErrOrStderr()
			} else {
				b, err = backup.Save(args[0], from)
			}
			return err
		})
		if err != nil {
			return err
		}
		output.UnwrappedLines(cmd.ErrOrStderr(), "warning: ", b.Warnings)
		return a.show(out, b, func(w io.Writer) {
			fmt.Fprintf(w, "saved plan %s and the records of node %s\n", b.Plan.Text, b.Node)
			fmt.Fprintln(w, "The secrets key (node.secretsKeyFile) is not in the backup. Keep a copy of it in a separate place.")
		})
	})
	cmd := &cobra.Command{Use: "backup FILE"}
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		if len(args) == 2 && args[0] == "create" {
			return nil
		}
		return cobra.ExactArgs(1)(cmd, args)
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if word := args[0]; len(args) == 1 && (word == "create" || word == "list") {
			// This is not refused, because a scheduled job may rely on it.
			output.Line(cmd.ErrOrStderr(), "warning: %q is not a subcommand, so the backup is written to the file ./%[1]s", word)
		}
		return save(cmd, args[len(args)-1:])
	}
	return cmd
}

func newRestore(a *globalFlags) *cobra.Command {
	var path, dataDir string
	var withoutKey bool
	cmd := subcommand("restore FILE", func(cmd *cobra.Command, args []string) error {
		c, err := nodefile.Load(path, os.LookupEnv)
		if err != nil {
			return err
		}
		c.DataDir = cmp.Or(dataDir, c.DataDir)
		from := cmd.InOrStdin()
		if args[0] != "-" {
			f, err := os.Open(args[0])
			if err != nil {
				return err
			}
			defer f.Close()
			from = f
		}
		r, err := backup.Restore(cmd.Context(), c, from, withoutKey)
		if err != nil {
			return fmt.Errorf("restoring %s: %w", args[0], err)
		}
		output.UnwrappedLines(cmd.ErrOrStderr(), "warning: ", r.Backup.Warnings)
		return a.show(cmd.OutOrStdout(), r, func(w io.Writer) { writeRestored(w, &r, c) })
	})
	cmd.Flags().StringVarP(&path, "config", "c", "node.yaml", "path of the node file")
	cmd.Flags().StringVar(&dataDir, "data-dir", "", "directory to restore into (default: node.dataDir in the node file)")
	cmd.Flags().BoolVar(&withoutKey, "without-secrets-key", false, "restore even if secrets, certificates and DNSSEC keys cannot be decrypted")
	return cmd
}

func writeRestored(w io.Writer, r *api.Restored, c *nodefile.Node) {
	fmt.Fprintf(w, "restored plan %s into %s, from the backup of node %s at %s\n", r.Backup.Plan.Text, r.DataDir, r.Backup.Node, r.Backup.At.Format(time.RFC3339))
	fmt.Fprintf(w, "Start this node before any others. Its new ID is %s.\n", r.NodeID)
	if c.Cluster != nil && c.Cluster.Pinned {
		fmt.Fprintln(w, "Trust is pinned, so add that ID and those of the other new nodes to nodeKeys in the plan.")
	}
	if c.Service != "" && c.PlanSource == "file" {
		fmt.Fprintf(w, "Only the edits that you make to %s after the node has started are applied.\n", c.Service)
	}
	fmt.Fprintln(w, "If addresses have changed, update nameServers in the plan and the delegation in the parent zone.")
}
