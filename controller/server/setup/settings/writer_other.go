//go:build !linux

package settings

func hasWriter(string) bool { return false }
