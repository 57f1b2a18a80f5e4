// Package cost counts the work that runs do, and fails if it increases. See docs/develop/performance.md.
package cost
