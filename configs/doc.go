// Package configs validates and compiles the service document, which is the same on every node.
// Package nodefile does the same for the node file, and package plandiff compares two plans.
//
// The structs in the *document.go files define the keys. Their rule tags drive
// validation, and their comments become the JSON Schemas in schema/ and the tables in
// docs/reference/configuration.md (run go generate after changing them).
//
// A file passes through these stages:
//
//	bytes ─► YAML tree with positions (yamldoc.Parse), merged with included files (include.go)
//	      ─► the same tree with the objects of each entry of services (services.go)
//	      ─► document structs, with types and ranges checked (yamldoc.Decode)
//	      ─► Bundle (bundle.go)
//	Bundle ─► Service, with names and references checked (compile.go)
//
// A Bundle is a service document together with the files it refers to, in a canonical
// form that nodes hash, store and send to each other. Compiling it produces a Service,
// which holds the configuration of the other packages: the routing.Plan, probe targets,
// DNS zones, backends and APIs. compileParts lists the parts of the compiler and their inputs.
//
// The package opens no sockets and watches no files.
//
// # Defaults
//
// A value comes from the object itself, or else from profileDefaults, or else from the built-in default.
// Defaults are resolved while compiling, so they are not part of a plan's hash. Changing one therefore needs a
// migration of stored plans, like that in migrate.go.
//
// # Successive plans
//
// A bundle reuses what it has in common with its predecessor, by content: parsed and decoded entries
// (yamldoc.Part), backends, pools, static records and policies. Everything that relates entries to each other is
// checked again. The result never depends on the predecessor, which TestEditsEqualCompilingFromNothing in
// node/declare/plans/resource checks. The compiler must therefore not modify the document, and must count in
// secretCompiler.references whatever a backend reads from outside its own entry.
package configs

//go:generate go test -run "^(TestSchemasAreCurrent|TestReferenceIsCurrent)$" ./schema -update
