package cli

import (
	"context"
	"encoding/json"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"strings"

	"golang.org/x/term"

	"volant/controller/project/config"
	"volant/controller/report/events"
	"volant/controller/report/record"
	"volant/internal/atomicfile"
)

// Standard returns the standard output or error that path refers to, or nil for any other file. Writes
// to it stay in order with the command's own output.
func (p *Process) Standard(path string) io.Writer {
	switch atomicfile.Descriptor(path) {
	case 1:
		return p.Stdout
	case 2:
		return p.Stderr
	}
	return nil
}

// Printable keeps the text of hosts, records and servers from controlling the terminal in all
// further output. The display's own colors stay.
func (p *Session) Printable(json bool) {
	p.Display.Filter = record.Printable
	out := &record.FilterWriter{W: p.Stdout, Filter: record.Printable}
	if json {
		out.Filter = record.PrintableJSON
	}
	p.Stdout = out
}

// PrintJSON writes v to standard output as indented JSON.
func (p *Process) PrintJSON(v any) error {
	e := json.NewEncoder(p.Stdout)
	e.SetIndent("", "  ")
	return e.Encode(v)
}

// WriteFile puts data into a file that the user named for output.
func (p *Process) WriteFile(path string, data []byte, opt atomicfile.Options) error {
	if w := p.Standard(path); w != nil {
		_, err := w.Write(data)
		return err
	}
	return atomicfile.Write(path, data, opt)
}

// Stream opens a file that the user named for output that is written incrementally; open is
// atomicfile.Create or Append. The file stays open until the process ends.
func (p *Process) Stream(path string, open func(string, fs.FileMode) (*os.File, error)) (io.Writer, error) {
	if w := p.Standard(path); w != nil {
		return w, nil
	}
	return open(path, 0o600)
}

// Page shows text through the pager if standard output is a terminal. The text may
// contain secrets (vault view), so it is never written to the log.
func (p *Process) Page(ctx context.Context, c *config.Config, d *events.Display, text string) error {
	pager := c.String("PAGER")
	f, ok := p.Direct().(*os.File)
	if !ok || !term.IsTerminal(int(f.Fd())) || pager == "" {
		d.Show(text)
		return nil
	}
	cmd := exec.CommandContext(ctx, "/bin/sh", "-c", pager)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(text), f, os.Stderr
	cmd.Env = append(os.Environ(), "LESS=FRSX")
	if err := cmd.Run(); err != nil {
		d.Show(text)
	}
	return nil
}
