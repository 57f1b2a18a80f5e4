package lockout

import (
	"context"
	"fmt"
	"strings"
	"time"

	"volant/controller/fleet"
	"volant/controller/record"
	"volant/wire"
)

const (
	collectWithin = 45 * time.Second // the agent waits for a revert in progress
	maxVerdicts   = 16
	maxShown      = 500 // bytes of a text from a host
	shownItems    = 5   // files and programs in a warning
)

// shown makes a text from a host fit for a message.
func shown(text string) string {
	return record.Cell(strings.ToValidUTF8(text[:min(len(text), maxShown)], ""))
}

// collect reports the verdicts that the agent of a link has announced.
func (k *Keeper) collect(ctx context.Context, name string, link fleet.Link) {
	ctx, cancel := context.WithTimeout(ctx, collectWithin)
	defer cancel()
	reply, err := fleet.AskLockout(ctx, link.Run, &wire.LockoutRequest{Op: wire.LockoutCollect, Run: k.opt.Run})
	if err == nil { // otherwise the next run asks again
		k.report(name, reply.Verdicts)
	}
}

func (k *Keeper) report(name string, verdicts []wire.LockoutVerdict) {
	for _, v := range verdicts[:min(len(verdicts), maxVerdicts)] {
		text := describe(name, &v)
		k.opt.Warn(text)
		k.opt.Record(&record.Lockout{Run: shown(v.Run), Host: name, State: record.LockoutReverted, Reason: text, Items: v.Items})
	}
}

func describe(name string, v *wire.LockoutVerdict) string {
	text := fmt.Sprintf("%s reverted run %s at %s, because no new login confirmed it.", name, shown(v.Run), v.Time.UTC().Format(time.RFC3339))
	if v.Remaining <= 0 {
		return text + " All of its changes were undone."
	}
	var list []string
	numerous := 0
	for _, it := range v.Items[:min(len(v.Items), v.Remaining, wire.MaxChanges)] {
		if it.Harmless || it.Status == wire.UndoRestored || it.Status == wire.UndoUnchanged { // the host had no room for the rest
			break
		}
		if it.Change.Kind == wire.ChangeFile || it.Change.Kind == wire.ChangeProgram {
			numerous++
			if numerous > shownItems {
				continue
			}
		}
		list = append(list, shown(fmt.Sprintf("%s %s (%s: %s)", it.Change.Kind, it.Change.Name, strings.ReplaceAll(string(it.Status), "_", " "), it.Reason)))
	}
	if more := v.Remaining - len(list); more > 0 {
		list = append(list, fmt.Sprintf("%d more", more))
	}
	return text + " It was only partly undone: " + strings.Join(list, "; ") + "."
}
