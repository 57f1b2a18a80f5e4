package runscmd

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"volant/controller/cli"
	"volant/controller/engine/run"
	"volant/controller/project/usererr"
	"volant/controller/report/events"
	"volant/controller/report/record"
	"volant/internal/atomicfile"
)

// screenOf returns the callbacks that replay a run with the output of each host.
func screenOf(p *cli.Session, s *record.Summary) *events.Bus {
	d := p.Display
	callback := "default"
	if s.Hosts != nil {
		d.Verbosity = s.Shown.Verbosity
		if s.Shown.Columns > 0 && !p.Color {
			d.Columns = s.Shown.Columns
		}
		callback = s.Shown.Callback
	}
	o := p.Callbacks().DefaultOptions(nil)
	if s.Hosts != nil {
		o.Check, o.Positional = s.Check, s.Playbooks
	}
	bus := events.NewBus(events.NewScreen(d))
	switch callback {
	case "minimal":
		bus.Add(events.NewMinimal(d, p.Callbacks().Format("minimal")))
	case "oneline":
		p.Callbacks().WarnDeprecated(callback)
		bus.Add(events.NewOneline(d, p.Callbacks().Format("minimal")))
	default:
		o.YAML = o.YAML || callback == "yaml"
		o.Sections = callback == "debug"
		bus.Add(events.NewDefault(d, o))
	}
	return bus
}

// readLines calls take for each line of a run's record.
func readLines(s *record.Summary, take func(record.Line)) error {
	r, err := record.Open(s.Path)
	if err != nil {
		return err
	}
	defer r.Close() //nolint:errcheck // only read
	for {
		l, err := r.Next()
		if l == nil || err != nil {
			return err
		}
		take(l)
	}
}

// textOfRun prints what the terminal showed.
func textOfRun(_ context.Context, j *cli.Session, opt *runsOptions) error {
	id, err := findRecord(j, opt.Names[0])
	if err != nil {
		return err
	}
	s, err := records(j).Summary(id)
	if err != nil {
		return err
	}
	p := NewPlayback(j, s, opt.Grouped)
	defer p.Close()
	return p.readAll()
}

// followRun shows a run in progress, from its beginning to its end.
func followRun(ctx context.Context, j *cli.Session, opt *runsOptions) error {
	name := "last"
	if len(opt.Names) > 0 {
		name = opt.Names[0]
	}
	id, err := findRecord(j, name)
	if err != nil {
		return err
	}
	s, err := records(j).Summary(id)
	if err != nil {
		return err
	}
	ended, err := follow(ctx, j, s, opt.Grouped)
	if err == nil && !ended {
		j.Display.Note("The run %s was interrupted.", id)
	}
	return err
}

// follow prints a record as it grows, and reports whether it has the end of the run.
func follow(ctx context.Context, j *cli.Session, s *record.Summary, group bool) (ended bool, _ error) {
	r, err := record.Open(s.Path)
	if err != nil {
		return false, err
	}
	defer r.Close() //nolint:errcheck // only read
	p := NewPlayback(j, s, group)
	err = r.Follow(ctx, func(l record.Line) error {
		p.Line(l)
		j.Flush()
		return nil
	})
	p.Close()
	return p.End != nil, err
}

// eventsOfRun prints the events of a run for other programs.
func eventsOfRun(_ context.Context, j *cli.Session, opt *runsOptions) error {
	id, err := findRecord(j, opt.Names[0])
	if err != nil {
		return err
	}
	if opt.Format == "record" {
		r, err := record.Open(records(j).Path(id))
		if err != nil {
			return err
		}
		defer r.Close() //nolint:errcheck // only read
		out := bufio.NewWriter(j.Stdout)
		for {
			raw, err := r.Raw()
			if raw == nil || err != nil {
				return errors.Join(err, out.Flush())
			}
			_, _ = out.Write(append(raw, '\n')) // Flush has the error
		}
	}
	at := time.Now()
	clock := func() time.Time { return at }
	var callback events.Callback
	var junit *events.JUnit
	switch opt.Format {
	case "junit":
		junit = events.NewJUnit(j.Display, events.JUnitOptions{Now: clock, HideSetup: true})
		callback = junit
	case "runner":
		runner := events.NewRunner(j.Stdout, id, clock, j.Callbacks().DefaultOptions(nil))
		defer runner.Flush()
		callback = runner
	default:
		lines := events.NewJSONL(j.Stdout)
		lines.At(clock)
		callback = lines
	}
	p := &record.Replay{Bus: events.NewBus(callback), Time: func(t time.Time) { at = t }}
	s, err := records(j).Summary(id)
	if err != nil {
		return err
	}
	if err := readLines(s, p.Line); err != nil || junit == nil {
		return err
	}
	_, err = fmt.Fprint(j.Stdout, junit.Report(failureOf(s.End)))
	return err
}

// failureOf says why a run did not succeed. It returns "" if it did.
func failureOf(end *record.End) string {
	switch {
	case end == nil:
		return "The run was interrupted, or is still in progress."
	case end.Error != "":
		return end.Error
	case end.Code != 0:
		return fmt.Sprintf("The run ended with exit code %d (%s).", end.Code, end.State)
	}
	return ""
}

// exportRun copies a record to a file.
func exportRun(_ context.Context, j *cli.Session, opt *runsOptions) error {
	id, err := findRecord(j, opt.Names[0])
	if err != nil {
		return err
	}
	b, err := os.ReadFile(records(j).Path(id))
	if err != nil {
		return fmt.Errorf("exporting a run: %w", err)
	}

	const zstdSignature = "\x28\xb5\x2f\xfd"
	path := j.Absolute(opt.Names[1])
	if err := cli.CheckOutputFile(path, zstdSignature, "a record"); err != nil {
		return err
	}
	return atomicfile.Write(path, b, atomicfile.Options{Mode: 0o600})
}

// importRuns imports records from another controller.
func importRuns(_ context.Context, j *cli.Session, opt *runsOptions) error {
	if j.StateDir() == "" {
		return run.ErrNoStateDir
	}
	return ImportInto(j, records(j), opt.Names, func(string) error { return nil })
}

// ImportInto puts records into a directory. Each new file is given to own before it gets
// its name.
func ImportInto(j *cli.Session, dir record.Dir, names []string, own func(path string) error) error {
	if err := os.MkdirAll(string(dir), 0o700); err != nil {
		return fmt.Errorf("importing runs: %w", err)
	}
	if err := own(string(dir)); err != nil {
		return err
	}
	for _, name := range names {
		id, whole, err := dir.Import(j.Absolute(name), own)
		if errors.Is(err, record.ErrExists) {
			err = fmt.Errorf("run %s already exists", id)
		}
		if err != nil {
			return &usererr.Error{Msg: fmt.Sprintf("Cannot import %s: %s.", name, strings.TrimSuffix(err.Error(), "."))}
		}
		if !whole {
			j.Display.Note("%s is incomplete: the file is truncated, or its run was interrupted or still in progress. Import the complete file to replace it.", name)
		}
		j.Display.Print("Imported run "+id+".", "")
	}
	return nil
}
