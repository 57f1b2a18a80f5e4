//go:build !linux || portable

package heap

// PreferHugePages does nothing, since only Linux gives huge pages on request.
func PreferHugePages() {}

func markFirstPages() {}
