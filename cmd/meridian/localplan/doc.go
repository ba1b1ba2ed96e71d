// Package localplan edits a service document and its included files on this machine. Changes are made
// in memory, and are rejected if they would affect other entries. Only Save replaces the files.
package localplan
