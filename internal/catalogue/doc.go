// Package catalogue declares the problems that the status reports, the kinds of event, and the safety
// checks.
//
// Each is declared once, with the properties that other packages need. The tables in the manual, the
// categories of notifications, the dashboard's types of event and the validation of bypass are derived
// from these declarations. Run "go generate ./internal/catalogue" after changing one.
//
// The names are strings, because they are stored and cross between releases. A lookup of an unknown
// name, which a newer node may send, returns neutral properties.
package catalogue
