package python

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"volant/hostagent/proc"
	"volant/internal/stopwatch"
)

// extraPackages lists the packages below ansible that the extra directory
// adds to, and whether it replaces files of the core's.
func extraPackages(base, extra string) (packages []string, isolate bool) {
	root := filepath.Join(extra, "ansible")
	_ = filepath.WalkDir(root, func(path string, d os.DirEntry, err error) error {
		if err != nil {
			return filepath.SkipDir
		}
		rel, err := filepath.Rel(extra, path)
		if err != nil {
			return filepath.SkipDir
		}
		if d.IsDir() {
			if d.Name() == "__pycache__" || rel == filepath.Join("ansible", "modules") {
				return filepath.SkipDir
			}
			if _, err := os.Stat(filepath.Join(base, rel, "__init__.py")); err == nil {
				packages = append(packages, strings.ReplaceAll(rel, "/", "."))
			}
			return nil
		}
		if d.Name() != "__init__.py" && strings.HasSuffix(rel, ".py") {
			if _, err := os.Stat(filepath.Join(base, rel)); err == nil {
				isolate = true
			}
		}
		return nil
	})
	return packages, isolate
}

// layouts remembers extraPackages per pair of directories, which never change.
var layouts sync.Map // [2]string -> layout

type layout struct {
	packages []string
	isolate  bool
}

func layoutOf(base, extra string) layout {
	k := [2]string{base, extra}
	if l, ok := layouts.Load(k); ok {
		return l.(layout)
	}
	var l layout
	l.packages, l.isolate = extraPackages(base, extra)
	layouts.Store(k, l)
	return l
}

// newSpawnRequest is r as server.py reads it, without the arguments.
func newSpawnRequest(r *Request) *spawnRequest {
	l := layoutOf(r.BaseDir, r.ExtraDir)
	req := &spawnRequest{
		Path: filepath.Join(r.ExtraDir, filepath.FromSlash(r.File)), FQN: r.FQN, Extra: r.ExtraDir,
		Isolate: l.isolate, Packages: l.packages, Cwd: rawStr(r.Cwd), Umask: r.Umask, Memory: r.MaxMemory, NoFile: max(r.MaxFiles, 0),
		Logged: r.Logged, Profile: r.profile(),
	}
	if req.Packages == nil {
		req.Packages = []string{}
	}
	for _, kv := range r.Environ {
		if k, v, ok := strings.Cut(kv, "="); ok && k != "" {
			req.Env = append(req.Env, [2]rawStr{rawStr(k), rawStr(v)})
		}
	}
	return req
}

// run forks one child and waits for it.
func (s *server) run(ctx context.Context, r *Request, forked func(int), output func(int, []byte)) (Output, error) {
	args, err := moduleArgs(r.Args)
	if err != nil {
		return Output{}, fmt.Errorf("encoding module arguments: %w", err)
	}
	req := newSpawnRequest(r)
	req.Hide, req.Replay = hideOf(r), r.replay
	req.Args = string(args)
	stdin, err := openStdin(nil)
	if err != nil {
		return Output{}, err
	}
	defer stdin.Close()
	outs, closeOurs, err := newStreams(r.MaxOutput, output)
	if err != nil {
		return Output{}, err
	}
	defer outs.close()
	events, forget, err := s.submit(req, stdin, outs.w[0], outs.w[1])
	closeOurs()
	if err != nil {
		return Output{}, err
	}
	defer s.release()
	defer forget()
	return s.wait(ctx, events, outs, forked)
}

// wait follows one child's events to its end.
func (s *server) wait(ctx context.Context, events <-chan event, outs *streams, forked func(int)) (Output, error) {
	pid := 0
	gone := make(chan struct{})
	cancelled := ctx.Done()
	running, stopSampling := stopwatch.Span{}, func() {}
	defer func() {
		stopSampling()
		running.End()
	}()
	for {
		select {
		case e, ok := <-events:
			switch {
			case !ok && pid == 0:
				return Output{}, errServerEnded
			case !ok: // the server died under its child: the child's end is not known
				close(gone)
				out := outs.finish()
				out.RC = 1
				return out, fmt.Errorf("the Python server exited while the module was running")
			case e.Variable != "":
				return Output{Why: e.Variable + " affects an import"}, errOtherEnvironment
			case e.Error != "":
				return Output{}, fmt.Errorf("starting the module: %s", e.Error)
			case e.Status != nil:
				close(gone)
				out := outs.finish()
				out.RC, out.imports = *e.Status, e.Imports
				out.Work = time.Duration(e.Work * float64(time.Second))
				if ctx.Err() != nil {
					return out, ctx.Err()
				}
				return out, nil
			case e.PID > 0:
				pid = e.PID
				outs.start(func() { proc.KillGroup(e.PID, gone) })
				running = stopwatch.Begin(ctx, stopwatch.PythonModule, "")
				stopSampling = proc.Sample(stopwatch.From(ctx), pid, false)
				if forked != nil {
					forked(pid)
				}
			}
		case <-cancelled:
			if pid == 0 {
				cancelled = nil
				// The pid is on its way: the child is ended as soon as it is known.
				select {
				case e, ok := <-events:
					if !ok || e.PID == 0 {
						return Output{}, ctx.Err()
					}
					pid = e.PID
					outs.start(nil)
				case <-time.After(proc.KillGrace):
					return Output{}, ctx.Err()
				}
			}
			cancelled = nil
			go proc.KillGroup(pid, gone) // ends after the grace at the latest
		}
	}
}

// lingering is how long a stream may stay open and quiet after the child
// ended: a daemon it left behind holds the other end.
const lingering = 200 * time.Millisecond

// streams are both output pipes of a child.
type streams struct {
	c [2]*proc.Capture
	w [2]*os.File

	started bool
}

func newStreams(max int64, output func(int, []byte)) (*streams, func(), error) {
	s := new(streams)
	for i := range s.c {
		var piece func([]byte)
		if output != nil {
			piece = func(b []byte) { output(i+1, b) }
		}
		var err error
		if s.c[i], s.w[i], err = proc.NewCapture(max, piece); err != nil {
			s.close()
			return nil, nil, err
		}
	}
	return s, func() {
		s.w[0].Close()
		s.w[1].Close()
	}, nil
}

// start reads the streams. kill is called if one exceeds its limit. Only the first call counts.
func (s *streams) start(kill func()) {
	if s.started {
		return
	}
	s.started = true
	for _, c := range s.c {
		go c.Read(kill) // ends with the stream, or when Finish gives up waiting
	}
}

func (s *streams) finish() Output {
	s.start(nil) // if the process was never named
	var out Output
	var cut [2]bool
	out.Stdout, cut[0] = s.c[0].Finish(lingering)
	out.Stderr, cut[1] = s.c[1].Finish(lingering)
	out.Truncated = cut[0] || cut[1]
	return out
}

// close releases what finish did not: after an early error.
func (s *streams) close() {
	for i := range s.c {
		if s.c[i] != nil {
			s.c[i].Close()
		}
		if s.w[i] != nil {
			s.w[i].Close()
		}
	}
}
