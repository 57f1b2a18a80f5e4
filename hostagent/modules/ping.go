package modules

import (
	"context"

	"volant/internal/py/value"
)

type pingArgs struct {
	Data string `arg:"data,default=pong"`
}

// ping is the module ping.
func ping(_ context.Context, _ *Call, a *pingArgs) (Result, error) {
	if a.Data == "crash" {
		return nil, Raise("boom")
	}
	return value.DictOf("ping", a.Data), nil
}
