// Package geo locates clients. It builds the client table, in which routing looks up
// a client's geographic code and its nearest locations.
//
// Location data comes from these layers. Later ones take precedence:
//
//	built-in table          (regions.bin, made by routing/geo/gen)
//	mmdb files              (MaxMind, DB-IP and IPinfo layouts, in the order given)
//	special-purpose ranges  (private, reserved, Teredo: located by the resolver)
//	6to4                    (2002::/16 repeats the data of IPv4, by /16)
//	overrides by CIDR       (the operator's; the longest prefix wins)
//
// A table is built in because a first installation must work without a download.
// It is DB-IP City Lite (CC BY 4.0) reduced to countries and,
// in large countries, to states and coarse cells.
//
// Open merges the layers into one map from address ranges (steps) to geolocation
// records (facts). Table combines that map with measured latencies and ranks the
// locations for each range. Ranges with the same code and ranking share a class.
//
// The database files are watched. A valid new version is merged in, and
// Options.Changed is called. An invalid one is ignored.
//
// A city database has millions of networks, and a node does not answer before it
// has read them. Each decoded database is therefore cached in the data directory
// (cache.go), so that a restart only has to merge.
//
// Latency learned from measurements (routing/geo/rtt) is applied after the classes have been built
// (learned.go). The number of classes is limited, and this order keeps learned data from using up
// classes that are needed to locate clients precisely. Priors gives rtt.Estimator the rankings that
// clients would have without learned data.
//
// The package does not depend on DNS or on the configuration format.
package geo
