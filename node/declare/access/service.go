package access

import (
	"context"
	"net/netip"
	"sync"
	"time"

	"meridian/admin"
	"meridian/admin/api"
	"meridian/cluster"
	"meridian/configs"
	"meridian/gateway/policy/jwt"
	"meridian/internal/catalogue"
	"meridian/node/base/replica"
)

// Options are the parameters of New. All are required.
type Options struct {
	Node    string
	Records *replica.Set
	// Service returns the active plan, or nil.
	Service func() *configs.Service
	// SigningKeys replicates the keys of the providers.
	SigningKeys jwt.Store
	// Allowed returns an error for an address that the node must not connect to.
	Allowed func(netip.Addr) error
}

// Service implements admin.Identities.
type Service struct {
	opts     Options
	sessions *replica.Table[session]
	creating sync.Mutex                     // held while a session is checked against the others and added
	signIns  chan struct{}                  // a semaphore
	enabled  *replica.Table[cluster.NodeID] // see declareEnabled

	mu        sync.Mutex
	providers map[providerKey]*provider
	refused   map[clientKey]time.Time // when the provider last refused each client
}

// maxSignIns keeps sign-ins that wait for a lost provider from using up the admin API's concurrent requests.
const maxSignIns = 16

// New declares the tables, and loads their saved records.
func New(o Options) *Service {
	return &Service{
		opts: o, sessions: declare(o.Records), signIns: make(chan struct{}, maxSignIns),
		enabled: declareEnabled(o.Records), providers: map[providerKey]*provider{},
		refused: map[clientKey]time.Time{},
	}
}

func (s *Service) config() *configs.Access {
	if plan := s.opts.Service(); plan != nil {
		return &plan.Access
	}
	return &configs.Access{}
}

// Settings describes what the active plan allows.
func (s *Service) Settings() admin.IdentitySettings {
	c := s.config()
	if c.SignIn == nil {
		return admin.IdentitySettings{Enabled: len(c.Workloads) > 0 || s.enabled.Ledger.Len() > 0}
	}
	return admin.IdentitySettings{
		Enabled: true, SignIn: true, Dashboards: c.SignIn.Dashboards, SessionLifetime: c.SignIn.SessionLifetime,
	}
}

// Authenticate returns the caller of a session or an identity token.
func (s *Service) Authenticate(ctx context.Context, bearer string) (admin.Principal, error) {
	if api.IsSession(bearer) {
		return s.authenticateSession(bearer)
	}
	return s.authenticateWorkload(ctx, bearer)
}

// Problems reports the providers that this node cannot reach, or whose keys it cannot save, and
// the clients that they refuse.
func (s *Service) Problems(now time.Time) (out []api.Problem) {
	for _, p := range s.inUse() {
		for _, outage := range p.verifier.Outages(now) {
			if outage.Unsaved {
				out = append(out, api.NewProblem(catalogue.JWTKeysNotSaved, "access",
					"after a restart, identity tokens need the provider at %s, because its keys cannot be saved: %v",
					outage.URL, outage.Err))
			} else {
				out = append(out, api.NewProblem(catalogue.IdentityProviderFailing, "access",
					"the identity provider at %s cannot be used from this node: %v. Sessions and tokens still work",
					outage.URL, outage.Err))
			}
		}
	}
	return append(out, s.clientProblems(now)...)
}

func refuse(format string, args ...any) error { return api.Errorf(api.Unauthorized, format, args...) }
