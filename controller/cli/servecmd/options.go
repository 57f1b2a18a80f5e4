package servecmd

import "volant/controller/cli"

// serveOptions are those of volant serve.
type serveOptions struct {
	cli.VerbosityOptions
	Dir         string `placeholder:"DIR" help:"The data directory. Default: ~/.local/state/volant, which holds this user's runs."`
	Listen      string `placeholder:"ADDRESS:PORT" help:"The address to listen on. Default: 127.0.0.1:8440, for local connections only."`
	Certificate string `placeholder:"FILE" help:"The TLS certificate (PEM), followed by any intermediate certificates."`
	Key         string `placeholder:"FILE" help:"The private key of the certificate."`
	PlainHTTP   bool   `name:"plain-http" help:"Accept connections from other machines without TLS. Use only on a trusted network."`

	Projects       []string `placeholder:"NAME,..." help:"With secret set: the projects that can use the secret."`
	PassphraseFile string   `placeholder:"FILE" help:"With backup and restore: read the passphrase from this file instead of prompting."`
	Action         string   `arg:"" optional:"" help:"admin, backup, restore, secret, reindex, export, import, check, schema, convert, servers, drain, undrain or evict."`
	Files          []string `arg:"" optional:"" sep:"none" help:"The arguments of the action. admin: a username. backup, restore: a file, or - for standard output or input. secret: set NAME, list, rm NAME or rekey. export: a file. import: an export or run records. check: a project directory or a server.yml. convert: an AWX export or Semaphore backup, and an output directory. drain, undrain, evict: a server."`
}

// standardStream stands for standard output or input where a file is named.
const standardStream = "-"
