package ui

import (
	"context"
	"slices"

	"volant/controller/report/record"
	"volant/controller/server/status/runindex"
	"volant/controller/server/web/runlog"
	"volant/internal/shorten"
)

type runAndHost struct{ run, host string }

const (
	keptHostDiffs = 100
	maxDiffReads  = 3 // of records, for one list of findings
	maxOwnDiff    = 4000
)

// withOwnDiffs returns findings in which those of a single host have the diff of that host. The
// index has only one diff for each task. A finding stays Varied if its record was not read.
func (p *views) withOwnDiffs(ctx context.Context, findings []*runindex.Finding) []*runindex.Finding {
	findings = slices.Clone(findings)
	read := map[runAndHost]map[int]string{}
	for i, f := range findings {
		if !f.Varied || len(f.Hosts) != 1 {
			continue
		}
		key := runAndHost{f.Run, f.Hosts[0]}
		if _, done := read[key]; !done && len(read) < maxDiffReads {
			read[key] = p.hostDiffs(ctx, key)
		}
		if diff, ok := read[key][f.Number]; ok {
			own := *f
			own.Message, own.Varied = diff, false
			findings[i] = &own
		}
	}
	return findings
}

// hostDiffs returns the diffs of a host by task number, or nil if the record cannot be read.
func (p *views) hostDiffs(ctx context.Context, key runAndHost) map[int]string {
	dir, err := p.History.Record(ctx, key.run)
	if err != nil {
		return nil
	}
	if diffs, ok := p.diffs.Get(key); ok {
		return diffs
	}
	report, details, err := dir.HostDetails(key.run, key.host)
	if err != nil {
		return nil
	}

	diffs, paths := map[int]string{}, runlog.PathsOf(report)
	for _, d := range details {
		if d.Outcome == record.Changed && d.Diff != "" {
			diffs[d.Task.Number] = shorten.Text(diffs[d.Task.Number]+paths.Diff(d.Diff), maxOwnDiff, "...")
		}
	}
	p.diffs.Add(key, diffs)
	return diffs
}
