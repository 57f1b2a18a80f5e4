package ui

import (
	"context"
	"slices"

	"volant/controller/report/record"
	"volant/internal/shorten"
	"volant/wire"
)

// maxUndoDiff bounds the diff of one group of hosts. The log has all of it.
const maxUndoDiff = 32 << 10

// undoDiffs is how an undo would change the files of its hosts.
type undoDiffs struct {
	Run     string // the preview
	Groups  []*hostsWithDiff
	More    int      // diffs beyond those of Groups
	Without []string // hosts with files to restore, but without a recorded diff
}

type hostsWithDiff struct {
	Diff  string
	Hosts []string
}

// undoDiffsOf groups the hosts of a preview by their diff. Those that the undo leaves alone count
// only with override. Report.Changed is not enough: it has one diff, and lacks the mixed hosts.
func (p *runPages) undoDiffsOf(ctx context.Context, report *record.Report, override bool) undoDiffs {
	diffs := undoDiffs{Run: report.ID}
	var recorded map[string]string
	if dir, err := p.History.Record(ctx, report.ID); err == nil {
		recorded, _ = dir.Diffs(report.ID) // the preview is of use without them
	}

	groups := map[string]*hostsWithDiff{}
	for _, u := range byHost(report.Undone) {
		diff := recorded[u.Host]
		switch {
		case u.Refused() && !override:
		case diff == "" && slices.ContainsFunc(u.Items, restoresFile):
			diffs.Without = append(diffs.Without, u.Host)
		case diff == "":
		case groups[diff] != nil:
			groups[diff].Hosts = append(groups[diff].Hosts, u.Host)
		default:
			groups[diff] = &hostsWithDiff{shorten.Text(diff, maxUndoDiff, "..."), []string{u.Host}}
			diffs.Groups = append(diffs.Groups, groups[diff])
		}
	}

	slices.SortStableFunc(diffs.Groups, func(a, b *hostsWithDiff) int { return len(b.Hosts) - len(a.Hosts) })
	shown := min(len(diffs.Groups), shownHostGroups)
	diffs.Groups, diffs.More = diffs.Groups[:shown], len(diffs.Groups)-shown
	return diffs
}

func restoresFile(it wire.UndoItem) bool {
	return it.Change.Kind == wire.ChangeFile && it.Status == wire.UndoRestored
}
