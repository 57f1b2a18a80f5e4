// Package servecmd implements volant serve.
package servecmd

import (
	"volant/controller/cli"
	"volant/internal/manual"
)

// Command is volant serve.
var Command = &cli.Command{
	Run: serveMain,
	Page: manual.Page{
		Summary: "run the web interface, API and job scheduler",
		Text: []string{
			"Starts the server, which shows runs and host status in a browser and runs the jobs of its projects. Runs that this user starts on this machine appear automatically. Stop it with Ctrl-C or SIGTERM.",
			"The server reads server.yml in the data directory; docs/reference/server-yml.md lists the settings. Command-line options take precedence.",
		},
		Actions: []manual.Action{
			{Options: "dir listen certificate key plain-http"},
			{Name: "admin", Args: "NAME", Options: "dir set-password", Summary: "print a link that makes a user an administrator", Text: "The link sets a password for the user NAME. Use it for the first account, or if no administrator can log in; otherwise, manage users in the browser. The server can keep running."},
			{Name: "health", Options: "dir", Summary: "check that the server is running and healthy", Text: "Requests /healthz from the server of the data directory, at the address that it listens on. Exits with 1 unless it is healthy."},
			{Name: "secret", Summary: "manage the encrypted secrets of the server", Actions: []manual.Action{
				{Name: "set", Args: "NAME", Options: "dir projects", Summary: "store a secret", Text: "Reads the secret from standard input, or prompts for it. The server can keep running."},
				{Name: "list", Options: "dir", Summary: "list the stored secrets and their projects"},
				{Name: "rm", Args: "NAME", Options: "dir", Summary: "remove a stored secret"},
				{Name: "rekey", Options: "dir", Summary: "encrypt the stored secrets with a new key"},
			}},
			{Name: "check", Args: "[PATH]", Options: "dir", Summary: "check a volant.yml or server.yml", Text: "PATH is a project directory or a server.yml. Default: the current directory."},
			{Name: "schema", Summary: "print the JSON schema of volant.yml"},
			{Name: "convert", Args: "FILE [DIR]", Options: "public", Summary: "convert an AWX export or Semaphore backup", Text: "Writes the jobs and settings into DIR, or prints them. FILE can be - for standard input. Values that may be passwords are encrypted with ansible-vault."},
			{Name: "backup", Args: "FILE", Options: "dir passphrase-file", Summary: "write all server data to an encrypted file", Text: "The server can keep running. FILE can be - for standard output."},
			{Name: "restore", Args: "FILE", Options: "dir passphrase-file", Summary: "restore a backup into a new data directory", Text: "FILE can be - for standard input."},
			{Name: "mark-restored", Options: "dir", Summary: "declare a restore that Volant did not make", Text: "Use it after a snapshot or an old export was put back, before the server starts. It cancels open requests that change hosts, and the users, the tokens and each job's release await confirmation."},
			{Name: "confirm-users", Options: "dir", Summary: "let restored users and tokens work again", Text: "A restore brings back those that were removed since the backup, so remove them again first. volant serve admin gives you access for that. The server can keep running."},
			{Name: "reindex", Options: "dir", Summary: "rebuild the run index", Text: "Also repairs a damaged SQLite database. Stop the server first."},
			{Name: "export", Args: "FILE", Options: "dir", Summary: "write the database and all records to a file", Text: "Works with SQLite and PostgreSQL. volant serve import loads the file into either kind."},
			{Name: "import", Args: "FILE...", Options: "dir", Summary: "load an export, or add run records", Text: "Loads the file of volant serve export into an empty database. Or adds records from volant runs export, and replaces truncated or damaged copies."},
			{Name: "servers", Options: "dir", Summary: "list the servers that share the database"},
			{Name: "drain", Args: "[SERVER]", Options: "dir", Summary: "stop a server from starting runs", Text: "Waits for its current runs to finish. Default: the server of the data directory."},
			{Name: "undrain", Args: "[SERVER]", Options: "dir", Summary: "let a drained server start runs again", Text: "Default: the server of the data directory."},
			{Name: "evict", Aliases: []string{"shut-out"}, Args: "SERVER", Options: "dir", Summary: "permanently remove another server", Text: "Also revokes its keys on the hosts. Alias: shut-out."},
		},
		Environment: cli.ConfigEnvironment,
		Files: append([]manual.Item{
			{Term: "~/.local/state/volant/", Text: "The default data directory, with server.yml, volant.db and records/."},
		}, cli.ConfigFiles...),
		Exit: cli.PlainExit,
		Examples: []manual.Item{
			{Term: "volant serve", Text: "accept local connections on port 8440"},
			{Term: "volant serve --listen 0.0.0.0:443 --certificate /etc/ssl/volant.pem --key /etc/ssl/volant.key", Text: "accept HTTPS connections from other machines"},
			{Term: "volant serve backup /mnt/backup/volant.age --passphrase-file /root/passphrase", Text: "back up without a prompt, for example from cron"},
			{Term: "volant serve restore /mnt/backup/volant.age --dir /srv/volant", Text: "restore on a new machine"},
			{Term: "volant serve export /var/tmp/volant.export", Text: "export the data, to move between SQLite and PostgreSQL"},
			{Term: "volant serve evict ctl2:8440", Text: "permanently remove another server"},
		},
		See: []string{"volant runs"},
	},
	Common: map[string][]string{"": {"--dir", "--listen", "--certificate", "--key", "--plain-http"}},
}

// ScanCommand is volant scan, which the server calls.
var ScanCommand = &cli.Command{Run: scanMain, Hidden: true}
