package views

import (
	"meridian/dnsserver"
	"meridian/node/base"
	"meridian/node/certificates"
	"meridian/node/current"
	"meridian/node/delegation"
	"meridian/node/edge"
	"meridian/node/latency"
	"meridian/node/members"
	"meridian/node/names"
	"meridian/node/notices"
	"meridian/node/observer"
	"meridian/node/orders"
	"meridian/node/plans"
	"meridian/node/scaling"
	"meridian/node/secrets"
)

// Views makes the answers of the admin API from what is in service and from the
// records that nodes share. It has no state.
type Views struct {
	*base.Base
	Current  *current.Publisher
	Members  *members.Members
	Orders   *orders.Orders
	Plans    *plans.Plans
	Secrets  *secrets.Store
	Observer *observer.Observer
	Edge     *edge.Edge
	Names    *names.Names
	Zone     *delegation.Checker
	Scaling  *scaling.Scaling
	Certs    *certificates.Certificates
	Notices  *notices.Notices
	Latency  *latency.Service
	DNS      *dnsserver.Server // nil without the role

	AdminAddr func() string
}
