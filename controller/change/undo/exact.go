package undo

import (
	"context"
	"slices"

	"volant/actions"
	"volant/controller/report/record"
	"volant/wire"
)

// undoIfAllowed undoes a host, unless it is mixed and must be exact. It then returns the host's
// result. The host is examined at its turn, since it may have changed after any earlier preview.
func (u *undoing) undoIfAllowed(ctx context.Context, r *actions.Run, h *hostUndo) (leftAlone *record.Undone, err error) {
	if !u.opt.Exact || slices.Contains(u.opt.AllowMixed, h.name) {
		return nil, h.undo(ctx)
	}

	preview := *h
	preview.opt = new(*u.opt)
	preview.opt.Request.Check = true
	preview.ask = askerWith(r, &u.plays, undoHost.PreviewUndo)
	if err := preview.undo(ctx); err != nil {
		return nil, err
	}

	result := preview.result(nil)
	switch {
	case result.Refused():
		return result, nil
	case result.Mixed():
		return leaveAlone(result), nil
	}
	return nil, h.undo(ctx)
}

// leaveAlone turns the preview of a mixed host into its result, which lists what makes it mixed.
func leaveAlone(preview *record.Undone) *record.Undone {
	obstacles := slices.DeleteFunc(preview.Items, func(it wire.UndoItem) bool { return record.Succeeded(it) || record.Harmless(it) })
	return &record.Undone{
		Run: preview.Run, Host: preview.Host, State: record.HostLeftAlone, Reason: preview.Reason,
		Items: obstacles, Commands: preview.Commands, Ports: preview.Ports, ChangesRemain: true,
	}
}
