package runscmd

import (
	"fmt"

	"volant/controller/cli"
	"volant/controller/report/events"
	"volant/controller/report/grouped"
	"volant/controller/report/record"
)

// Playback prints a run from the lines of its record.
type Playback struct {
	// End is nil until the run's last line.
	End *record.End
	// Summarize adds the summary on standard error to output that is not grouped.
	Summarize bool

	session *cli.Session
	run     *record.Summary
	replay  *record.Replay
	tally   *grouped.Tally
	grouped bool
	check   bool
}

// NewPlayback returns a Playback of the usual or the grouped output. The caller closes it.
func NewPlayback(p *cli.Session, s *record.Summary, group bool) *Playback {
	if !group {
		return playbackOf(p, s, screenOf(p, s))
	}
	callback := grouped.NewCallback(p.Display, p.Callbacks().Format("default"), s.Hosts != nil && s.Module != "")
	b := playbackOf(p, s, events.NewBus(events.NewScreen(p.Display), callback))
	b.grouped = true
	return b
}

func playbackOf(p *cli.Session, s *record.Summary, bus *events.Bus) *Playback {
	tally := grouped.NewTally(p.Masker)
	bus.Add(tally)
	return &Playback{session: p, run: s, replay: &record.Replay{Bus: bus}, tally: tally}
}

// Line takes the next line of the record.
func (b *Playback) Line(l record.Line) {
	switch l := l.(type) {
	case *record.Hosts:
		b.check = l.Check
	case *record.Stopping:
		b.tally.Event(events.Stopping{Hosts: l.Hosts})
	case *record.Run: // a resumed run continues after its end
		b.End = nil
	case *record.End:
		b.End = l
	}
	b.replay.Line(l)
}

// Close prints the last results, the error that ended the run, and the summary.
func (b *Playback) Close() {
	d := b.session.Display
	b.replay.Flush()
	b.replay.Bus.Flush()
	if b.End != nil && b.End.Shown != nil {
		d.Error(b.End.Shown.Err(), true)
	}
	if text := b.End.Incomplete(); text != "" {
		d.Note("%s", record.Cell(text))
	}
	if b.grouped {
		d.PrintPainted("\n" + b.summary())
	} else if b.Summarize {
		fmt.Fprint(b.session.Stderr, b.summary())
	}
}

func (b *Playback) summary() string {
	end := grouped.Ending{Check: b.check}
	if e := b.End; e != nil {
		end.Stats, end.Duration = e.Recap(), e.Ended.Sub(b.run.Begun)
		end.Interrupted, end.Error = e.State == record.StateInterrupted, e.Error != ""
	}
	return b.tally.Summary(b.session.Display, end)
}

// readAll takes all lines that the record has now.
func (b *Playback) readAll() error {
	return readLines(b.run, b.Line)
}

// printSummary prints only the summary of a recorded run.
func printSummary(p *cli.Session, s *record.Summary) error {
	b := playbackOf(p, s, events.NewBus())
	if err := b.readAll(); err != nil {
		return err
	}
	b.replay.Flush()
	p.Display.PrintPainted("\n" + b.summary())
	return nil
}
