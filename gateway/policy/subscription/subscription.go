package subscription

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"
)

// Subscription is one version of a subscription. It is immutable once it is shared. Its
// JSON form is stored and replicated.
type Subscription struct {
	Name    string    `json:"name"`
	Created time.Time `json:"created"` // distinguishes subscriptions that have had the same name
	By      string    `json:"by,omitempty"`
	Version Version   `json:"version"`
	Deleted bool      `json:"deleted,omitempty"` // if set, the remaining fields are empty

	State     State          `json:"state,omitempty"`
	Expires   time.Time      `json:"expires,omitzero"`
	Scope     Field[Scope]   `json:"scope,omitzero"`
	Primary   Field[Hash]    `json:"primary,omitzero"`
	Secondary Field[Hash]    `json:"secondary,omitzero"`
	Details   Field[Details] `json:"details,omitzero"`
}

// Details are the properties of a subscription that do not affect access.
type Details struct {
	DisplayName string    `json:"displayName,omitempty"`
	Start       time.Time `json:"start,omitzero"`
	Owner       Owner     `json:"owner,omitzero"`
}

// Owner is the user that a subscription belongs to. ID is empty if there is none.
type Owner struct {
	ID        string   `json:"id,omitempty"`
	Email     string   `json:"email,omitempty"`
	FirstName string   `json:"firstName,omitempty"`
	LastName  string   `json:"lastName,omitempty"`
	Note      string   `json:"note,omitempty"`
	Groups    []string `json:"groups,omitempty"`
}

// State is the state of a subscription. Only an active subscription gives access.
type State string

// The states, as in API Management.
const (
	Active    State = "active"
	Submitted State = "submitted"
	Suspended State = "suspended"
	Expired   State = "expired"
	Rejected  State = "rejected"
	Cancelled State = "cancelled"
)

// rank orders the states from the least to the most final. It is -1 for an unknown state.
func (s State) rank() int {
	return slices.Index([]State{Active, Submitted, Suspended, Expired, Rejected, Cancelled}, s)
}

// StateAt returns the state, taking the expiry date into account. It calls now only if
// there is such a date.
func (s *Subscription) StateAt(now func() time.Time) State {
	if s.State == Active && !s.Expires.IsZero() && !now().Before(s.Expires) {
		return Expired
	}
	return s.State
}

// DisplayName returns the human-readable name.
func (s *Subscription) DisplayName() string { return cmp.Or(s.Details.Value.DisplayName, s.Name) }

// Start returns the time from which quota periods are counted.
func (s *Subscription) Start() time.Time {
	if start := s.Details.Value.Start; !start.IsZero() {
		return start
	}
	return s.Created
}

// maxDetails limits the total length of the texts in Details, in bytes.
const maxDetails = 1024

// Validate returns an error if the subscription cannot be used.
func (s *Subscription) Validate() error {
	if s.Deleted {
		return nil
	}
	o := &s.Details.Value.Owner
	profile := o.Email + o.FirstName + o.LastName + o.Note + strings.Join(o.Groups, " ")
	switch texts := s.Details.Value.DisplayName + o.ID + profile; {
	case s.State.rank() < 0:
		return fmt.Errorf("state %.40q: must be active, submitted, suspended, expired, rejected or cancelled", s.State)
	case s.Primary.Value == s.Secondary.Value:
		return fmt.Errorf("the primary and secondary keys of subscription %q must be different", s.Name)
	case o.ID == "" && profile != "":
		return fmt.Errorf("the owner of subscription %q must have an ID", s.Name)
	case len(texts) > maxDetails:
		return fmt.Errorf("the display name and the owner have %d bytes in total; the limit is %d", len(texts), maxDetails)
	case strings.ContainsFunc(texts, unicode.IsControl):
		return fmt.Errorf("the display name and the owner of subscription %q must not contain control characters", s.Name)
	}
	_, err := ParseScope(string(s.Scope.Value))
	return err
}

// Scope names the APIs that a subscription gives access to: /products/NAME, /apis/NAME,
// or /apis for all of them.
type Scope string

// AllAPIs is the scope that covers every API.
const AllAPIs Scope = "/apis"

// ParseScope parses a scope. It also accepts the full resource ID that Azure shows, and
// "/", the scope of Azure's all-access subscription.
func ParseScope(text string) (Scope, error) {
	short := text
	if _, rest, found := strings.Cut(text, "/providers/Microsoft.ApiManagement/service/"); found {
		_, rest, _ = strings.Cut(rest, "/")
		short = "/" + rest
	}
	switch s := Scope(short); {
	case s == "/":
		return AllAPIs, nil
	case s == AllAPIs, s.API() != "", s.Product() != "":
		return s, nil
	}
	return "", fmt.Errorf("scope %.300q: must be /products/NAME, /apis/NAME or /apis", text)
}

// Product returns the name in a scope of the form /products/NAME, and otherwise "".
func (s Scope) Product() string { return s.after("/products/") }

// API returns the name in a scope of the form /apis/NAME, and otherwise "".
func (s Scope) API() string { return s.after("/apis/") }

func (s Scope) after(prefix string) string {
	if name, found := strings.CutPrefix(string(s), prefix); found {
		return name
	}
	return ""
}
