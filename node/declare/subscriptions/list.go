package subscriptions

import (
	"context"
	"slices"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/configs"
	"meridian/gateway/policy/subscription"
)

// Subscriptions lists the subscriptions by name.
func (st *Store) Subscriptions(context.Context) (out api.Subscriptions, err error) {
	live, err := st.opts.Serving()
	if err != nil {
		return out, err
	}
	scopes := scopesOf(live.Service)
	for _, s := range st.index.All() {
		out.Subscriptions = append(out.Subscriptions, describe(s, scopes))
	}
	return out, nil
}

// Subscription describes one subscription.
func (st *Store) Subscription(_ context.Context, name string) (api.Subscription, error) {
	live, err := st.opts.Serving()
	if err != nil {
		return api.Subscription{}, err
	}
	s := *st.current(name)
	if s.Deleted {
		return api.Subscription{}, notFound(name)
	}
	return describe(&s, scopesOf(live.Service)), nil
}

func describe(s *subscription.Subscription, scopes planScopes) api.Subscription {
	_, inPlan := scopes.find(s.Scope.Value)
	out := api.Subscription{
		Name: s.Name, DisplayName: s.DisplayName(), Scope: string(s.Scope.Value), ScopeMissing: !inPlan, State: string(s.StateAt(time.Now)),
		Created: s.Created, By: s.By, Start: s.Start(), Expires: api.Instant(s.Expires),
		PrimaryKeySet: s.Primary.Changed, SecondaryKeySet: s.Secondary.Changed,
	}
	if owner := s.Details.Value.Owner; owner.ID != "" {
		out.Owner = new(api.SubscriptionOwner(owner))
	}
	return out
}

// planScopes holds the scopes that exist in a plan, by their text in lower case.
type planScopes map[string]planScope

type planScope struct {
	scope      subscription.Scope // spelled as in the plan
	checksKeys bool               // at least one of its APIs does
}

func scopesOf(s *configs.Service) planScopes {
	out := planScopes{}
	add := func(scope string, checksKeys bool) {
		key := strings.ToLower(scope)
		out[key] = planScope{subscription.Scope(scope), checksKeys || out[key].checksKeys}
	}
	add("/apis", false)
	for _, p := range s.Products {
		add("/products/"+p.ID, false)
	}
	for i := range s.APIs {
		a := &s.APIs[i]
		add("/apis", a.ChecksKeys())
		add("/apis/"+a.Name, a.ChecksKeys())
		for _, p := range a.Products {
			add("/products/"+p.ID, true)
		}
	}
	return out
}

func (p planScopes) find(scope subscription.Scope) (planScope, bool) {
	found, ok := p[strings.ToLower(string(scope))]
	return found, ok
}

// suggest returns a "did you mean" clause, or "" if no scope is similar.
func (p planScopes) suggest(scope subscription.Scope) string {
	var known []string
	for _, one := range p {
		known = append(known, string(one.scope))
	}
	slices.Sort(known)
	return configs.Meant(string(scope), known)
}
