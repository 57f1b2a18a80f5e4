package servecmd

import "volant/controller/cli"

// serveOptions are those of volant serve.
type serveOptions struct {
	cli.VerbosityOptions
	Dir         string `placeholder:"DIR" help:"The data directory. Default: ~/.local/state/volant, where the runs of this user are."`
	Listen      string `placeholder:"ADDRESS:PORT" help:"Where browsers find it. Default: 127.0.0.1:8440, for this machine alone."`
	Certificate string `placeholder:"FILE" help:"Certificate for TLS (PEM), with those between it and the authority."`
	Key         string `placeholder:"FILE" help:"The private key that goes with it."`
	PlainHTTP   bool   `name:"plain-http" help:"Serve other machines without TLS, in a network that is trusted."`

	Projects       []string `placeholder:"NAME,..." help:"With secret set: the projects that may use it."`
	PassphraseFile string   `placeholder:"FILE" help:"With backup and restore: a file with the passphrase. Default: it is asked for."`
	Action         string   `arg:"" optional:"" help:"admin, backup, restore, secret, reindex, export, import, check, schema, convert, servers, drain, undrain or shut-out."`
	Files          []string `arg:"" optional:"" sep:"none" help:"The file of a backup, - for standard output or input; the file of an export; records to import; the name of an administrator; the server to drain, undrain or shut out; the project whose volant.yml is checked, or a server.yml; set NAME, list, rm NAME or rekey for secrets; or what Semaphore or AWX wrote out, and the folder for the new volant.yml."`
}

// standardStream stands for standard output or input where a file is named.
const standardStream = "-"
