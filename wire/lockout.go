package wire

import "time"

// Bounds of the time for which an armed host waits for a new login. A shorter one leaves no room to renew it.
const (
	MinLockout = 10 * time.Second
	MaxLockout = 24 * time.Hour
)
