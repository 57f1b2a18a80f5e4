//go:build !linux || portable

package agentcmd

import (
	"context"

	"volant/controller/cli"
)

func onServer(_ context.Context, _ *cli.Session, opt *agentOptions) error {
	return cli.UsageError("volant agent %s requires Linux; run it on the server", opt.Action)
}
