//go:build race

package updates_test

// slowdown is how many times slower the code of this build may be than that of a release.
const slowdown = 5
