package admin

import (
	"context"
	"net/http"

	"meridian/admin/api"
)

func (r *routes) addSubscriptions() {
	const shownOnce = "Generated keys are returned only in this response. The result is not stored for a retry with the same Idempotency-Key."
	store := r.sources.Subscriptions
	add(r, spec{
		method: http.MethodGet, path: "/v1/subscriptions", id: "listSubscriptions", summary: "List subscriptions without their keys", role: api.Operator,
	}, func(ctx context.Context, _ *struct{}) (api.Subscriptions, error) { return store.Subscriptions(ctx) })
	add(r, spec{
		method: http.MethodGet, path: "/v1/subscriptions/{name}", id: "getSubscription", summary: "Get a subscription without its keys", role: api.Operator,
	}, func(ctx context.Context, in *NamePath) (api.Subscription, error) {
		return store.Subscription(ctx, in.Name)
	})
	order(r, spec{
		method: http.MethodPost, path: "/v1/subscriptions", id: "createSubscription", summary: "Create a subscription", role: api.Admin,
		unkept: true, detail: shownOnce,
	}, func(in *orderOf[api.NewSubscription]) ordered[api.SubscriptionKeys] {
		do := withArg(store.CreateSubscription, in.Body)
		return ordered[api.SubscriptionKeys]{"subscription/" + in.Body.Name, in.Body.Reason, nil, do}
	})
	order(r, spec{
		method: http.MethodPatch, path: "/v1/subscriptions/{name}", id: "updateSubscription", summary: "Change a subscription", role: api.Admin,
	}, func(in *namedInput[api.SubscriptionSettings]) ordered[api.Change] {
		do := withArgs(store.UpdateSubscription, in.Name, in.Body)
		return ordered[api.Change]{"subscription/" + in.Name, in.Body.Reason, nil, do}
	})
	order(r, spec{
		method: http.MethodPost, path: "/v1/subscriptions/{name}/suspend", id: "suspendSubscription", summary: "Suspend a subscription", role: api.Operator,
		detail: "Both keys are refused until an admin sets the state to active.",
	}, func(in *namedInput[*api.Reason]) ordered[api.Change] {
		do := withArgs(store.UpdateSubscription, in.Name, api.SubscriptionSettings{State: "suspended"})
		return ordered[api.Change]{"subscription/" + in.Name, orNone(in.Body).Reason, orNone(in.Body).Bypass, do}
	})
	order(r, spec{
		method: http.MethodPost, path: "/v1/subscriptions/{name}/rotate", id: "rotateSubscriptionKey", summary: "Replace one key of a subscription", role: api.Admin,
		unkept: true, detail: "The other key stays valid. " + shownOnce,
	}, func(in *namedInput[api.KeyRotation]) ordered[api.SubscriptionKeys] {
		do := withArgs(store.RotateSubscriptionKey, in.Name, in.Body)
		return ordered[api.SubscriptionKeys]{"subscription/" + in.Name, in.Body.Reason, nil, do}
	})
	order(r, spec{
		method: http.MethodDelete, path: "/v1/subscriptions/{name}", id: "deleteSubscription", summary: "Delete a subscription", role: api.Admin,
	}, func(in *deleteInput) ordered[api.Change] {
		do := withArg(store.DeleteSubscription, in.Name)
		return ordered[api.Change]{"subscription/" + in.Name, in.Reason, in.Bypass, do}
	})
}
