//go:build !linux

package bootstrap

import (
	"errors"
	"os"
)

// memoryFile fails, because only Linux has files in memory that a program can open more than once.
func memoryFile([]byte) (*os.File, error) { return nil, errors.ErrUnsupported }
