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
			"backup FILE writes all server data to one encrypted file; the server can keep running. restore FILE restores that file into a new data directory. reindex rebuilds the run index and repairs a damaged SQLite database; stop the server first. import FILE adds records from volant runs export, and replaces truncated or damaged copies.",
			"export FILE writes the database and all records to one file, from SQLite or PostgreSQL. import FILE loads that file into an empty database of either kind; see docs/database.md.",
			"Administrators manage users in the browser. If no administrator can log in, admin NAME prints a link that sets a password for NAME and makes that user an administrator. The server can keep running.",
			"Several servers can share a PostgreSQL database. servers lists them. drain [NAME] stops a server (by default this one) from starting runs, and waits for its current runs to finish. undrain reverses that. evict NAME (alias: shut-out) permanently removes another server and revokes its keys on the hosts.",
			"The server reads server.yml in the data directory; docs/server.md lists the settings. Command-line options take precedence.",
		},
		Environment: cli.ConfigEnvironment,
		Files: append([]manual.Item{
			{Term: "~/.local/state/volant/", Text: "The default data directory, with server.yml, volant.db and records/."},
		}, cli.ConfigFiles...),
		Exit: cli.PlainExit,
		Examples: []manual.Item{
			{Term: "volant serve", Text: "listen on http://127.0.0.1:8440/, for local connections only"},
			{Term: "volant serve --listen 0.0.0.0:443 --certificate /etc/ssl/volant.pem --key /etc/ssl/volant.key", Text: "accept HTTPS connections from other machines"},
			{Term: "volant serve backup /mnt/backup/volant.age --passphrase-file /root/passphrase", Text: "back up without a prompt, for example from cron"},
			{Term: "volant serve restore /mnt/backup/volant.age --dir /srv/volant", Text: "restore on a new machine"},
			{Term: "volant serve export /var/tmp/volant.export", Text: "export the data, to move between SQLite and PostgreSQL"},
			{Term: "volant serve servers", Text: "list the servers that share the database"},
			{Term: "volant serve drain", Text: "finish this server's runs and start no new ones"},
			{Term: "volant serve evict ctl2:8440", Text: "permanently remove another server"},
		},
		See: []string{"volant runs"},
	},
	Common: map[string][]string{"": {"--dir", "--listen", "--certificate", "--key", "--plain-http"}},
}

// ScanCommand is volant scan, which the server calls.
var ScanCommand = &cli.Command{Run: scanMain, Hidden: true}
