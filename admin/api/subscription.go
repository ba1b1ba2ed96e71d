package api

import "time"

// Subscription describes a subscription, without its keys.
type Subscription struct {
	Name            string             `json:"name" example:"fabrikam"`
	DisplayName     string             `json:"displayName"`
	Scope           string             `json:"scope" doc:"/products/NAME, /apis/NAME, or /apis for all APIs" example:"/products/gold"`
	ScopeMissing    bool               `json:"scopeMissing,omitempty" doc:"Whether the product or API is missing from the active plan"`
	State           string             `json:"state" enum:"active,submitted,suspended,expired,rejected,cancelled" doc:"Only the keys of an active subscription are accepted"`
	Owner           *SubscriptionOwner `json:"owner,omitempty"`
	Created         time.Time          `json:"createdAt"`
	By              string             `json:"by" doc:"Caller who created the subscription"`
	Start           time.Time          `json:"startsAt" doc:"Time from which quota periods are counted"`
	Expires         *time.Time         `json:"expiresAt,omitempty"`
	PrimaryKeySet   time.Time          `json:"primaryKeySetAt"`
	SecondaryKeySet time.Time          `json:"secondaryKeySetAt"`
}

// Subscriptions lists subscriptions by name.
type Subscriptions struct {
	Subscriptions List[Subscription] `json:"subscriptions" nullable:"false"`
}

// SubscriptionOwner is the user that policies see as context.User.
type SubscriptionOwner struct {
	ID        string   `json:"id,omitempty" maxLength:"255" doc:"Required if any other field is set"`
	Email     string   `json:"email,omitempty" maxLength:"254"`
	FirstName string   `json:"firstName,omitempty" maxLength:"100"`
	LastName  string   `json:"lastName,omitempty" maxLength:"100"`
	Note      string   `json:"note,omitempty" maxLength:"512"`
	Groups    []string `json:"groups,omitempty" maxItems:"32" nullable:"false"`
}

// SubscriptionSettings changes a subscription. Absent fields keep their values.
type SubscriptionSettings struct {
	Scope       string             `json:"scope,omitempty" maxLength:"1024" doc:"/products/NAME, /apis/NAME, or /apis for all APIs. A full Azure resource ID is also accepted. Required for a new subscription" example:"/products/gold"`
	State       string             `json:"state,omitempty" enum:"active,submitted,suspended,expired,rejected,cancelled" doc:"A new subscription is active by default"`
	DisplayName string             `json:"displayName,omitempty" maxLength:"100"`
	Owner       *SubscriptionOwner `json:"owner,omitempty" doc:"Replaces the whole owner. An empty object removes it"`
	Start       string             `json:"startsAt,omitempty" maxLength:"40" doc:"Date or RFC 3339 time from which quota periods are counted. It does not affect access. The default is the time of creation"`
	Expires     string             `json:"expiresAt,omitempty" maxLength:"40" doc:"Date or RFC 3339 time from which the keys are refused, or the word never"`
	Reason      string             `json:"reason,omitempty" maxLength:"1024"`
}

// NewSubscription is a request to create a subscription. The keys have no schema
// constraints, because a schema error would quote them.
type NewSubscription struct {
	Name string `json:"name" minLength:"1" maxLength:"64" pattern:"^[A-Za-z0-9][A-Za-z0-9._-]*$"`
	SubscriptionSettings
	PrimaryKey   string `json:"primaryKey,omitempty" doc:"An existing key of 16 to 256 printable ASCII characters. By default, a key is generated"`
	SecondaryKey string `json:"secondaryKey,omitempty" doc:"Like primaryKey"`
}

// KeyRotation is a request to replace one key of a subscription.
type KeyRotation struct {
	Key    string `json:"key" enum:"primary,secondary" doc:"Key to replace"`
	Value  string `json:"value,omitempty" doc:"New key of 16 to 256 printable ASCII characters. By default, a key is generated"`
	Reason string `json:"reason,omitempty" maxLength:"1024"`
}

// SubscriptionKeys holds the keys that a change has generated.
type SubscriptionKeys struct {
	PrimaryKey   string `json:"primaryKey,omitempty" doc:"Present only if this request generated the key"`
	SecondaryKey string `json:"secondaryKey,omitempty" doc:"Present only if this request generated the key"`
	Change       Change `json:"change"`
}

// Ordered returns the change that set the keys.
func (k SubscriptionKeys) Ordered() Change { return k.Change }
