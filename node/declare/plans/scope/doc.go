// Package scope decides what belongs to a profile, and whether a token that is limited to
// some profiles may replace one plan with another. It has no state.
//
// An Index is the graph of a plan's objects and their references. A profile uses the APIs
// on its hosts, which use backends, which use secrets, and so on. An object belongs to all
// profiles that reach it. The sections of the plan that are not specific to a profile belong
// to the cluster, and so does everything that they reach. An object that nothing uses belongs
// to the profile whose name and a dash are its prefix, or else to the cluster.
//
// A token owns an object if it names all of the object's owners. Check compares whole plans
// instead of interpreting requests, so it also covers indirect effects and new kinds of edit.
//
// Ownership cannot tell that two names are the same server, so destinations are an allow-list:
// a token adds only those that its objects already use, or that one of its Grants matches.
//
// Teams have no quotas of their own. They share the limits on the size of the plan, the number of secrets
// and the number of stored drill reports.
package scope
