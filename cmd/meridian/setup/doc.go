// Package setup generates the configuration of a new installation, and of the locations and services
// that are added to it later.
//
// Init fills an Installation from flags, questions or an imported document, and renders the templates with it.
// LocationAdd and ServiceAdd build an Addition, which the caller applies with localplan or remoteplan.
package setup
