package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/cobra/doc"

	"meridian/admin/api"
	"meridian/admin/client"
	"meridian/configs"
)

func newLocation(a *adminAccess) *cobra.Command {
	cmd := &cobra.Command{Use: "location", Short: "Locations of the service: see them, take them out of service, add and remove them"}
	cmd.AddCommand(
		verb("list", "All locations: what counts, what the plan says, what operators ordered",
			shows(a, noArgument((*client.Client).Locations), writeLocations)),
		verb("show NAME", "One location: switches, gateways, and what still arrives",
			shows(a, firstArgument((*client.Client).Location), writeLocation)),
		newLocationAdd(a), newLocationRemove(a), newLocationScale(a),
	)
	cmd.AddCommand(a.switches(switchable{
		argument: "NAME", shares: true, disable: "Take a location out of service", enable: "Put a location back into service",
		reset: "Remove the overrides of a location: the plan counts",
		long: "Takes a location out of service, at whichever node is asked: its name servers'\n" +
			"answers leave it out, and requests that still arrive are carried elsewhere.\n" +
			"The exit code is 0 when all reachable nodes serve it (see --wait), 3 when it is\n" +
			"accepted and some do not yet, 1 when it is refused, and 4 when that is unknown.",
		order: func(ctx context.Context, c *client.Client, name string, p api.EndpointPatch, t api.Terms) (api.Change, error) {
			return c.PatchLocation(ctx, name, api.LocationPatch{DisableGateway: isDisabled(p.Status), For: p.For, Share: p.Share}, t)
		},
	})...)
	cmd.AddCommand(newEdits(a, locationKind())...)
	return cmd
}

// isDisabled reports whether a status is Disabled; nil for none.
func isDisabled(status *string) *bool {
	if status == nil {
		return nil
	}
	return new(*status == "Disabled")
}

func writeLocations(w io.Writer, all *api.Locations) {
	tableOf(w, []any{"LOCATION", "NAME", "STATUS", "EFFECTIVE", "PLAN", "INTENT", "WHY"}, all.Locations, func(l *api.Location) []any {
		return slices.Concat([]any{l.ID, l.Name, l.Status}, locationColumns(l), []any{l.Why})
	})
}

// locationColumns are the columns of disableGateway; if the node reports no
// operators' orders, the value in force.
func locationColumns(l *api.Location) []any {
	if len(l.Settings) == 0 {
		return []any{word("disableGateway", strconv.FormatBool(l.DisableGateway)), "-", "-"}
	}
	return columns(l.Settings, "disableGateway")
}

func writeLocation(w io.Writer, l *api.Location) {
	say(w, "%s (%s), %s: %s", l.ID, l.Name, l.Status, l.Why)
	fmt.Fprintf(w, "capacity %s, live nodes %d of %d: %s\n", cmp.Or(number(l.Capacity), "not set"), l.LiveNodes, len(l.Nodes), dash(strings.Join(l.Nodes, " ")))
	writeSettings(w, l.Settings)
	tableOf(w, []any{"NODE", "GATEWAY", "VERDICT", "STATE"}, l.Gateways, func(g *api.Gateway) []any {
		return []any{g.Node, g.Address, gatewayVerdict(g), dash(g.State)}
	})
	if n := l.Arrivals; n != nil {
		fmt.Fprintf(w, "arrivals: %d served, %d relayed, %d refused, last late %s\n", n.Served, n.Relayed, n.Refused, moment(n.LastLate))
		if n.T50 != nil && n.T95 != nil && n.T99 != nil {
			fmt.Fprintf(w, "half of the late requests came within %.0f s after it was disabled, 95 %% within %.0f s, 99 %% within %.0f s\n", *n.T50, *n.T95, *n.T99)
		}
		if n.PastTTL > 0 {
			fmt.Fprintf(w, "%s kept DNS answers for longer than the TTL: %s\n", api.Counted(n.PastTTL, "network"), strings.Join(n.PastFrom, " "))
		}
		fmt.Fprintln(w, n.Text)
	}
}

// gatewayVerdict is the verdict on a gateway, with how far it has warmed up.
func gatewayVerdict(g *api.Gateway) string {
	if g.Warmup == 0 {
		return g.Verdict
	}
	return fmt.Sprintf("%s, warming up, %d/%d", g.Verdict, g.Warmup, api.WarmupSteps)
}

func newLocationAdd(a *adminAccess) *cobra.Command {
	o := api.LocationOrder{}
	disabled := true
	var latitude, longitude float64
	cmd := &cobra.Command{Use: "add NAME", Short: "Add a location to the plan; it starts disabled", Args: cobra.ExactArgs(1)}
	f := cmd.Flags()
	f.StringVar(&o.ID, "id", "", "its id, of letters a to z and digits; follows from the name without")
	f.IntVar(&o.Capacity, "capacity", 0, "nodes it shall have")
	f.StringSliceVar((*[]string)(&o.Zones), "zones", nil, "its zones")
	f.BoolVar(&disabled, "disabled", true, "start out of service")
	f.Float64Var(&latitude, "latitude", 0, "where it is; not needed for well-known cloud regions")
	f.Float64Var(&longitude, "longitude", 0, "where it is")
	cmd.MarkFlagsRequiredTogether("latitude", "longitude")
	return a.order(cmd, func(ctx context.Context, c *client.Client, args []string, t api.Terms) (api.Change, error) {
		o.Name, o.Disabled = args[0], &disabled
		if f.Changed("latitude") {
			o.Latitude, o.Longitude = &latitude, &longitude
		}
		return c.AddLocation(ctx, o, t)
	})
}

func newLocationRemove(a *adminAccess) *cobra.Command {
	now := false
	cmd := a.orderSafe(&cobra.Command{
		Use: "remove NAME", Short: "Take a location out of the plan, once nobody arrives there", Args: cobra.ExactArgs(1),
	}, func(ctx context.Context, c *client.Client, args []string, t api.Terms) (api.Change, error) {
		return c.RemoveLocation(ctx, args[0], now, t)
	})
	cmd.Flags().BoolVar(&now, "now", false, "do not wait until arrivals end")
	return cmd
}

func newLocationScale(a *adminAccess) *cobra.Command {
	return a.order(&cobra.Command{
		Use: "scale NAME N", Short: "Say how many nodes a location shall have", Args: cobra.ExactArgs(2),
	}, func(ctx context.Context, c *client.Client, args []string, t api.Terms) (api.Change, error) {
		n, err := strconv.Atoi(args[1])
		if err != nil || n < 1 {
			return api.Change{}, fmt.Errorf("capacity %q: want a number of nodes from 1", args[1])
		}
		return c.ScaleLocation(ctx, args[0], n, t)
	})
}

// place returns the readable name for the id of a location; it has no blanks,
// so that tables can be split there.
func place(id string) string { return dash(configs.LocationLabel(id)) }

var errNoEndpoint = errors.New("there is no such endpoint")

func newEndpoint(a *adminAccess) *cobra.Command {
	cmd := &cobra.Command{Use: "endpoint", Short: "Endpoints of profiles, as PROFILE/ENDPOINT"}
	cmd.AddCommand(newEndpointList(a), newEndpointShow(a))
	cmd.AddCommand(a.switches(switchable{
		argument: "PROFILE/ENDPOINT", shares: true, disable: "Take an endpoint out of service", enable: "Put an endpoint back into service",
		reset: "Remove the overrides of an endpoint: the plan counts",
		order: func(ctx context.Context, c *client.Client, name string, p api.EndpointPatch, t api.Terms) (api.Change, error) {
			profile, endpoint, err := splitEndpoint(name)
			if err != nil {
				return api.Change{}, err
			}
			return c.PatchEndpoint(ctx, profile, endpoint, p, t)
		},
	})...)
	cmd.AddCommand(newEdits(a, endpointKind())...)
	return cmd
}

// splitEndpoint reads PROFILE/ENDPOINT.
func splitEndpoint(arg string) (profile, endpoint string, err error) {
	profile, endpoint, found := strings.Cut(arg, "/")
	if !found || profile == "" || endpoint == "" {
		return "", "", fmt.Errorf("endpoint %q: want PROFILE/ENDPOINT, such as shop/us", arg)
	}
	return profile, endpoint, nil
}

func newEndpointList(a *adminAccess) *cobra.Command {
	return verb("list PROFILE", "The endpoints of a profile", a.with(func(cmd *cobra.Command, args []string, c *client.Client) error {
		p, err := c.Profile(cmd.Context(), args[0])
		if err != nil {
			return err
		}
		return a.show(cmd.OutOrStdout(), p.Endpoints, func(w io.Writer) {
			tableOf(w, []any{"ENDPOINT", "STATUS", "EFFECTIVE", "PLAN", "INTENT", "WHY"}, p.Endpoints, func(e *api.Endpoint) []any {
				return slices.Concat([]any{p.Name + "/" + e.Name, e.MonitorStatus}, columns(e.Settings, "endpointStatus"), []any{e.Why})
			})
		})
	}))
}

func newEndpointShow(a *adminAccess) *cobra.Command {
	return verb("show PROFILE/ENDPOINT", "One endpoint", a.with(func(cmd *cobra.Command, args []string, c *client.Client) error {
		profile, name, err := splitEndpoint(args[0])
		if err != nil {
			return err
		}
		p, err := c.Profile(cmd.Context(), profile)
		if err != nil {
			return err
		}
		for i := range p.Endpoints {
			if e := &p.Endpoints[i]; e.Name == name {
				return a.show(cmd.OutOrStdout(), e, func(w io.Writer) {
					fmt.Fprintf(w, "%s/%s %s, %s: %s\n", profile, name, targetOf(e), e.MonitorStatus, e.Why)
					writeSettings(w, e.Settings)
				})
			}
		}
		return fmt.Errorf("endpoint %q: %w in profile %s", name, errNoEndpoint, profile)
	}))
}

func newProfile(a *adminAccess) *cobra.Command {
	cmd := &cobra.Command{Use: "profile", Short: "Profiles: see them, switch them"}
	cmd.AddCommand(
		verb("list", "All profiles", shows(a, noArgument(newest((*client.Client).Profiles)), writeProfiles)),
		verb("show NAME", "One profile with its endpoints", shows(a, firstArgument((*client.Client).Profile), writeProfile)),
	)
	cmd.AddCommand(a.switches(switchable{
		argument: "NAME", disable: "Switch a profile off: its name is answered by nothing", enable: "Switch a profile on again",
		reset: "Remove the overrides of a profile: the plan counts",
		order: func(ctx context.Context, c *client.Client, name string, p api.EndpointPatch, t api.Terms) (api.Change, error) {
			return c.PatchProfile(ctx, name, api.ProfilePatch{Status: p.Status, For: p.For}, t)
		},
	})...)
	cmd.AddCommand(newEdits(a, profileKind())...)
	return cmd
}

func writeProfiles(w io.Writer, all *api.Profiles) {
	tableOf(w, []any{"PROFILE", "METHOD", "TTL", "STATUS", "SERVING", "WHY"}, all.Profiles, func(p *api.Profile) []any {
		return []any{p.Name, p.Method, p.TTL, p.MonitorStatus, p.Serving, p.Why}
	})
}

func writeProfile(w io.Writer, p *api.Profile) {
	fmt.Fprintf(w, "%s %s, ttl %d, %s, serving %s\n", p.FQDN, p.Method, p.TTL, p.MonitorStatus, p.Serving)
	if f := p.Failover; f != nil {
		fmt.Fprintf(w, "a dead endpoint is left after %.0f to %.0f s by new answers, %.0f to %.0f s by clients with caches\n",
			f.DetectionBest, f.DetectionWorst, f.ClientsBest, f.ClientsWorst)
	}
	writeSettings(w, p.Settings)
	tableOf(w, []any{"ENDPOINT", "TARGET", "STATUS", "TIER", "CANDIDATE", "WHY"}, p.Endpoints, func(e *api.Endpoint) []any {
		return []any{e.Name, targetOf(e), e.MonitorStatus, e.Tier, e.Candidate, e.Why}
	})
}

// targetOf returns the target of an endpoint.
func targetOf(e *api.Endpoint) string {
	if e.Location != "" {
		return place(e.Location)
	}
	return e.Target + e.Profile
}

// newShare writes the files that are installed beside the binary. Packages are
// built with it, so it is no verb for operators.
func newShare() *cobra.Command {
	return &cobra.Command{
		Use: "share FOLDER", Short: "Write manual pages and completions, laid out as under /usr/share", Args: cobra.ExactArgs(1), Hidden: true,
		RunE: func(cmd *cobra.Command, args []string) error { return writeShare(cmd.Root(), args[0]) },
	}
}

func writeShare(root *cobra.Command, dir string) error {
	man := filepath.Join(dir, "man", "man1")
	errs := []error{os.MkdirAll(man, 0o755)}
	root.DisableAutoGenTag = true // it would add a date, which differs between builds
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

// settingOf returns an object's setting of this name; nil if there is none.
func settingOf(all []api.Setting, property string) *api.Setting {
	for i := range all {
		if all[i].Property == property {
			return &all[i]
		}
	}
	return nil
}

// columns returns the cells EFFECTIVE, PLAN and INTENT of a setting.
func columns(all []api.Setting, property string) []any {
	s := settingOf(all, property)
	if s == nil {
		return []any{"-", "-", "-"}
	}
	effective := word(property, s.Effective)
	orders := settingLines(s)
	if shed := settingOf(all, "shed"); shed != nil && len(shed.Layers) > 0 {
		effective += ", " + word("shed", shed.Effective)
		orders = append(orders, settingLines(shed)...)
	}
	return []any{effective, dash(word(property, s.Plan)), dash(strings.Join(orders, "; "))}
}

// settingLines describes the value in force, and those that are on hold.
func settingLines(s *api.Setting) (out []string) {
	if s.Intent != nil {
		out = append(out, describe(s.Property, s.Intent))
	}
	for i := range s.Layers {
		if s.Layers[i].Held != "" {
			out = append(out, "HELD: "+describe(s.Property, &s.Layers[i]))
		}
	}
	return out
}

// word formats a setting's value for people.
func word(property, value string) string {
	switch property + " " + value {
	case "disableGateway true":
		return "disabled"
	case "disableGateway false":
		return "enabled"
	case "frozen true":
		return "frozen"
	}
	if parts, err := strconv.Atoi(value); property == "shed" && err == nil {
		return fmt.Sprintf("%.4g%% sent elsewhere", float64(parts)/api.Shares*100)
	}
	return value
}

// describe formats an operator's order for a setting: by whom, why and until
// when.
func describe(property string, i *api.Intent) string {
	text := word(property, i.Value) + " by " + i.By
	if i.Layer != "standing" {
		text += " (" + i.Layer + ")"
	}
	if i.Reason != "" {
		text += fmt.Sprintf(" %q", i.Reason)
	}
	if i.Until != nil {
		text += " until " + moment(i.Until)
	}
	return text
}

// writeSettings writes all operators' orders for an object.
func writeSettings(w io.Writer, all []api.Setting) {
	var lines [][]any
	for i := range all {
		s := &all[i]
		if s.Property == "shed" && len(s.Layers) == 0 {
			continue
		}
		lines = append(lines, []any{s.Property, word(s.Property, s.Effective), dash(word(s.Property, s.Plan)), ""})
		for k := range s.Layers {
			in := &s.Layers[k]
			text := describe(s.Property, in) + ", at " + in.Node + " " + moment(&in.At)
			if in.Held != "" {
				text += ", HELD: " + in.Held
			}
			if len(in.Conflict) > 0 {
				text += ", CONFLICT with " + strings.Join(in.Conflict, " ")
			}
			lines = append(lines, []any{"", "", "", text})
		}
	}
	if len(lines) > 0 {
		rows(w, []any{"SWITCH", "EFFECTIVE", "PLAN", "INTENT"}, lines)
	}
}

func dash(s string) string { return cmp.Or(s, "-") }

// number formats a number; empty for 0.
func number(n int) string {
	if n == 0 {
		return ""
	}
	return strconv.Itoa(n)
}
