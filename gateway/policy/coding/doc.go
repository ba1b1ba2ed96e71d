// Package coding decodes the HTTP content codings that policies can read, which are gzip, deflate,
// br and zstd, and can keep backends to the first two. It imports no other package of this module.
package coding
