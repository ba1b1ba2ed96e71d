// Package geo locates clients: it produces the client table by which routing
// finds a client's geographic code and its nearest locations.
//
// The data for an address comes in layers, each over the one before:
//
//	built-in table          (regions.bin or country.bin, made by routing/geo/gen)
//	mmdb files              (MaxMind, DB-IP and IPinfo layouts, in the order given)
//	special-purpose ranges  (private, reserved, Teredo: location unknown)
//	6to4                    (2002::/16 repeats the data of IPv4, by /16)
//	overrides by CIDR       (the operator's; the longest prefix wins)
//
// A table is built in because a first installation must work without a download.
// The default, Regions, is DB-IP City Lite (CC BY 4.0) reduced to countries and,
// in large countries, to states and coarse cells. Countries is the iptoasn table
// (public domain) of earlier releases, for operators who are not ready to let
// traffic move. Only one of them is read.
//
// Open folds them into one step function per address family (steps), whose
// values are interned facts. Table joins that with measured latencies, ranks
// the places for every distinct fact, interns the results as classes and cuts
// the runs of equal class into CIDR blocks. Files are watched: a good new one
// is folded in and Options.Changed called, a bad one changes nothing.
//
// A city database has millions of networks, and a node does not answer before it
// has read them. internal/mmdbfile reads a file in one pass, and the resulting layer
// is cached in the data directory (cache.go), so that a restart only has to fold.
//
// A learned table (routing/geo/rtt) is laid over the finished classes, so that it cannot
// make them coarser (learned.go). Priors tells the estimator what the classes are
// without it.
//
// It does not depend on DNS or on documents. It alone imports maxminddb.
package geo
