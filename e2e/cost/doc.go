// Package cost has the test that counts the work of runs, and fails when it rises. See
// docs/develop/performance.md.
package cost
