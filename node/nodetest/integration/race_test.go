//go:build race

package integration

// manyNodes is the number of nodes that TestManyNodes starts. The race detector makes each ten
// times as expensive.
const manyNodes = 4

// reloads is the number of reloads in TestReloadStorm.
const reloads = 14
