package jobs

import (
	"cmp"
	"errors"
	"fmt"

	"volant/controller/server/yamlfile"
	"volant/controller/usererr"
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

// byPlace orders mistakes as they stand in the file.
func byPlace(a, b error) int {
	var x, y *usererr.Error
	if !errors.As(a, &x) || !errors.As(b, &y) {
		return 0
	}
	return cmp.Or(cmp.Compare(x.Pos.Line, y.Pos.Line), cmp.Compare(x.Pos.Column, y.Pos.Column))
}

// Line is a mistake in one line: FILE:LINE:COLUMN: REASON.
func Line(err error) string {
	e, ok := errors.AsType[*usererr.Error](err)
	if !ok {
		return err.Error()
	}
	return fmt.Sprintf("%s:%d:%d: %s", e.Pos.File, e.Pos.Line, e.Pos.Column, e.Msg)
}
