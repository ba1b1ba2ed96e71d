package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"meridian/admin/api"
	"meridian/admin/client"
	"meridian/cmd/meridian/output"
	"meridian/cmd/meridian/policytest"
)

func newSubscription(a *globalFlags) *cobra.Command {
	return group("subscription",
		subcommand("list", runQuery(a, noArgument((*client.Client).Subscriptions), writeSubscriptions)),
		subcommand("show NAME", runQuery(a, firstArgument((*client.Client).Subscription), writeSubscription)),
		newSubscriptionCreate(a), newSubscriptionUpdate(a), newSubscriptionRotate(a),
		a.guardedMutation(command("suspend NAME"), mutateNamed((*client.Client).SuspendSubscription)),
		a.mutation(command("activate NAME"), func(ctx context.Context, c *client.Client, args []string, t api.ChangeOptions) (api.Change, error) {
			return c.UpdateSubscription(ctx, args[0], api.SubscriptionSettings{State: "active"}, t)
		}),
		a.mutation(command("delete NAME"), mutateNamed((*client.Client).DeleteSubscription)),
	)
}

func scopeText(s *api.Subscription) string {
	if s.ScopeMissing {
		return s.Scope + " (not in the plan)"
	}
	return s.Scope
}

func writeSubscriptions(w io.Writer, all *api.Subscriptions) {
	output.Table(w, []any{"SUBSCRIPTION", "SCOPE", "STATE", "OWNER", "CREATED", "EXPIRES"}, all.Subscriptions, func(s *api.Subscription) []any {
		owner := "-"
		if s.Owner != nil {
			owner = s.Owner.ID
		}
		return []any{s.Name, scopeText(s), s.State, owner, formatTime(&s.Created), formatTime(s.Expires)}
	})
}

func writeSubscription(w io.Writer, s *api.Subscription) {
	line := func(label, value string) { fmt.Fprintf(w, "%-19s%s\n", label, orDash(value)) }
	line("subscription", s.Name)
	line("display name", s.DisplayName)
	line("scope", scopeText(s))
	line("state", s.State)
	line("created", formatTime(&s.Created)+" by "+api.DescribeCaller(s.By))
	line("quotas start", formatTime(&s.Start))
	line("expires", formatTime(s.Expires))
	line("primary key set", formatTime(&s.PrimaryKeySet))
	line("secondary key set", formatTime(&s.SecondaryKeySet))
	if o := s.Owner; o != nil {
		line("owner", o.ID)
		line("owner name", strings.TrimSpace(o.FirstName+" "+o.LastName))
		line("owner email", o.Email)
		line("owner groups", strings.Join(o.Groups, ", "))
		line("owner note", o.Note)
	}
}

func addOwnerFlags(cmd *cobra.Command, o *api.SubscriptionOwner) {
	f := cmd.Flags()
	f.StringVar(&o.ID, "owner", "", "ID of the user who owns the subscription, as returned by context.User.Id")
	f.StringVar(&o.Email, "owner-email", "", "email address of the owner")
	f.StringVar(&o.FirstName, "owner-first-name", "", "first name of the owner")
	f.StringVar(&o.LastName, "owner-last-name", "", "last name of the owner")
	f.StringVar(&o.Note, "owner-note", "", "note about the owner")
	f.StringSliceVar(&o.Groups, "owner-groups", nil, "groups that the owner belongs to")
}

// subscriptionFlags holds the flags that "subscription create" and "update" share.
type subscriptionFlags struct {
	values       api.SubscriptionSettings
	product, api string
	owner        api.SubscriptionOwner
}

func (s *subscriptionFlags) addFlags(cmd *cobra.Command, a *globalFlags) {
	f := cmd.Flags()
	f.StringVar(&s.product, "product", "", "give access to the APIs of this product")
	f.StringVar(&s.api, "api", "", "give access to this API")
	f.StringVar(&s.values.Scope, "scope", "", "scope as Azure writes it: /products/NAME, /apis/NAME, or /apis for all APIs")
	f.StringVar(&s.values.State, "state", "", "state: active, submitted, suspended, expired, rejected or cancelled")
	f.StringVar(&s.values.DisplayName, "display-name", "", "human-readable name, as returned by context.Subscription.Name")
	f.StringVar(&s.values.Start, "start", "", "date or RFC 3339 time from which quota periods are counted")
	f.StringVar(&s.values.Expires, "expires", "", "date or RFC 3339 time from which the keys are refused, or \"never\"")
	addOwnerFlags(cmd, &s.owner)
	states := []string{"active", "submitted", "suspended", "expired", "rejected", "cancelled"}
	_ = cmd.RegisterFlagCompletionFunc("state", cobra.FixedCompletions(states, cobra.ShellCompDirectiveNoFileComp))
	for flag, path := range map[string]string{"api": "apis[].name", "product": "sort(apis[].products[])"} {
		_ = cmd.RegisterFlagCompletionFunc(flag, func(cmd *cobra.Command, _ []string, _ string) ([]string, cobra.ShellCompDirective) {
			return slices.Compact(a.fetchNames(cmd.Context(), namesFrom((*client.Client).APIs, path))), cobra.ShellCompDirectiveNoFileComp
		})
	}
}

func (s *subscriptionFlags) settings(cmd *cobra.Command) (api.SubscriptionSettings, error) {
	out := s.values
	for prefix, name := range map[string]string{"/products/": s.product, "/apis/": s.api} {
		if name == "" {
			continue
		}
		if out.Scope != "" {
			return out, errors.New("use only one of --product, --api and --scope")
		}
		out.Scope = prefix + name
	}
	if cmd.Flags().Changed("owner") {
		out.Owner = &s.owner
	}
	return out, policytest.CheckOwner(s.owner)
}

func newSubscriptionCreate(a *globalFlags) *cobra.Command {
	flags := &subscriptionFlags{}
	var file string
	cmd := command("create NAME")
	send := func(
		ctx context.Context, c *client.Client, args []string, t api.ChangeOptions,
	) (none api.SubscriptionKeys, err error) {
		body := api.NewSubscription{Name: args[0]}
		if body.SubscriptionSettings, err = flags.settings(cmd); err != nil {
			return none, err
		}
		if body.Scope == "" {
			return none, errors.New("subscription create requires --product, --api or --scope")
		}
		if body.PrimaryKey, body.SecondaryKey, err = readKeys(cmd.InOrStdin(), file); err != nil {
			return none, err
		}
		return c.CreateSubscription(ctx, body, t)
	}
	flags.addFlags(cmd, a)
	cmd.Flags().StringVar(&file, "key-file", "", "use the existing keys in this file, or - for standard input")
	return generating(a, cmd, send, keyLines)
}

func newSubscriptionUpdate(a *globalFlags) *cobra.Command {
	flags := &subscriptionFlags{}
	cmd := command("update NAME")
	flags.addFlags(cmd, a)
	return a.mutation(cmd, func(ctx context.Context, c *client.Client, args []string, t api.ChangeOptions) (api.Change, error) {
		settings, err := flags.settings(cmd)
		if err != nil {
			return api.Change{}, err
		}
		return c.UpdateSubscription(ctx, args[0], settings, t)
	})
}

func newSubscriptionRotate(a *globalFlags) *cobra.Command {
	var file string
	var primary, secondary bool
	cmd := command("rotate NAME")
	send := func(
		ctx context.Context, c *client.Client, args []string, t api.ChangeOptions,
	) (none api.SubscriptionKeys, err error) {
		if primary == secondary {
			return none, errors.New("subscription rotate requires either --primary or --secondary")
		}
		key, extra, err := readKeys(cmd.InOrStdin(), file)
		if err != nil {
			return none, err
		}
		if extra != "" {
			return none, fmt.Errorf("--key-file %s: must contain only the new key, but has two keys", file)
		}
		body := api.KeyRotation{Key: "primary", Value: key}
		if secondary {
			body.Key = "secondary"
		}
		return c.RotateSubscriptionKey(ctx, args[0], body, t)
	}
	cmd.Flags().BoolVar(&primary, "primary", false, "replace the primary key")
	cmd.Flags().BoolVar(&secondary, "secondary", false, "replace the secondary key")
	cmd.Flags().StringVar(&file, "key-file", "", "use the key in this file instead of generating one, or - for standard input")
	return generating(a, cmd, send, keyLines)
}

// keyLines returns the generated keys, one per line.
func keyLines(keys *api.SubscriptionKeys) string {
	return strings.TrimSpace(keys.PrimaryKey + "\n" + keys.SecondaryKey)
}

// readKeys reads the value of --key-file: one or two keys separated by white space, or the
// JSON that Azure's listSecrets returns. Errors do not quote the content.
func readKeys(stdin io.Reader, file string) (primary, secondary string, err error) {
	path := file
	switch file {
	case "":
		return "", "", nil
	case "-":
		path = ""
	}
	data, err := readSecret(stdin, path)
	if err != nil {
		return "", "", err
	}
	data, _ = secretText(data)
	var keys struct{ PrimaryKey, SecondaryKey string }
	switch words := strings.Fields(string(data)); {
	case len(words) > 0 && strings.HasPrefix(words[0], "{"):
		if json.Unmarshal(data, &keys) == nil && keys.PrimaryKey != "" {
			return keys.PrimaryKey, keys.SecondaryKey, nil
		}
	case len(words) == 1:
		return words[0], "", nil
	case len(words) == 2:
		return words[0], words[1], nil
	}
	return "", "", fmt.Errorf("--key-file %s: must contain one or two keys on separate lines, or a JSON object with primaryKey and secondaryKey", file)
}
