// Package upstream resolves the host names of backends and decides which addresses a
// gateway may connect to.
//
// Names resolves a name in one of Meridian's own zones from the active plan, without
// sending a query. It looks up all other names in the background, as the host would, with
// the hosts file and the search domains. It keeps using their last known addresses if a
// lookup fails.
//
// Guard rejects addresses that a plan or a DNS answer must not direct requests to, such
// as loopback addresses and cloud metadata services.
//
// The package does not access the disk. The caller passes in the addresses saved by the
// last run, and a function that saves them.
package upstream
