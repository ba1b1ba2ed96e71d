// Package localplan edits a service document and its included files on this machine. Changes are made
// in memory, and are rejected if they would affect other entries. Write makes the files
// load to a given bundle, and only Save replaces the files.
package localplan
