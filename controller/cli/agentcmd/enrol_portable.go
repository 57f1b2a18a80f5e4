//go:build !linux || portable

package agentcmd

import (
	"context"
	"errors"

	"volant/controller/cli"
	"volant/controller/run"
)

func enrolHosts(context.Context, *cli.Session, *agentOptions) error {
	return &cli.Exit{Code: run.CodeUsage, Err: errors.New("volant agent enroll requires Linux; run it on the server")}
}
