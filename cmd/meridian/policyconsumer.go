package main

import (
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"meridian/gateway/policy"
	"meridian/gateway/policy/subscription"
)

// policyConsumer holds the flags of "policy test" that describe the caller.
type policyConsumer struct {
	subscription, name, product, keyError string
	owner                                 ownerFlags
}

func (c *policyConsumer) addFlags(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringVar(&c.subscription, "subscription", "", "name of the request's subscription, as returned by context.Subscription.Id")
	f.StringVar(&c.name, "subscription-display-name", "", "value of context.Subscription.Name (default: the value of --subscription)")
	f.StringVar(&c.product, "product", "", "name of the request's product, as returned by context.Product.Id and Name")
	f.StringVar(&c.keyError, "key-error", "", "simulate a subscription key that is \"missing\" or \"invalid\"; only the on-error section runs")
	c.owner.addFlags(cmd)
}

func (c *policyConsumer) consumer() (policy.TestConsumer, error) {
	reason, known := map[string]string{"": "", "missing": policy.ReasonKeyNotFound, "invalid": policy.ReasonKeyInvalid}[c.keyError]
	out := policy.TestConsumer{Product: c.product, KeyError: reason}
	switch {
	case !known:
		return out, fmt.Errorf("invalid --key-error %q: must be missing or invalid", c.keyError)
	case reason != "" && c.subscription+c.product != "":
		return out, errors.New("--key-error cannot be combined with --subscription or --product")
	case c.subscription != "":
		out.Subscription = &subscription.Subscription{Name: c.subscription, Created: time.Now().UTC()}
		out.Subscription.Details.Value = subscription.Details{DisplayName: c.name, Owner: subscription.Owner(c.owner)}
		out.Subscription.Secondary.Value = subscription.HashOf(c.subscription)
	case c.owner.ID+c.name != "":
		return out, errors.New("--owner and --subscription-display-name require --subscription")
	}
	return out, c.owner.check()
}
