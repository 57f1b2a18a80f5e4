package servecmd

import (
	"context"

	"volant/controller/cli"
)

// serveOptions are those of volant serve.
type serveOptions struct {
	cli.VerbosityOptions
	Dir         string `placeholder:"DIR" help:"The data directory. Default: ~/.local/state/volant, which holds this user's runs."`
	Listen      string `placeholder:"ADDRESS:PORT" help:"The address to listen on. Default: 127.0.0.1:8440, for local connections only."`
	Certificate string `placeholder:"FILE" help:"The TLS certificate (PEM), followed by any intermediate certificates."`
	Key         string `placeholder:"FILE" help:"The private key of the certificate."`
	PlainHTTP   bool   `name:"plain-http" help:"Accept remote connections without TLS. Use only on a trusted network."`

	Projects       []string `placeholder:"NAME,..." help:"The projects that can use the secret."`
	SetPassword    bool     `help:"Prompt for the password, or read it from standard input, instead of printing a link."`
	PassphraseFile string   `placeholder:"FILE" help:"Read the passphrase from this file instead of prompting."`
	Public         []string `placeholder:"NAME,..." help:"Variables that are no secrets, and are written in plain text. A name can have the wildcard *."`

	Action    string   `arg:"" optional:""`
	Subaction string   `arg:"" optional:""` // lets options stand between secret set and its name
	Files     []string `arg:"" optional:"" sep:"none"`
}

// parse reads the command line. Afterward, Action is the full name of the action and Files has its arguments.
func (o *serveOptions) parse(p *cli.Process, args []string) error {
	err := cli.Parse(p, o, "Run the web interface, API and job scheduler.", args)
	if err == nil {
		o.Action, o.Files, err = p.SelectAction(p.Arguments)
	}
	return err
}

// action carries out an action of volant serve on the data directory dir.
type action func(ctx context.Context, j *cli.Session, dir string, opt *serveOptions) error

// standardStream stands for standard output or input where a file is named.
const standardStream = "-"
