//go:build !linux

package home

// resources is empty, because only Linux has agents in units.
var resources map[string]int
