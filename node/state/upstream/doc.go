// Package upstream resolves the host names of backends and decides which addresses a
// gateway may connect to.
//
// Names resolves a name in one of Meridian's own zones from the active plan, without
// sending a query. It looks up all other names in the background, as the host would, with
// the hosts file and the search domains. It keeps using their last known addresses if a
// lookup fails.
//
// Services follows the EndpointSlices of backends that name a Kubernetes Service. Pod
// addresses are reused quickly, so they are not saved for the next run.
//
// Guard rejects addresses that a plan or a DNS answer must not direct requests to, such
// as loopback addresses and cloud metadata services.
//
// The package does not write to the disk. The caller passes in the addresses saved by the
// last run, and a function that saves them.
package upstream
