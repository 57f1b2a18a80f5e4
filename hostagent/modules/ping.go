package modules

import (
	"context"

	"volant/hostagent/modules/native"
	"volant/internal/py/value"
)

type pingArgs struct {
	Data string `arg:"data,default=pong"`
}

// ping is the module ping.
func ping(_ context.Context, _ *native.Call, a *pingArgs) (native.Result, error) {
	if a.Data == "crash" {
		return nil, native.Raise("boom")
	}
	return value.DictOf("ping", a.Data), nil
}
