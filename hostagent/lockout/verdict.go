package lockout

import (
	"cmp"
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"volant/hostagent/lockout/gate"
	"volant/internal/source"
	"volant/wire"
)

// A verdict is the file gate.Root/verdicts-UID/GUARD.json. It belongs to the login user, whose agent
// removes it when it reports it. GUARD.pending is there while the revert is in progress.
const (
	verdictPrefix = "verdicts-"
	verdictSuffix = ".json"
	pendingSuffix = ".pending"
)

const (
	maxFiles = 100 // restored files in a verdict
	// maxItemBytes bounds the encoded items of a verdict, so that maxVerdicts of them fit into a reply.
	maxItemBytes  = wire.MaxLockoutMessage/(maxVerdicts+1) - maxNameBytes
	maxText       = 300 // bytes of each text of an item
	maxVerdicts   = 4   // of one reply; the next run gets the rest
	pendingWithin = 30 * time.Second
)

func verdictDir(uid int) string { return filepath.Join(gate.Root, verdictPrefix+strconv.Itoa(uid)) }

func (g *guard) verdictPath(suffix string) string { return g.path(verdictDir(g.UID), g.ID+suffix) }

func remains(it wire.UndoItem) bool { return !succeeded(it) && !it.Harmless }

// unsaved reports whether a file was restored for the sake of access, although it was not saved.
func unsaved(it wire.UndoItem) bool {
	return it.Change.Kind == wire.ChangeFile && it.Status == wire.UndoRestored && it.Reason != ""
}

// Ranks of items. A verdict that has no room for all leaves out the highest first.
const (
	rankProblem = iota // with anything but a file or a program
	rankOtherProblem
	rankRestored
	rankFile
)

func rank(it wire.UndoItem) int {
	numerous := it.Change.Kind == wire.ChangeFile || it.Change.Kind == wire.ChangeProgram
	switch {
	case remains(it) && numerous && it.Cause != wire.CauseNewerData:
		return rankOtherProblem
	case remains(it):
		return rankProblem
	case numerous && !unsaved(it) && it.Action != wire.UndoOverwritten:
		return rankFile
	}
	return rankRestored
}

func (g *guard) newVerdict(o *outcome) *wire.LockoutVerdict {
	v := &wire.LockoutVerdict{Run: g.Run, Host: g.Host, Time: g.clock.now().UTC(), Omitted: g.omitted, Saved: o.Saved, Server: g.Server}
	v.AccessOnly, v.LeftAlone = o.AccessOnly, o.LeftAlone
	v.Time = cmp.Or(o.Time, v.Time)
	removed := o.removed()
	v.Removed = fitting(removed)
	v.MoreRemoved = len(removed) - len(v.Removed)
	v.Down = fitting(o.Down)

	items := g.reportedItems(o)
	var size, files int
	var others []wire.UndoItem
	slices.SortStableFunc(items, func(a, b wire.UndoItem) int { return cmp.Compare(rank(a), rank(b)) })
	for _, it := range items {
		it = public(it)
		for _, text := range []*string{&it.Reason, &it.Task, &it.Change.Name, &it.Change.Note} {
			*text = (*text)[:min(len(*text), maxText)]
		}
		if remains(it) {
			v.Remaining++
		}
		if rank(it) == rankFile {
			files++
		}
		encoded, _ := json.Marshal(it) // it has only texts and numbers
		size += len(encoded) + 1
		switch {
		case size > maxItemBytes || files > maxFiles:
			v.Omitted++
		case remains(it):
			v.Items = append(v.Items, it)
		default:
			others = append(others, it)
		}
	}
	v.Items = append(v.Items, others...)
	return v
}

// deliver gives a file to the login user. It is only renamed into that user's directory, so root
// follows no link there.
func (g *guard) deliver(suffix string, v *wire.LockoutVerdict) error {
	dir, file := g.path(verdictDir(g.UID)), g.file("verdict")
	if err := os.Mkdir(dir, 0o700); err != nil && !os.IsExist(err) {
		return err
	}
	if err := g.writeJSON(file, v, 0o600); err != nil {
		return err
	}
	for _, path := range []string{dir, file} {
		if err := os.Lchown(path, g.UID, -1); err != nil {
			return err
		}
	}
	if err := g.disk.rename(file, g.verdictPath(suffix)); err != nil {
		return err
	}
	return g.disk.sync(dir)
}

// verdictFiles lists what this user may collect. Root may collect those of all users.
func verdictFiles() []string {
	dir := verdictDir(os.Getuid())
	if os.Getuid() == 0 {
		dir = filepath.Join(gate.Root, verdictPrefix+"*")
	}
	files, _ := filepath.Glob(filepath.Join(dir, "*")) // the pattern is valid
	return files
}

func isRegular(path string) bool {
	st, err := os.Lstat(path)
	return err == nil && st.Mode().IsRegular()
}

func readVerdict(ctx context.Context, path string) (v wire.LockoutVerdict, valid bool) {
	b, err := source.Read(ctx.Done(), path, wire.MaxLockoutMessage)
	valid = err == nil && json.Unmarshal(b, &v) == nil
	return v, valid
}

// endedReply answers a request for a guard that is gone. Its verdict stays for the next run, since
// the reply may be lost.
func (h *host) endedReply(ctx context.Context, id string) *wire.LockoutReply {
	found, _ := filepath.Glob(h.path(gate.Root, verdictPrefix+"*", id+verdictSuffix)) // the pattern is valid
	if len(found) == 0 || !isRegular(found[0]) {
		return &wire.LockoutReply{State: wire.LockoutUnknown}
	}

	reply := &wire.LockoutReply{State: wire.LockoutReverted}
	if v, valid := readVerdict(ctx, found[0]); valid {
		reply.Verdicts = []wire.LockoutVerdict{v}
	}
	return reply
}

// HasVerdicts reports whether Collect may return something.
func HasVerdicts() bool { return exists(gate.Root) && len(verdictFiles()) > 0 }

// Collect returns and removes the verdicts of runs other than run. It waits for a revert in progress.
func Collect(ctx context.Context, run string) (list []wire.LockoutVerdict) {
	pending := func(path string) bool {
		id, ok := strings.CutSuffix(filepath.Base(path), pendingSuffix)
		return ok && exists(gate.Dir(id))
	}
	for start := time.Now(); ctx.Err() == nil && time.Since(start) < pendingWithin && slices.ContainsFunc(verdictFiles(), pending); {
		time.Sleep(pollEvery) // the guard is another process
	}
	for _, path := range verdictFiles() {
		if ctx.Err() != nil {
			break
		}
		if !isRegular(path) || !strings.HasSuffix(path, verdictSuffix) || len(list) == maxVerdicts {
			continue
		}
		v, valid := readVerdict(ctx, path)
		if valid && v.Run == run {
			continue
		}
		if os.Remove(path) == nil && valid { // of two controllers, one gets it
			list = append(list, v)
		}
		if os.Remove(filepath.Dir(path)) == nil { // only root can
			_ = os.Remove(gate.Root)
		}
	}
	return list
}
