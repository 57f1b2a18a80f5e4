// Package py implements functions of Python's standard library, so that results match those of
// ansible-core exactly.
package py
