package main

import (
	"context"
	"errors"
	"strings"

	"github.com/spf13/cobra"

	"meridian/admin/api"
	"meridian/admin/client"
)

// autoLocation is the argument that removes the override of "profile activate".
const autoLocation = "auto"

func newProfileActivate(a *globalFlags) *cobra.Command {
	var p api.ActivationPatch
	cmd := &cobra.Command{Use: "activate PROFILE LOCATION|auto", Args: cobra.ExactArgs(2)}
	cmd.ValidArgsFunction = func(cmd *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
		var names []string
		switch len(args) {
		case 0:
			names = a.fetchNames(cmd.Context(), namesFrom(withDefaultLimit((*client.Client).Profiles), "profiles[?active].name"))
		case 1:
			profile := func(c *client.Client, ctx context.Context) (api.Profile, error) { return c.Profile(ctx, args[0]) }
			names = append(a.fetchNames(cmd.Context(), namesFrom(profile, "endpoints[].location")), autoLocation)
		}
		return names, cobra.ShellCompDirectiveNoFileComp
	}
	send := func(ctx context.Context, c *client.Client, args []string, t api.ChangeOptions) (api.Change, error) {
		if args[0] == "" || args[1] == "" {
			return api.Change{}, errors.New("PROFILE and LOCATION must not be empty")
		}
		if args[1] != autoLocation {
			p.Location = &args[1]
		}
		return c.PatchActivation(ctx, args[0], p, t)
	}
	ask := confirmation{api.FindingOutOfContact, "nodes of other locations are out of contact", "Continue?"}
	a.guardedMutation(cmd, confirming(cmd, ask, send))
	cmd.Flags().StringVar(&p.For, "for", "", "duration of the override, such as 30m (default: until you set it to auto)")
	return cmd
}

// activationSubject is changeSubject for setting or clearing an active location.
func activationSubject(c *api.Change) string {
	profile := strings.TrimPrefix(c.Object, "profileActivation/")
	if c.Value == "" {
		return "choose the active location of profile " + profile + " automatically"
	}
	return "activate " + locationLabel(c.Value) + " for profile " + profile
}

// roleText describes the role of one of a service's locations. It is empty without singleActive.
func roleText(a *api.ActiveLocation, location string) string {
	switch {
	case a == nil:
		return ""
	case a.NoMajority:
		return "no majority"
	case a.Location == location:
		return "active"
	}
	return "standby"
}
