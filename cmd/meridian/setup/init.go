package setup

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"os"
	"path/filepath"
	"strings"

	"meridian/cmd/meridian/localplan"
	"meridian/cmd/meridian/output"
	"meridian/configs/yamldoc"
	"meridian/node"
)

// Init holds the flags of `meridian init`.
type Init struct {
	Installation
	NodeFlags, TargetFlags, BackendFlags []string // LOCATION=VALUE
	CoordinateFlags, ClusterAddressFlags []string // LOCATION=VALUE
	PortFlag, ImageFlag, Witness, From   string
	Force                                bool
	HasFlag                              func(name string) bool // reports whether the user has passed a flag

	In       io.Reader // replies to questions
	Out, Err io.Writer
}

// ChoiceFlag is a flag that accepts one of a few values.
type ChoiceFlag struct {
	Flag    string
	value   *string
	Allowed []string
}

// Choices lists the flags with fixed values.
func (c *Init) Choices() []ChoiceFlag {
	return []ChoiceFlag{
		{"routing-method", &c.Method, methods()},
		{"tied-to-region", &c.TiedToRegion, []string{"yes", "no"}},
		{"protocol", &c.Protocol, protocols()},
		{"plan-source", &c.PlanSource, []string{"file", "api"}},
		{"tls", &c.TLS, tlsSources()},
		{"dashboard", &c.Dashboard, []string{DashboardLoopback, dashboardHTTPS}},
	}
}

// Run asks for missing settings, writes the files and prints the next steps.
func (c *Init) Run() (err error) {
	if c.HasFlag("from") {
		if c.Source, err = localplan.OpenImportTarget(filepath.Join(c.From, "service.yaml")); err != nil {
			return fmt.Errorf("--from: %w", err)
		}
		defer c.Source.Close()
		if err := c.adoptSource(); err != nil {
			return err
		}
	}
	if err := c.Complete(); err != nil {
		return err
	}
	c.warnAboutSource()
	c.warnAboutPrivateTargets()
	output.UnwrappedLines(c.Err, "warning: ", c.warnings)
	files, err := c.files()
	if err != nil {
		return err
	}
	return c.install(files)
}

func (c *Init) warnAboutPrivateTargets() {
	for _, server := range c.servers() {
		for text := range strings.SplitSeq(server, familySeparator) {
			if a, err := netip.ParseAddr(text); err == nil && a.IsPrivate() && !c.Gateways {
				c.warnings = append(c.warnings, "DNS will answer with the private address "+text+
					", which clients on the Internet cannot reach; for them, use a public address, or gateways (--backend)")
			}
		}
	}
}

// Complete fills in the Installation from the flags and from the replies to questions.
func (c *Init) Complete() error {
	if err := c.parseFlags(); err != nil {
		return err
	}
	if err := c.checkUnusedFlags(c.HasFlag); err != nil {
		return err
	}
	c.wantsWitness = c.HasFlag("witness")
	if missing := c.missing(); missing != "" {
		p := &prompter{in: bufio.NewReader(c.In), Init: c}
		if err := p.complete(); err != nil {
			return fmt.Errorf("%w; to run without prompts, pass %s", err, missing)
		}
	}
	if c.Port == 0 && !c.hasOnlyURLs() {
		if err := c.setPort(c.PortFlag); err != nil {
			return fmt.Errorf("--port: %w", err)
		}
	}
	if c.wantsWitness {
		if err := c.addWitness(c.Witness); err != nil {
			return fmt.Errorf("--witness %q: %w", c.Witness, err)
		}
	}
	return c.finish()
}

// parseFlags checks the values of the flags and stores them in the setup.
func (c *Init) parseFlags() error {
	for _, choice := range c.Choices() {
		if !c.HasFlag(choice.Flag) {
			continue
		}
		if err := choose(choice.value, *choice.value, choice.Allowed); err != nil {
			return fmt.Errorf("--%s: %w", choice.Flag, err)
		}
	}
	if c.Gateways = c.Gateways || len(c.BackendFlags) > 0; c.Gateways && len(c.TargetFlags) > 0 {
		return errors.New("--target and --backend cannot be combined, because DNS would send some clients directly to the targets, " +
			"bypassing the gateways; use the same flag for all of your servers")
	}
	if err := c.parseKubernetesFlags(); err != nil {
		return err
	}
	c.inferTLS()
	for _, list := range []struct {
		flag   string
		values []string
		add    func(at *site, value string) error
	}{
		{"coordinates", c.CoordinateFlags, c.addCoordinates},
		{"node", c.NodeFlags, c.addMachine},
		{"target", c.TargetFlags, c.addOwnServer},
		{"backend", c.BackendFlags, c.addServer},
		{"cluster-address", c.ClusterAddressFlags, c.addClusterAddress},
	} {
		for _, text := range list.values {
			location, value, err := splitPair(text)
			if err == nil {
				err = c.addTo(location, list.add, value)
			}
			if err != nil {
				return fmt.Errorf("--%s %q: %w", list.flag, text, err)
			}
		}
	}
	return nil
}

// install checks the files in a temporary directory, so that nothing is written if
// they are invalid. Then it writes them and prints the next steps.
func (c *Init) install(files []generatedFile) (err error) {
	if !c.Force {
		if err := checkAbsent(c.Dir, files); err != nil {
			return err
		}
	}
	temp, err := os.MkdirTemp("", "meridian-init")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(temp)) }()
	if err := writeFiles(temp, files, c.includeDirs()...); err != nil {
		return err
	}
	if c.Delegation, err = checkFiles(c.Err, temp, c.filesToCheck()); err != nil {
		return err
	}
	if err := c.save(files); err != nil {
		return err
	}
	var lines [][]any
	for _, f := range files {
		if f.description != "" {
			lines = append(lines, []any{filepath.Join(c.Dir, f.name), f.description})
		}
	}
	output.Rows(c.Out, nil, lines)
	return c.printNextSteps(c.Out, files)
}

// filesToCheck returns the node files, or the service document if there are none.
func (s *Installation) filesToCheck() (names []string) {
	if s.Kubernetes {
		return []string{"service.yaml"}
	}
	for _, m := range s.Machines {
		names = append(names, m.File)
	}
	return names
}

// checkFiles checks the named files in dir, prints the warnings, and returns the
// records for the parent zone.
func checkFiles(w io.Writer, dir string, names []string) (delegation []string, err error) {
	reported := map[string]bool{}
	for _, name := range names {
		r, err := node.Check(filepath.Join(dir, name))
		if problems, ok := errors.AsType[yamldoc.Problems](err); ok {
			return nil, relativeTo(dir, problems)
		}
		if err != nil {
			return nil, err
		}
		for _, p := range relativeTo(dir, r.Warnings) {
			if p.Path == "certificates" { // a name that the gateways would have no certificate for
				return nil, errors.New("--tls acme only works for public domain names; change --zone or --hostname, or use --tls private-ca or --tls files")
			}
			if !reported[p.Path+p.Message] {
				fmt.Fprintln(w, p)
			}
			reported[p.Path+p.Message] = true
		}
		delegation = append(delegation, r.Delegation...)
	}
	return delegation, nil
}

// relativeTo removes dir from the file names of problems.
func relativeTo(dir string, all yamldoc.Problems) yamldoc.Problems {
	for i := range all {
		if name, err := filepath.Rel(dir, all[i].File); err == nil {
			all[i].File = name
		}
	}
	return all
}
