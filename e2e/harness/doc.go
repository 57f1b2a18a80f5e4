// Package harness provides the built programs, lab hosts and servers for end-to-end tests and benchmarks.
package harness
