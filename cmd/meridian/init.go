package main

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"meridian/configs"
	"meridian/node"
)

// beginning has the flags of `meridian init`.
type beginning struct {
	setup
	nodes, targets, places []string // LOCATION=VALUE
	port                   string
	force                  bool
}

func newInit() *cobra.Command {
	b := &beginning{}
	cmd := &cobra.Command{
		Use:   "init [FOLDER]",
		Short: "Write a first configuration that runs",
		Long: "Writes a service document and a node file for each machine, and for several\n" +
			"machines the keys of their cluster, checks them as `meridian check` does, and says\n" +
			"what to do next. Without --zone, --node and --target it asks for what is missing.",
		Example: "  meridian init --zone gtm.example.com \\\n" +
			"    --node \"West US 2=203.0.113.10\" --target \"West US 2=203.0.113.20\" \\\n" +
			"    --node \"West Europe=198.51.100.7\" --target \"West Europe=198.51.100.20\"",
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return b.run(cmd, append(args, ".")[0])
		},
	}
	f := cmd.Flags()
	f.StringVar(&b.Zone, "zone", "", "the zone that the parent zone will delegate, such as gtm.example.com")
	f.StringVar(&b.Name, "name", "www", "the name in it that clients ask for")
	f.StringArrayVar(&b.nodes, "node", nil, "a machine that runs a node, as LOCATION=ADDRESS; LOCATION=PUBLIC/OWN behind an address translation; once for each")
	f.StringArrayVar(&b.targets, "target", nil, "where the service answers, as LOCATION=ADDRESS or LOCATION=HOSTNAME; once for each")
	f.StringArrayVar(&b.places, "coordinates", nil, "where a location is that is no cloud region, as LOCATION=LATITUDE,LONGITUDE")
	f.StringVar(&b.Method, "routing-method", "Performance", "how clients are spread: Performance, Priority or Weighted")
	f.StringVar(&b.Protocol, "protocol", "HTTP", "protocol of probes: HTTP, HTTPS or TCP")
	f.StringVar(&b.port, "port", "", "port of the service and of its probes (default 80, with HTTPS 443)")
	f.StringVar(&b.ProbePath, "path", "/", "path of probes, which must answer 200")
	f.StringSliceVar(&b.References, "reference", nil, "addresses with port that answer while a single node has a network, such as your resolver's 192.0.2.53:53")
	f.StringVar(&b.PlanSource, "plan-source", "file", "how a cluster's plan is changed: file, in the first node's service.yaml, or api, by commands")
	f.BoolVar(&b.force, "force", false, "replace files that are there; keys stay")
	for flag, values := range map[string][]string{"routing-method": methods(), "protocol": protocols(), "plan-source": planSources()} {
		_ = cmd.RegisterFlagCompletionFunc(flag, cobra.FixedCompletions(values, cobra.ShellCompDirectiveNoFileComp))
	}
	return cmd
}

func (b *beginning) run(cmd *cobra.Command, dir string) error {
	if err := b.read(); err != nil {
		return err
	}
	if missing := b.missing(); missing != "" {
		d := &dialog{in: bufio.NewReader(cmd.InOrStdin()), out: cmd.ErrOrStderr()}
		if err := d.complete(&b.setup, cmd.Flags().Changed); err != nil {
			return fmt.Errorf("%w; without questions: want %s", err, missing)
		}
	}
	if b.Port == 0 {
		if err := b.setPort(b.port); err != nil {
			return fmt.Errorf("--port: %w", err)
		}
	}
	if err := b.settle(); err != nil {
		return err
	}
	files, err := b.files()
	if err != nil {
		return err
	}
	return b.install(cmd, dir, files)
}

// read parses the flags that have a form.
func (b *beginning) read() error {
	for _, c := range []struct {
		flag    string
		value   *string
		allowed []string
	}{{"routing-method", &b.Method, methods()}, {"protocol", &b.Protocol, protocols()}, {"plan-source", &b.PlanSource, planSources()}} {
		if err := choose(c.value, *c.value, c.allowed); err != nil {
			return fmt.Errorf("--%s %w", c.flag, err)
		}
	}
	for _, list := range []struct {
		flag   string
		values []string
		add    func(location, value string) error
	}{{"coordinates", b.places, b.addCoordinates}, {"node", b.nodes, b.addMachine}, {"target", b.targets, b.addTarget}} {
		for _, text := range list.values {
			location, value, err := splitPair(text)
			if err == nil {
				err = list.add(location, value)
			}
			if err != nil {
				return fmt.Errorf("--%s %q: %w", list.flag, text, err)
			}
		}
	}
	return nil
}

// install checks the files in a temporary folder, and moves them into dir.
func (b *beginning) install(cmd *cobra.Command, dir string, files []document) (err error) {
	if !b.force {
		if err := absent(dir, files); err != nil {
			return err
		}
	}
	trial, err := os.MkdirTemp("", "meridian-init")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(trial)) }()
	if err := writeAll(trial, files, false); err != nil {
		return err
	}
	if b.Delegation, err = tryOut(cmd.ErrOrStderr(), trial, b.Machines); err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	if err := writeAll(dir, files, b.force); err != nil {
		return err
	}
	var lines [][]any
	for _, f := range files {
		lines = append(lines, []any{filepath.Join(dir, f.name), f.what})
	}
	rows(cmd.OutOrStdout(), nil, lines)
	b.Dir = dir
	return b.next(cmd.OutOrStdout())
}

// tryOut checks every node file in dir, and returns the records for the parent
// zone. Problems are reported with the final names of the files.
func tryOut(w io.Writer, dir string, machines []machine) (delegation []string, err error) {
	reported := map[string]bool{}
	for i := range machines {
		r, err := node.Check(filepath.Join(dir, machines[i].File))
		var problems configs.Problems
		if errors.As(err, &problems) {
			return nil, relativeTo(dir, problems)
		}
		if err != nil {
			return nil, err
		}
		for _, p := range relativeTo(dir, r.Warnings) {
			if !reported[p.Path+p.Message] {
				fmt.Fprintln(w, p)
			}
			reported[p.Path+p.Message] = true
		}
		delegation = append(delegation, r.Delegation...)
	}
	return delegation, nil
}

func relativeTo(dir string, all configs.Problems) configs.Problems {
	for i := range all {
		if name, err := filepath.Rel(dir, all[i].File); err == nil {
			all[i].File = name
		}
	}
	return all
}
