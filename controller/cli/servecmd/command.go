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
		Summary: "show runs and hosts in a browser",
		Text: []string{
			"Shows in a browser what was run, on which hosts, what came of it, and how each host is now. Runs of this user on this machine are there at once. It ends with Ctrl-C or SIGTERM.",
			"backup FILE writes everything that the server keeps into one encrypted file, while the server runs. restore FILE makes a new data directory of it. reindex rebuilds the index of the records and repairs a damaged SQLite database; stop the server first. import FILE adds records that volant runs export wrote, and replaces copies that are cut off or damaged.",
			"export FILE writes the database and all records into one file, from SQLite or PostgreSQL. import FILE loads that file into an empty database of either kind; see docs/database.md.",
			"Who has access decides who else has, in the browser. admin NAME is the way back in where no administrator can log in any more: it prints a link with which NAME chooses a password and is one. The server may run meanwhile.",
			"Several servers can share a PostgreSQL database. servers lists them. drain lets this server, or the one that is named, finish its runs and start no others; it returns when none is left. undrain reverses that. shut-out NAME ends another server for good and revokes its keys on the hosts.",
			"Settings are in the file server.yml in the data directory; docs/server.md lists them. Options count more.",
		},
		Environment: cli.ConfigEnvironment,
		Files: append([]manual.Item{
			{Term: "~/.local/state/volant/", Text: "The data directory, unless --dir names another: server.yml, volant.db, records/."},
		}, cli.ConfigFiles...),
		Exit: cli.PlainExit,
		Examples: []manual.Item{
			{Term: "volant serve", Text: "on http://127.0.0.1:8440/, for this machine alone"},
			{Term: "volant serve --listen 0.0.0.0:443 --certificate /etc/ssl/volant.pem --key /etc/ssl/volant.key", Text: "for others, too"},
			{Term: "volant serve backup /mnt/backup/volant.age --passphrase-file /root/passphrase", Text: "every night"},
			{Term: "volant serve restore /mnt/backup/volant.age --dir /srv/volant", Text: "on a new machine"},
			{Term: "volant serve export /var/tmp/volant.export", Text: "to move between SQLite and PostgreSQL; import loads it"},
			{Term: "volant serve servers", Text: "list the servers that share the database"},
			{Term: "volant serve drain", Text: "finish this server's runs, and start none until undrain"},
			{Term: "volant serve shut-out ctl2:8440", Text: "remove another server for good"},
		},
		See: []string{"volant runs"},
	},
}

// ScanCommand is volant scan, which the server calls.
var ScanCommand = &cli.Command{Run: scanMain, Hidden: true}
