package jobs

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"volant/controller/project/usererr"
	"volant/controller/project/yamlfile"
	"volant/controller/server/model"
	"volant/wire"
)

// Share is a number of hosts, or a part of them in percent. The zero value is no limit.
type Share struct {
	Hosts   int
	Percent float64
}

// UnmarshalText implements encoding.TextUnmarshaler.
func (s *Share) UnmarshalText(text []byte) error {
	n, unit, err := yamlfile.Number(string(text))
	switch {
	case err == nil && unit == "%" && n <= 100:
		*s = Share{Percent: n}
		return nil
	case err == nil && unit == "" && n == float64(int(n)):
		*s = Share{Hosts: int(n)}
		return nil
	}
	return fmt.Errorf("%q is not a number of hosts or a percentage, such as 2%%", text)
}

// byPosition sorts errors by their position in the file.
func byPosition(a, b error) int {
	var x, y *usererr.Error
	if !errors.As(a, &x) || !errors.As(b, &y) {
		return 0
	}
	return cmp.Or(cmp.Compare(x.Pos.Line, y.Pos.Line), cmp.Compare(x.Pos.Column, y.Pos.Column))
}

// Line formats an error as FILE:LINE:COLUMN: REASON.
func Line(err error) string {
	e, ok := errors.AsType[*usererr.Error](err)
	if !ok {
		return err.Error()
	}
	return fmt.Sprintf("%s:%d:%d: %s", e.Pos.File, e.Pos.Line, e.Pos.Column, e.Msg)
}

// Window is a maintenance window.
type Window = model.Window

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
