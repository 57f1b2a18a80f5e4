package api

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"time"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/adapters/humago"
	"github.com/danielgtaylor/huma/v2/sse"

	"volant/controller/change/plan"
	"volant/controller/report/record"
	"volant/controller/server/auth"
	"volant/controller/server/model"
	"volant/controller/server/status/runindex"
	"volant/controller/server/storage/damage"
	"volant/internal/wait"
)

// report calls view with the report of a run. That of a run in progress is valid only during the call.
func (v *v2) report(ctx context.Context, id string, view func(*record.Report)) error {
	if going := v.Live.Find(ctx, id); going != nil {
		going.View(func(r *record.Report, _ uint64) { view(r) })
		return nil
	}
	r, err := v.History.SharedReport(ctx, id)
	if err == nil {
		view(r)
	}
	return err
}

func (v *v2) runRecord(ctx context.Context, in *struct {
	RunInput
	Follow bool `query:"follow" doc:"Stream the output until the run finishes"`
},
) (*huma.StreamResponse, error) {
	dir, s, err := v.History.Summary(ctx, in.Run)
	if err != nil {
		return nil, err
	}
	path, whole := dir.Path(in.Run), runindex.SeesInventory(ctx, dir, s)
	return &huma.StreamResponse{Body: func(ctx huma.Context) {
		ctx.SetHeader("Content-Type", "application/zstd")
		ctx.SetHeader("Content-Disposition", fmt.Sprintf("attachment; filename=%q", in.Run+record.Suffix))
		v.copyFile(ctx, in.Run, path, whole, in.Follow)
	}}, nil
}

func (v *v2) runText(ctx context.Context, in *RunInput) (*huma.StreamResponse, error) {
	dir, _, err := v.History.Summary(ctx, in.Run)
	if err != nil {
		return nil, err
	}
	return &huma.StreamResponse{Body: func(ctx huma.Context) {
		ctx.SetHeader("Content-Type", "text/plain; charset=utf-8")
		if err := dir.WriteText(ctx.Context(), ctx.BodyWriter(), in.Run); err != nil && ctx.Context().Err() == nil {
			v.Log.Warn("Sending the output of a run failed", "run", in.Run, "error", err)
			_, _ = fmt.Fprintln(ctx.BodyWriter(), damage.Unreadable(err))
		}
	}}, nil
}

func (v *v2) deleteRun(ctx context.Context, in *RunInput) error {
	if err := requireRole(ctx, model.Administrator); err != nil {
		return err
	}
	if _, _, err := v.History.Summary(ctx, in.Run); err != nil && !record.IsDamaged(err) {
		return err
	}
	err := v.History.Forget(ctx, in.Run)
	if errors.Is(err, runindex.ErrPlanNeeded) {
		return huma.Error409Conflict("An open request needs the plan of this run. Cancel the request first.")
	}
	if errors.Is(err, record.ErrRunning) {
		return huma.Error409Conflict("This run is still in progress.")
	}
	if err != nil {
		return err
	}
	v.Access.Log(ctx, "record removed", in.Run, "")
	return nil
}

// binary describes a response that is not JSON.
func binary(kind, what string) map[string]*huma.Response {
	return map[string]*huma.Response{"200": {Description: what, Content: map[string]*huma.MediaType{kind: {Schema: &huma.Schema{Type: "string"}}}}}
}

// openCopy opens a record. copyMore writes what it has gained since the last call. Unless the
// record is wanted whole, the inventory is left out.
func openCopy(path string, whole bool, w io.Writer) (_ io.Closer, copyMore func() error, _ error) {
	if whole {
		f, err := os.Open(path)
		return f, func() error { _, err := f.WriteTo(w); return err }, err
	}
	r, err := record.Open(path)
	return r, record.NewExcerpt(r, w, plan.WithoutInputs).Copy, err
}

// copyFile sends a record. With follow, it also sends what is appended until the run ends.
func (v *v2) copyFile(ctx huma.Context, id, path string, whole, follow bool) {
	f, copyMore, err := openCopy(path, whole, ctx.BodyWriter())
	if err != nil {
		ctx.SetStatus(http.StatusNotFound)
		return
	}
	defer f.Close() //nolint:errcheck // only read
	_, w := humago.Unwrap(ctx)
	out, revoked := http.NewResponseController(w), v.revoked(ctx.Context(), id)
	_ = out.SetWriteDeadline(time.Time{}) // a run may be long
	for follow {
		going := record.Going(path) // before the rest is read: it is complete then
		if copyMore() != nil || out.Flush() != nil {
			return // the client disconnected, or the record is damaged
		}
		if !going {
			v.Live.AwaitIndex(ctx.Context(), id) // the client's next command must see the results
			break
		}
		if !wait.Sleep(ctx.Context(), followInterval) || revoked() {
			panic(http.ErrAbortHandler) // a complete response would mean that the run has ended
		}
	}
	_ = copyMore() // as above
}

// followInterval is how often a growing record is polled.
const followInterval = 100 * time.Millisecond

// recheckEvery is how often a stream checks the rights of its caller.
const recheckEvery = time.Second

// revoked returns a function that reports whether the caller of a stream has lost access to its run.
func (v *v2) revoked(ctx context.Context, id string) func() bool {
	checked := time.Now()
	return func() bool {
		if time.Since(checked) < recheckEvery {
			return false
		}
		checked = time.Now()
		ctx, ok := auth.Recheck(ctx)
		if !ok || model.PermissionsFrom(ctx).SeesAll() || v.Live.Find(ctx, id) != nil {
			return !ok
		}
		_, err := v.History.Record(ctx, id)
		return errors.Is(err, fs.ErrNotExist)
	}
}

// follow sends an event whenever a run changes. It reports whether the run has ended.
func (v *v2) follow(ctx context.Context, id string, send sse.Sender) bool {
	run, revoked := v.Live.Find(ctx, id), v.revoked(ctx, id)
	for known := uint64(0); run != nil; {
		version, over, err := run.Wait(ctx, known)
		if err != nil || revoked() {
			return false
		}
		var data Progress
		run.View(func(r *record.Report, _ uint64) { data = progressOf(r) })
		known = version
		if send.Data(data) != nil {
			return false
		}
		if over || !wait.Sleep(ctx, eventInterval) {
			return over
		}
	}
	return true
}

// eventInterval is the least time between two events.
const eventInterval = 500 * time.Millisecond
