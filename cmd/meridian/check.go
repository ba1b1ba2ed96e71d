package main

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"meridian/admin/api"
	"meridian/configs/yamldoc"
	"meridian/node"
)

func newCheck(a *globalFlags) *cobra.Command {
	return &cobra.Command{
		Use:  "check FILE...",
		Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error { return checkFiles(cmd, a, args) },
	}
}

// checkResult is the result of checking one file.
type checkResult struct {
	File     string            `json:"file"`
	OK       bool              `json:"ok"`
	Summary  string            `json:"summary,omitempty"`
	Problems []api.PlanProblem `json:"problems"`
	Notes    []api.PlanProblem `json:"notes,omitempty"`

	clusterNode, primaryNode, serviceFile string // for checkPrimaryNode
}

func checkFiles(cmd *cobra.Command, a *globalFlags, files []string) error {
	all, ok := []checkResult{}, true
	for _, file := range files {
		one, err := checkFile(cmd.ErrOrStderr(), file)
		if err != nil {
			return err
		}
		if one.OK && !a.structuredOutput() {
			fmt.Fprintf(cmd.OutOrStdout(), "%s: ok, %s\n", file, one.Summary)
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
