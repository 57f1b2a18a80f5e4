package servecmd

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"

	"volant/controller/cli"
	"volant/controller/report/record"
	"volant/controller/server/setup/jobs"
)

// healthReport describes the playbooks of verify, drain and undrain that cannot be loaded. That is
// only a warning if the cause may be a role or a vault password that the server has, but this
// directory lacks.
func healthReport(ctx context.Context, p cli.Process, f *jobs.File) (text string, invalid bool) {
	var b strings.Builder
	p.Dir = filepath.Dir(f.Path)
	for _, j := range f.Jobs {
		scan := j.HealthScan()
		if len(scan.Playbooks) == 0 {
			continue
		}
		severity := "error"
		if len(f.Requirements) > 0 || len(j.Vault) > 0 {
			severity = "warning"
		}
		for _, r := range scanJob(ctx, p, scan, cli.VaultOptions{}).Gaps {
			if !r.Invalid {
				continue
			}
			r = placed(r, j, p.Dir)
			fmt.Fprintf(&b, "%s: %s: job %s cannot verify, drain or undrain a host: %s\n", record.Cell(r.Position()), severity, j.Name, record.Cell(r.Text))
			invalid = invalid || severity == "error"
		}
	}
	return b.String(), invalid
}
