//go:build !linux || portable

package agentcmd

import (
	"context"
	"errors"

	"volant/controller/cli"
	"volant/controller/run"
)

func onServer(_ context.Context, _ *cli.Session, opt *agentOptions) error {
	action := opt.Action
	if opt.enrolls() {
		action = "enroll"
	}
	return &cli.Exit{Code: run.CodeUsage, Err: errors.New("volant agent " + action + " requires Linux; run it on the server")}
}
