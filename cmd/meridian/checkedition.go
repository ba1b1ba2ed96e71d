package main

import (
	"fmt"
	"io"
	"os"

	"meridian/configs"
	"meridian/node"
)

// previewEdition returns what the latest edition would change in a checked file and in its service document,
// and a note for each of the two that would change.
func previewEdition(file string, r node.CheckReport) (notes configs.Problems, changes []configs.EditionChange) {
	add := func(file string, p configs.EditionPreview, err error) {
		message := fmt.Sprintf("this file has older defaults, so %s. To see what edition: %d would change, "+
			"run meridian check --edition-changes %s", p.Worst, configs.LatestEdition, shellWord(file))
		if err != nil {
			message = fmt.Sprintf("this file would be invalid with edition: %d: %v", configs.LatestEdition, err)
		}
		if err != nil || len(p.Changes) > 0 {
			notes = append(notes, configs.Problem{File: file, Line: 1, Column: 1, Path: "edition", Message: message})
		}
		changes = append(changes, p.Changes...)
	}
	if r.ServiceFile != file {
		p, err := configs.PreviewNodeEdition(file, os.LookupEnv)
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
	var lines [][]any
	for _, c := range changes {
		lines = append(lines, []any{c.Setting, c.From, c.To})
	}
	rows(w, []any{"SETTING", "NOW", fmt.Sprint("EDITION ", configs.LatestEdition)}, lines)
}
