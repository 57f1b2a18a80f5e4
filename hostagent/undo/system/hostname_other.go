//go:build !linux

package system

import "errors"

func setHostname([]byte) error { return errors.ErrUnsupported }
