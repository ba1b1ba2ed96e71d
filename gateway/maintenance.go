package gateway

import (
	"net/http"
	"time"

	"meridian/gateway/stats"
)

// defaultMaintenancePage does not include the reason of the override, which is meant for operators.
const defaultMaintenancePage = `<!doctype html>
<html lang="en">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>Down for maintenance</title>
<h1>Down for maintenance</h1>
<p>This service is down for planned maintenance. Please try again later.</p>
</html>
`

// maxMaintenanceWait limits Retry-After, because maintenance often ends early.
const maxMaintenanceWait = 5 * time.Minute

// Maintenance describes the maintenance of a service.
type Maintenance struct {
	Page  []byte // empty for the default page
	Until time.Time
}

// sendMaintenancePage responds to a request for a service that is in maintenance.
func (x *exchange) sendMaintenancePage() {
	page := x.route.Maintenance.Page
	if len(page) == 0 {
		page = []byte(defaultMaintenancePage)
	}
	if x.grpc != nil {
		page = nil // it would become the status message
	}
	left := x.route.Maintenance.Until.Sub(x.start)
	x.startRefusal(ReasonMaintenance, min(max(left, time.Second), maxMaintenanceWait))
	x.outcome = stats.OutcomeHere // the page is the intended response, also in the counts of a drill
	x.w.send(http.StatusServiceUnavailable, page, "text/html; charset=utf-8")
}
