package main

import (
	"errors"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/cobra/doc"
)

// newShare returns the command that generates the files installed with the binary. It
// is hidden because only package builds need it.
func newShare() *cobra.Command {
	return &cobra.Command{
		Use: "share DIRECTORY", Args: cobra.ExactArgs(1), Hidden: true,
		RunE: func(cmd *cobra.Command, args []string) error { return writeShare(cmd.Root(), args[0]) },
	}
}

func writeShare(root *cobra.Command, dir string) error {
	man := filepath.Join(dir, "man", "man1")
	errs := []error{os.MkdirAll(man, 0o755)}
	root.DisableAutoGenTag = true // the tag contains a date, which would make builds irreproducible
	header := &doc.GenManHeader{Source: "Meridian " + strings.TrimPrefix(version, "v"), Manual: "Meridian"}
	errs = append(errs, doc.GenManTree(root, header, man))
	for name, write := range map[string]func(file string) error{
		"bash-completion/completions/meridian":    func(file string) error { return root.GenBashCompletionFileV2(file, true) },
		"zsh/site-functions/_meridian":            root.GenZshCompletionFile,
		"fish/vendor_completions.d/meridian.fish": func(file string) error { return root.GenFishCompletionFile(file, true) },
	} {
		file := filepath.Join(dir, filepath.FromSlash(name))
		errs = append(errs, os.MkdirAll(filepath.Dir(file), 0o755), write(file))
	}
	return errors.Join(errs...)
}
