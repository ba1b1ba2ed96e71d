package subscriptions

import (
	"cmp"
	"context"
	"time"

	"meridian/admin/api"
	"meridian/gateway/policy/subscription"
)

// CreateSubscription creates a subscription and returns the keys that it has generated.
func (st *Store) CreateSubscription(ctx context.Context, in api.NewSubscription, t api.ChangeOptions) (out api.SubscriptionKeys, err error) {
	out.Change, err = st.commit(ctx, in.Name, t, func(s *subscription.Subscription, change *api.Change) (err error) {
		switch {
		case !s.Deleted:
			return api.Errorf(api.Conflict, "subscription %q already exists; rotate its keys, or choose another name", in.Name)
		case st.index.Len() >= Max:
			return api.Errorf(api.Conflict, "the limit of %d subscriptions has been reached; delete some that are no longer used", Max)
		case in.Scope == "":
			return api.Errorf(api.Invalid, "scope is required, and must be /products/NAME, /apis/NAME or /apis")
		}
		s.Deleted, s.Created, s.By, s.State = false, subscription.After(s.Created, change.At), t.By, subscription.Active
		if out.PrimaryKey, err = st.setKey(&s.Primary, "primary", in.PrimaryKey, change); err != nil {
			return err
		}
		if out.SecondaryKey, err = st.setKey(&s.Secondary, "secondary", in.SecondaryKey, change); err != nil {
			return err
		}
		return st.apply(s, &in.SubscriptionSettings, change)
	})
	return out, err
}

// UpdateSubscription changes the settings that are present in a request.
func (st *Store) UpdateSubscription(ctx context.Context, name string, in api.SubscriptionSettings, t api.ChangeOptions) (api.Change, error) {
	return st.commit(ctx, name, t, existing(func(s *subscription.Subscription, change *api.Change) error {
		if in == (api.SubscriptionSettings{Reason: in.Reason}) {
			return api.Errorf(api.Invalid, "nothing to change; give a scope, state, display name, owner, start or expiry")
		}
		return st.apply(s, &in, change)
	}))
}

// RotateSubscriptionKey replaces one key. The other key stays valid.
func (st *Store) RotateSubscriptionKey(ctx context.Context, name string, in api.KeyRotation, t api.ChangeOptions) (out api.SubscriptionKeys, err error) {
	out.Change, err = st.commit(ctx, name, t, existing(func(s *subscription.Subscription, change *api.Change) (err error) {
		change.Property, change.Value = in.Key+"Key", "replaced"
		if in.Key == "primary" {
			out.PrimaryKey, err = st.setKey(&s.Primary, in.Key, in.Value, change)
		} else {
			out.SecondaryKey, err = st.setKey(&s.Secondary, in.Key, in.Value, change)
		}
		return err
	}))
	return out, err
}

// DeleteSubscription deletes a subscription on all nodes.
func (st *Store) DeleteSubscription(ctx context.Context, name string, t api.ChangeOptions) (api.Change, error) {
	return st.commit(ctx, name, t, existing(func(s *subscription.Subscription, _ *api.Change) error {
		s.Delete()
		return nil
	}))
}

// existing makes an edit fail if the subscription does not exist.
func existing(edit editFunc) editFunc {
	return func(s *subscription.Subscription, change *api.Change) error {
		if s.Deleted {
			return notFound(s.Name)
		}
		return edit(s, change)
	}
}

func notFound(name string) error {
	return api.Errorf(api.NotFound, "subscription %q does not exist", name)
}

// setKey sets a key to the supplied value, or generates one if that is empty. It returns
// the key only if the caller has to be shown it.
func (st *Store) setKey(field *subscription.Field[subscription.Hash], which, supplied string, change *api.Change) (generated string, err error) {
	key := cmp.Or(supplied, subscription.NewKey())
	if err := subscription.CheckKey(key); err != nil {
		return "", api.Errorf(api.Invalid, "%s key: %v", which, err)
	}
	if other, _ := st.Index().Find(key); other != nil {
		return "", api.Errorf(api.Conflict, "%s key: subscription %q already uses this key", which, other.Name)
	}
	field.Set(subscription.HashOf(key), change.At)
	if supplied != "" || change.DryRun {
		return "", nil
	}
	return key, nil
}

// apply copies the settings that are present to s.
func (st *Store) apply(s *subscription.Subscription, in *api.SubscriptionSettings, change *api.Change) (err error) {
	if in.Scope != "" {
		if err := st.setScope(s, in.Scope, change); err != nil {
			return err
		}
	}
	if in.State != "" {
		s.State, change.Property, change.Value = subscription.State(in.State), "state", in.State
	}
	if in.Expires == "never" {
		s.Expires = time.Time{}
	} else if in.Expires != "" {
		if s.Expires, err = parseTime("expiresAt", in.Expires); err != nil {
			return err
		}
	}
	if s.StateAt(time.Now) != s.State {
		change.Notes = append(change.Notes, "the keys are refused, because the subscription expired at "+s.Expires.Format(time.RFC3339))
	}
	return setDetails(s, in, change.At)
}

func (st *Store) setScope(s *subscription.Subscription, text string, change *api.Change) error {
	scope, err := subscription.ParseScope(text)
	if err != nil {
		return api.Errorf(api.Invalid, "%v", err)
	}
	live, err := st.opts.Serving()
	if err != nil {
		return err
	}
	scopes := scopesOf(live.Service)
	found, ok := scopes.find(scope)
	if !ok {
		return api.Errorf(api.Invalid, "scope %q: the active plan has no such product or API%s", scope, scopes.suggest(scope))
	}
	if !found.checksKeys {
		change.Notes = append(change.Notes, "no API in this scope checks keys yet; set subscriptionRequired: true in the service document")
	}
	s.Scope.Set(found.scope, change.At)
	change.Property, change.Value = "scope", string(found.scope)
	return nil
}

func setDetails(s *subscription.Subscription, in *api.SubscriptionSettings, now time.Time) (err error) {
	if in.DisplayName == "" && in.Owner == nil && in.Start == "" {
		return nil
	}
	details := s.Details.Value
	details.DisplayName = cmp.Or(in.DisplayName, details.DisplayName)
	if in.Owner != nil {
		details.Owner = subscription.Owner(*in.Owner)
	}
	if in.Start != "" {
		details.Start, err = parseTime("startsAt", in.Start)
	}
	s.Details.Set(details, now)
	return err
}

// parseTime parses an RFC 3339 time, or a date, which means midnight UTC.
func parseTime(field, text string) (time.Time, error) {
	for _, layout := range []string{time.RFC3339, time.DateOnly} {
		if t, err := time.Parse(layout, text); err == nil && t.Year() >= 1970 && t.UTC().Year() <= 9999 {
			return t.UTC(), nil
		}
	}
	return time.Time{}, api.Errorf(api.Invalid, "%s %q: must be a date such as 2030-01-31 or a time such as 2030-01-31T12:00:00Z, in 1970 or later", field, text)
}
