package admin

import (
	"context"
	"net/http"

	"meridian/admin/api"
)

// subscriptionInput is the input of an operation that changes an existing subscription.
type subscriptionInput[B any] struct {
	MutationParams
	NamePath
	Body B
}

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
		return ordered[api.SubscriptionKeys]{"subscription/" + in.Body.Name, in.Body.Reason, nil, func(ctx context.Context, t api.ChangeOptions) (api.SubscriptionKeys, error) {
			return store.CreateSubscription(ctx, in.Body, t)
		}}
	})
	order(r, spec{
		method: http.MethodPatch, path: "/v1/subscriptions/{name}", id: "updateSubscription", summary: "Change a subscription", role: api.Admin,
	}, func(in *subscriptionInput[api.SubscriptionSettings]) ordered[api.Change] {
		return ordered[api.Change]{"subscription/" + in.Name, in.Body.Reason, nil, func(ctx context.Context, t api.ChangeOptions) (api.Change, error) {
			return store.UpdateSubscription(ctx, in.Name, in.Body, t)
		}}
	})
	order(r, spec{
		method: http.MethodPost, path: "/v1/subscriptions/{name}/suspend", id: "suspendSubscription", summary: "Suspend a subscription", role: api.Operator,
		detail: "Both keys are refused until an admin sets the state to active.",
	}, func(in *subscriptionInput[*api.Reason]) ordered[api.Change] {
		return ordered[api.Change]{"subscription/" + in.Name, orNone(in.Body).Reason, orNone(in.Body).Bypass, func(ctx context.Context, t api.ChangeOptions) (api.Change, error) {
			return store.UpdateSubscription(ctx, in.Name, api.SubscriptionSettings{State: "suspended"}, t)
		}}
	})
	order(r, spec{
		method: http.MethodPost, path: "/v1/subscriptions/{name}/rotate", id: "rotateSubscriptionKey", summary: "Replace one key of a subscription", role: api.Admin,
		unkept: true, detail: "The other key stays valid. " + shownOnce,
	}, func(in *subscriptionInput[api.KeyRotation]) ordered[api.SubscriptionKeys] {
		return ordered[api.SubscriptionKeys]{"subscription/" + in.Name, in.Body.Reason, nil, func(ctx context.Context, t api.ChangeOptions) (api.SubscriptionKeys, error) {
			return store.RotateSubscriptionKey(ctx, in.Name, in.Body, t)
		}}
	})
	order(r, spec{
		method: http.MethodDelete, path: "/v1/subscriptions/{name}", id: "deleteSubscription", summary: "Delete a subscription", role: api.Admin,
	}, func(in *deleteInput) ordered[api.Change] {
		return ordered[api.Change]{"subscription/" + in.Name, in.Reason, in.Bypass, func(ctx context.Context, t api.ChangeOptions) (api.Change, error) {
			return store.DeleteSubscription(ctx, in.Name, t)
		}}
	})
}
