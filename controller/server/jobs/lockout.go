package jobs

import (
	"fmt"
	"time"

	"volant/wire"
)

// Lockout is the value of revert_on_lockout. With 0s, a job overrides the default.
type Lockout time.Duration

// UnmarshalText implements encoding.TextUnmarshaler.
func (l *Lockout) UnmarshalText(text []byte) error {
	d, err := time.ParseDuration(string(text))
	if err != nil || d != 0 && (d < wire.MinLockout || d > wire.MaxLockout) {
		return fmt.Errorf("%q is not a duration from %s to %.0fh, such as 90s", text, wire.MinLockout, wire.MaxLockout.Hours())
	}
	*l = Lockout(d)
	return nil
}
