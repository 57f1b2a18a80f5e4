package main

import (
	"context"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"strings"

	"golang.org/x/term"

	"volant/controller/config"
	"volant/controller/events"
	"volant/controller/record"
	"volant/internal/atomicfile"
)

// standard is the standard output or error that path stands for, nil for any
// other file: what is written there stays in order with what the command prints.
func (p *process) standard(path string) io.Writer {
	switch atomicfile.Descriptor(path) {
	case 1:
		return p.stdout
	case 2:
		return p.stderr
	}
	return nil
}

// printable keeps the text of hosts, records and servers from controlling the terminal in all
// further output. The display's own colors stay.
func (p *project) printable(json bool) {
	p.Display.Filter = record.Printable
	out := &record.FilterWriter{W: p.stdout, Filter: record.Printable}
	if json {
		out.Filter = record.PrintableJSON
	}
	p.stdout = out
}

// write puts data into a file that the user named for output.
func (p *process) write(path string, data []byte, opt atomicfile.Options) error {
	if w := p.standard(path); w != nil {
		_, err := w.Write(data)
		return err
	}
	return atomicfile.Write(path, data, opt)
}

// stream opens a file that the user named for output that is written bit by bit;
// open is atomicfile.Create or Append. The file stays open until the process
// ends.
func (p *process) stream(path string, open func(string, fs.FileMode) (*os.File, error)) (io.Writer, error) {
	if w := p.standard(path); w != nil {
		return w, nil
	}
	return open(path, 0o600)
}

// page shows text through the pager if standard output is a terminal. The text may
// contain secrets (vault view), so it is never written to the log.
func (p *process) page(ctx context.Context, c *config.Config, d *events.Display, text string) error {
	pager := c.String("PAGER")
	f, ok := p.direct().(*os.File)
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
