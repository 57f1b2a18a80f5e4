package main

import (
	"context"
	"encoding/json"
	"errors"
	"os"

	"volant/controller/run"
	"volant/controller/server/jobs"
)

// scanMain scans a job for the server, which runs it as the project's user in the project's
// directory. Its arguments are a file with a jobs.Scan, and vault identities.
func scanMain(ctx context.Context, p *process, args []string) error {
	if len(args) == 0 {
		return &exit{code: run.CodeUsage, err: errors.New("scan is for volant serve; use volant serve check")}
	}
	var scan jobs.Scan
	text, err := os.ReadFile(args[0])
	if err == nil {
		err = json.Unmarshal(text, &scan)
	}
	if err != nil {
		return err
	}
	return json.NewEncoder(p.stdout).Encode(scanJob(ctx, *p, scan, vaultOptions{VaultID: args[1:]}))
}

// scanJob scans the playbooks of a job in p.dir.
func scanJob(ctx context.Context, p process, scan jobs.Scan, vault vaultOptions) *jobs.ScanResult {
	p.stdout = p.stderr // verbose messages must not mix with the result
	return scanPlaybooks(ctx, p.dir, scan, func() (*run.Project, error) {
		j, err := configure(&p, 0)
		if err != nil {
			return nil, err
		}
		return j.Project, j.secrets(ctx, vault)
	})
}
