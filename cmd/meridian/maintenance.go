package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"meridian/admin/api"
	"meridian/admin/client"
	"meridian/internal/text/textfile"
)

func newProfileMaintenance(a *globalFlags) *cobra.Command {
	var off bool
	var length, file string
	cmd := &cobra.Command{Use: "maintenance NAME (--for DURATION --reason TEXT | --off)", Args: cobra.ExactArgs(1)}
	f := cmd.Flags()
	f.StringVar(&length, "for", "", "keep the service in maintenance for this long, such as 30m")
	f.StringVar(&file, "page", "", "HTML file to show instead of the default page")
	f.BoolVar(&off, "off", false, "end the maintenance")
	cmd.MarkFlagsOneRequired("for", "off")
	cmd.MarkFlagsMutuallyExclusive("for", "off")
	cmd.MarkFlagsMutuallyExclusive("page", "off")
	return a.mutation(cmd, func(ctx context.Context, c *client.Client, args []string, t api.ChangeOptions) (api.Change, error) {
		switch {
		case off:
			return c.EndMaintenance(ctx, args[0], t)
		case t.Reason == "":
			return api.Change{}, errors.New("--reason is required to start maintenance")
		}
		page, err := readPage(file)
		if err != nil {
			return api.Change{}, fmt.Errorf("--page: %w", err)
		}
		return c.StartMaintenance(ctx, args[0], api.Maintenance{For: length, Page: page}, t)
	})
}

// readPage returns the text of a maintenance page, or "" if no file is named.
func readPage(file string) (string, error) {
	if file == "" {
		return "", nil
	}
	page, err := textfile.ReadGiven(file, api.MaxPage)
	if err != nil {
		return "", err
	}
	if len(bytes.TrimSpace(page)) == 0 {
		return "", fmt.Errorf("%s is empty", file)
	}
	if bytes.Contains(page, []byte{0}) {
		return "", fmt.Errorf("%s contains NUL bytes; save it as UTF-8", file)
	}
	if err := textfile.CheckUTF8(page); err != nil {
		return "", fmt.Errorf("%s: %w", file, err)
	}
	return string(page), nil
}
