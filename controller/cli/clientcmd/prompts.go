package clientcmd

import (
	"context"
	"strings"

	"volant/controller/cli"
	"volant/controller/server/web/client"
)

// RequestOptions are those of a rerun and of a remediation.
type RequestOptions struct {
	ExtraVars     []string `short:"e" sep:"none" help:"Set prompts as key=value or @FILE."`
	IgnoreWindows bool     `help:"Ignore maintenance windows and a pause."`
}

// addTo adds the options to a request for the job of the run or finding at path.
func (o *RequestOptions) addTo(ctx context.Context, r *remote, path string, in *input) error {
	in.Force = o.IgnoreWindows
	if len(o.ExtraVars) == 0 {
		return nil
	}
	var item struct{ Job string }
	if err := r.Get(ctx, path, &item); err != nil {
		return err
	}
	var l client.Launch
	l.Project, l.Job, _ = strings.Cut(item.Job, "/")
	err := cli.SetPrompts(ctx, r.Session, r.Client, &l, o.ExtraVars)
	in.Prompts = l.Prompts
	return err
}
