package main

import (
	"fmt"
	"io"
	"io/fs"
	"reflect"
	"slices"

	"github.com/spf13/cobra"

	"meridian/admin/api"
	"meridian/admin/client"
	"meridian/cmd/meridian/localplan"
	"meridian/cmd/meridian/output"
	"meridian/cmd/meridian/remoteplan"
	"meridian/configs"
)

// pullResult is the output of `plan pull`.
type pullResult struct {
	Edits     api.List[string] `json:"edits"`
	Conflicts api.List[string] `json:"conflicts"`
	DryRun    bool             `json:"dryRun"`
}

func newPlanPull(a *globalFlags) *cobra.Command {
	var result pullResult
	cmd := &cobra.Command{Use: "pull FILE [OBJECT...]", Args: cobra.MinimumNArgs(1)}
	cmd.Flags().BoolVar(&result.DryRun, "dry-run", false, "show the edits without changing the files")
	document := addSourceFlag(cmd)
	cmd.RunE = a.withClient(func(cmd *cobra.Command, args []string, c *client.Client) error {
		sent, err := document.read(cmd.Context(), c, args[0])
		if err != nil {
			return err
		}
		sent.Overwrite = args[1:]
		diff, err := c.CompareDocument(cmd.Context(), sent)
		if err != nil {
			return remoteplan.LocateError(args[0], err)
		}
		if result.Edits, err = pullInto(args[0], &sent, &diff, result.DryRun); err != nil {
			return err
		}
		for _, d := range diff.Drift {
			if d.Conflict && !slices.Contains(sent.Overwrite, d.Object) && !slices.Contains(sent.Overwrite, api.OverwriteAll) {
				result.Conflicts = append(result.Conflicts, d.Object)
			}
		}
		err = a.show(cmd.OutOrStdout(), result, func(w io.Writer) { result.write(w, args[0]) })
		if err == nil && len(result.Conflicts) > 0 {
			return exitError(exitRefused)
		}
		return err
	})
	return cmd
}

// pullInto makes a file load to the pulled document, and returns the edits.
func pullInto(file string, sent *api.Bundle, diff *api.DocumentDiff, dryRun bool) ([]string, error) {
	document := diff.Pulled.Document
	if document == "{}" { // the file of a team whose objects were all removed
		document = `{"profiles": []}`
	}
	want, err := configs.NewSource(diff.Zone, "service.json", []byte(document), func(name string) ([]byte, error) {
		if i := slices.IndexFunc(diff.Pulled.Files, func(f api.File) bool { return f.Path == name }); i >= 0 {
			return diff.Pulled.Files[i].Data, nil
		}
		return nil, fs.ErrNotExist
	})
	if err == nil {
		err = want.Err()
	}
	if err != nil {
		return nil, fmt.Errorf("reading the pulled document: %w", err)
	}
	local, err := localplan.OpenSource(diff.Zone, file)
	if err != nil {
		return nil, err
	}
	defer local.Close()
	if now, _ := remoteplan.Read(file); now.Document != sent.Document || !reflect.DeepEqual(now.Files, sent.Files) {
		return nil, fmt.Errorf("nothing was changed, because %s was edited in the meantime; repeat the command", file)
	}
	if err = local.Write(want); err == nil && !dryRun {
		err = local.Save()
	}
	return local.Changes, err
}

func (r *pullResult) write(w io.Writer, file string) {
	for _, line := range r.Edits {
		output.Line(w, "%s", line)
	}
	switch {
	case len(r.Edits)+len(r.Conflicts) == 0:
		output.Line(w, "%s is up to date", file)
	case r.DryRun:
		fmt.Fprintln(w, "dry run, nothing was changed")
	}
	for _, object := range r.Conflicts {
		output.Line(w, "%s was changed in both the file and the plan, and was left as it is. To take the plan's value, run: "+
			"meridian plan pull %s %s", object, output.ShellWord(file), output.ShellWord(object))
	}
}
