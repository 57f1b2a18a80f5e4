package servecmd

import (
	"context"
	"encoding/json"
	"os"

	"volant/controller/cli"
	"volant/controller/engine/run"
	"volant/controller/inspect/check"
	"volant/controller/server/setup/jobs"
)

// scanMain scans a job for the server, which runs it as the project's user in the project's
// directory. Its arguments are a file with a jobs.Scan, and vault identities.
func scanMain(ctx context.Context, p *cli.Process, args []string) error {
	if len(args) == 0 {
		return cli.UsageError("scan is an internal command of the server; use volant serve check")
	}
	var scan jobs.Scan
	text, err := os.ReadFile(args[0])
	if err == nil {
		err = json.Unmarshal(text, &scan)
	}
	if err != nil {
		return err
	}
	return json.NewEncoder(p.Stdout).Encode(scanJob(ctx, *p, scan, cli.VaultOptions{VaultID: args[1:]}))
}

// scanJob scans the playbooks of a job in p.dir.
func scanJob(ctx context.Context, p cli.Process, scan jobs.Scan, vault cli.VaultOptions) *jobs.ScanResult {
	p.Stdout = p.Stderr // verbose messages must not mix with the result
	return check.Scan(ctx, p.Dir, scan, func() (*run.Project, error) {
		j, err := cli.Configure(&p, 0)
		if err != nil {
			return nil, err
		}
		return j.Project, j.LoadSecrets(ctx, vault)
	})
}
