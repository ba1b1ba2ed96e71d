package views

import (
	"meridian/dnsserver"
	"meridian/node/base"
	"meridian/node/certificates"
	"meridian/node/current"
	"meridian/node/delegation"
	"meridian/node/edge"
	"meridian/node/latency"
	"meridian/node/lookup"
	"meridian/node/members"
	"meridian/node/notify"
	"meridian/node/observer"
	"meridian/node/overrides"
	"meridian/node/plans"
	"meridian/node/scaling"
	"meridian/node/secretstore"
)

// Views makes the answers of the admin API from what is in service and from the
// records that nodes share. It has no state.
type Views struct {
	*base.Base
	Current  *current.Publisher
	Members  *members.Members
	Orders   *overrides.Overrides
	Plans    *plans.Plans
	Secrets  *secretstore.Store
	Observer *observer.Observer
	Edge     *edge.Edge
	Names    *lookup.Names
	Zone     *delegation.Checker
	Scaling  *scaling.Scaler
	Certs    *certificates.Certificates
	Notices  *notify.Notifier
	Latency  *latency.Service
	DNS      *dnsserver.Server // nil without the role

	AdminAddr func() string
}
