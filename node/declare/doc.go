// Package declare is the stage for what operators declare: plans, overrides, secrets, subscriptions, temporary
// records, DNSSEC keys and access. It checks each change, stores it, and passes it to the publisher.
package declare
