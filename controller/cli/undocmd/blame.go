package undocmd

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"volant/controller/change/undo"
	"volant/controller/cli"
	"volant/controller/engine/run"
	"volant/controller/report/record"
	"volant/wire"
)

// blameOptions are those of volant blame.
type blameOptions struct {
	hostOptions
	Host string `arg:"" help:"The name of the host in the inventory."`
	Path string `arg:"" help:"The absolute path of the file on the host."`
}

const maxPath = 4096

func blameMain(ctx context.Context, p *cli.Process, args []string) error {
	var opt blameOptions
	if err := cli.Parse(p, &opt, "Show which run last changed a file.", args); err != nil {
		return err
	}
	if !path.IsAbs(opt.Path) || len(opt.Path) > maxPath {
		return cli.UsageError("the path must be absolute and at most %d bytes long", maxPath)
	}
	if i := slices.IndexFunc(args, func(a string) bool { return string([]rune(a)) == opt.Path }); i >= 0 {
		opt.Path = args[i] // the parser replaces bytes that are not UTF-8
	}
	opt.Path = path.Clean(opt.Path)
	j, err := cli.Configure(p, opt.Verbose)
	if err != nil {
		return err
	}
	history, err := undo.HistoryOf(records(j), opt.Host)
	if err != nil {
		return err
	}
	var missing []string
	given, dir := opt.hostOptions, ""
	if len(opt.Inventory) == 0 && history.Last != nil {
		if missing, err = enter(j, history.Last, "", &opt.hostOptions, &given); err != nil {
			return err
		}
		if j, err = cli.Configure(p, opt.Verbose); err != nil {
			return err
		}
		dir = history.Last.PlaybookDir()
	}
	j.Printable(opt.JSON)
	var found *undo.Finding
	r, err := gather(ctx, j, &opt.hostOptions, dir)
	if err == nil {
		found, err = undo.Blame(ctx, j.Project, r, cli.Login(given.ConnectOptions, given.BecomeOptions), history, dir, opt.Path)
	}
	if len(missing) > 0 && (err != nil || len(found.Unread) > 0) {
		warnMissing(j, history.Last.ID, missing)
	}
	if err != nil {
		return err
	}
	return showFinding(j, &opt, found)
}

func showFinding(j *cli.Session, opt *blameOptions, f *undo.Finding) error {
	for _, text := range f.Unread {
		j.Display.Note("Cannot read the undo store of %s", record.Cell(text))
	}
	var at time.Time
	if f.Blame != nil {
		at = time.Unix(0, f.Blame.Time)
	}
	if opt.JSON {
		if err := j.PrintJSON(struct {
			Host  string `json:"host"`
			Path  string `json:"path"`
			Found bool   `json:"found"`
			*wire.Blame
			Time   time.Time `json:"time,omitzero"`
			Read   []string  `json:"stores_read,omitempty"`
			Unread []string  `json:"stores_unread,omitempty"`
		}{opt.Host, opt.Path, f.Blame != nil, f.Blame, at, f.Read, f.Unread}); err != nil {
			return err
		}
	}
	switch {
	case f.Unreachable:
		return &cli.Exit{Code: run.CodeParser, Err: fmt.Errorf("%s is unreachable", opt.Host)}
	case len(f.Read) == 0:
		return fmt.Errorf("no undo store of %s could be read", opt.Host)
	case f.Blame == nil:
		hint := ""
		if len(f.Unread) > 0 {
			hint = "; a store that could not be read may have one"
		} else if !slices.Contains(f.Read, "root") {
			hint = "; use --become or --become-user to read that of another user"
		}
		return fmt.Errorf("no change of %s on %s is known to the undo stores of %s%s", opt.Path, opt.Host, strings.Join(f.Read, ", "), hint)
	case opt.JSON:
		return nil
	}
	b := f.Blame
	task, what, since := b.Task, cmp.Or(b.Change.Before, "absent")+" -> "+cmp.Or(b.Change.After, "absent"), "no"
	if b.TaskPath != "" && b.TaskPath[0] != '<' { // an ad hoc task has no file
		task += " (" + b.TaskPath + ")"
	}
	if b.Change.Before == "" && b.Change.After == "" {
		what = cmp.Or(b.Change.Note, what)
	}
	if b.Change.Observed {
		what += " (observed)"
	}
	if b.ChangedSince {
		since = "yes"
	}
	t := tabwriter.NewWriter(j.Stdout, 0, 8, 2, ' ', 0)
	for _, row := range [][2]string{
		{"run", b.Run},
		{"time", at.Format("2006-01-02 15:04:05 MST")},
		{"task", task},
		{"commit", blamedCommit(records(j), b)},
		{"user", b.User},
		{"change", what},
		{"changed since", since},
	} {
		_, _ = fmt.Fprintf(t, "%s\t%s\n", row[0], record.Cell(row[1])) // Flush reports the error
	}
	return t.Flush()
}

// blamedCommit describes the commit of a change. Only the record of the run says whether the
// checkout differed from it, and that record may be on another controller.
func blamedCommit(dir record.Dir, b *wire.Blame) string {
	if s, err := dir.Summary(b.Run); err == nil && s.End != nil && s.End.Source != nil && s.End.Source.Dirty {
		return b.Commit + " with uncommitted changes"
	}
	return cmp.Or(b.Commit, "none")
}
