package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"meridian/admin/api"
	"meridian/cmd/meridian/output"
	"meridian/configs"
	"meridian/configs/nodefile"
	"meridian/configs/yamldoc"
	"meridian/node"
)

func newCheck(a *globalFlags) *cobra.Command {
	var listChanges bool
	cmd := &cobra.Command{
		Use:  "check FILE...",
		Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error { return checkFiles(cmd, a, args, listChanges) },
	}
	cmd.Flags().BoolVar(&listChanges, "edition-changes", false, "list the settings that the latest edition would change")
	return cmd
}

// checkResult is the result of checking one file.
type checkResult struct {
	File     string            `json:"file"`
	OK       bool              `json:"ok"`
	Summary  string            `json:"summary,omitempty"`
	Problems []api.PlanProblem `json:"problems"`
	Notes    []api.PlanProblem `json:"notes,omitempty"`

	EditionChanges []configs.EditionChange `json:"editionChanges,omitempty"`

	clusterNode, primaryNode, serviceFile string // for checkPrimaryNode
}

func checkFiles(cmd *cobra.Command, a *globalFlags, files []string, listChanges bool) error {
	if err := a.validate(); err != nil {
		return err
	}
	all, ok := []checkResult{}, true
	for _, file := range files {
		one, err := checkFile(cmd.ErrOrStderr(), file)
		if err != nil {
			return err
		}
		if !listChanges {
			one.EditionChanges = nil
		}
		if one.OK && !a.structuredOutput() {
			fmt.Fprintf(cmd.OutOrStdout(), "%s: ok, %s\n", file, one.Summary)
			if listChanges {
				writeEditionChanges(cmd.OutOrStdout(), one.EditionChanges)
			}
		}
		all, ok = append(all, one), ok && one.OK
	}
	if err := checkPrimaryNode(cmd.ErrOrStderr(), all); err != nil {
		return err
	}
	if a.structuredOutput() {
		if err := a.show(cmd.OutOrStdout(), all, nil); err != nil {
			return err
		}
	}
	if !ok {
		return exitError(exitRefused)
	}
	return nil
}

// checkPrimaryNode warns once for each service document whose primaryNode is in none of the checked node
// files. It needs several node files, because a single one says nothing about the rest of the cluster.
func checkPrimaryNode(w io.Writer, results []checkResult) error {
	var names []string
	for i := range results {
		if name := results[i].clusterNode; name != "" && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	if len(names) < 2 {
		return nil
	}
	warned := map[string]bool{}
	for i := range results {
		r := &results[i]
		if r.primaryNode == "" || slices.Contains(names, r.primaryNode) || warned[r.serviceFile] {
			continue
		}
		warned[r.serviceFile] = true
		warning := yamldoc.Problems{{
			File: r.serviceFile, Line: 1, Column: 1, Path: "primaryNode", Warning: true,
			Message: fmt.Sprintf("%q is not one of the checked nodes (%s). Unless another node has that name, "+
				"a new cluster has no primary", r.primaryNode, strings.Join(names, ", ")),
		}}
		r.Problems = append(r.Problems, listProblems(warning)...)
		if err := warning.Print(w); err != nil {
			return err
		}
	}
	return nil
}

// checkFile checks one file, and writes its problems to w as text.
func checkFile(w io.Writer, file string) (checkResult, error) {
	r, err := node.Check(file)
	out := checkResult{File: file, OK: err == nil, Summary: r.Summary, Problems: listProblems(r.Warnings)}
	out.clusterNode = r.ClusterNode
	if r.Service != nil {
		out.primaryNode, out.serviceFile = r.Service.PrimaryNode, r.ServiceFile
	}
	if out.OK {
		var notes yamldoc.Problems
		notes, out.EditionChanges = previewEdition(file, r)
		r.Notes = append(r.Notes, notes...)
	}
	out.Notes = listProblems(r.Notes)
	for _, n := range r.Notes {
		fmt.Fprintf(w, "%s:%d:%d: note: %s: %s\n", n.File, n.Line, n.Column, n.Path, n.Message)
	}
	if err := r.Warnings.Print(w); err != nil || out.OK {
		return out, err
	}
	var problems yamldoc.Problems
	if !errors.As(err, &problems) {
		out.Problems = append(out.Problems, api.PlanProblem{File: file, Message: err.Error()})
		err = fmt.Errorf("%s: %w", file, err)
	}
	out.Problems = append(out.Problems, listProblems(problems)...)
	printError(w, err)
	return out, nil
}

// listProblems converts problems to their admin API representation.
func listProblems(all yamldoc.Problems) []api.PlanProblem {
	out := []api.PlanProblem{}
	for _, p := range all {
		out = append(out, api.PlanProblem{File: p.File, Line: p.Line, Column: p.Column, Path: p.Path, Message: p.Message, Warning: p.Warning})
	}
	return out
}

// previewEdition returns what the latest edition would change in a checked file and in its service document,
// and a note for each of the two that would change.
func previewEdition(file string, r node.CheckReport) (notes yamldoc.Problems, changes []configs.EditionChange) {
	add := func(file string, p configs.EditionPreview, err error) {
		message := fmt.Sprintf("this file has older defaults, so %s. To see what edition: %d would change, "+
			"run meridian check --edition-changes %s", p.Worst, configs.LatestEdition, output.ShellWord(file))
		if err != nil {
			message = fmt.Sprintf("this file would be invalid with edition: %d: %v", configs.LatestEdition, err)
		}
		if err != nil || len(p.Changes) > 0 {
			notes = append(notes, yamldoc.Problem{File: file, Line: 1, Column: 1, Path: "edition", Message: message})
		}
		changes = append(changes, p.Changes...)
	}
	if r.ServiceFile != file {
		p, err := nodefile.PreviewEdition(file, os.LookupEnv)
		add(file, p, err)
	}
	if r.Bundle != nil {
		p, err := r.Bundle.PreviewEdition()
		add(r.ServiceFile, p, err)
	}
	return notes, changes
}

func writeEditionChanges(w io.Writer, changes []configs.EditionChange) {
	if len(changes) == 0 {
		fmt.Fprintf(w, "edition %d would change nothing\n", configs.LatestEdition)
		return
	}
	header := []any{"SETTING", "NOW", fmt.Sprint("EDITION ", configs.LatestEdition)}
	output.Table(w, header, changes, func(c *configs.EditionChange) []any { return []any{c.Setting, c.From, c.To} })
}
