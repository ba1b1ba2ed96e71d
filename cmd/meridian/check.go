package main

import (
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"meridian/admin/api"
	"meridian/configs"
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

// checkFile checks one file, and writes its problems to w as text.
func checkFile(w io.Writer, file string) (checkResult, error) {
	r, err := node.Check(file)
	out := checkResult{File: file, OK: err == nil, Summary: r.Summary, Problems: listProblems(r.Warnings)}
	if out.OK {
		var notes configs.Problems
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
	var problems configs.Problems
	if !errors.As(err, &problems) {
		out.Problems = append(out.Problems, api.PlanProblem{File: file, Message: err.Error()})
		err = fmt.Errorf("%s: %w", file, err)
	}
	out.Problems = append(out.Problems, listProblems(problems)...)
	printError(w, err)
	return out, nil
}

// listProblems converts problems to their admin API representation.
func listProblems(all configs.Problems) []api.PlanProblem {
	out := []api.PlanProblem{}
	for _, p := range all {
		out = append(out, api.PlanProblem{File: p.File, Line: p.Line, Column: p.Column, Path: p.Path, Message: p.Message, Warning: p.Warning})
	}
	return out
}
