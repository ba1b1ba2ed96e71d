// Package node builds a running instance of Meridian from seven stages, and starts and stops it.
//
//	base     lifecycle, storage, replicated tables, members and clocks
//	state    the snapshot that is served, its publisher, and the hooks by which components join
//	declare  plans, overrides, secrets, subscriptions, DNSSEC keys, access and backups
//	observe  probes, lookups, reachability, latency, load and readiness
//	decide   steering, the active location, scaling, drills and forecasts
//	serve    the name server, the gateway and BGP
//	report   the timeline, causes, notifications and the admin API
//
// A stage imports only those above it. Its folder has one package for each component, and the code that builds
// them. ARCHITECTURE.md describes how data flows through the stages.
package node
