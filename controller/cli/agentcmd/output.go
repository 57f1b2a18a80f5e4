package agentcmd

import (
	"cmp"
	"fmt"
	"io"
	"strings"
	"time"

	"volant/controller/cli"
	"volant/controller/engine/run"
	"volant/wire"
)

// show prints the states; the error is the exit code: 4 when a host was
// unreachable, 2 when something else went wrong.
func (w *agentWork) show(states []agentState) error {
	code := 0
	for _, s := range states {
		switch {
		case s.State == "unreachable":
			code = run.CodeParser
		case s.Error != "" && code == 0:
			code = run.CodeUsage
		}
	}
	if w.opt.JSON {
		if err := w.j.PrintJSON(states); err != nil {
			return err
		}
	} else {
		for _, s := range states {
			s.print(w.j.Stdout, w.opt.Action == "keys")
		}
	}
	if code != 0 {
		return &cli.Exit{Code: code}
	}
	return nil
}

func (s *agentState) print(out io.Writer, keys bool) {
	line := fmt.Sprintf("%-20s %-11s", s.Host, s.State)
	if s.Undo != nil {
		line = fmt.Sprintf("%-20s %s", s.Host, s.Undo.Summary())
	} else if s.State == "running" {
		way := fmt.Sprintf("UDP %s:%d", s.Listen, s.Port)
		switch {
		case s.Listen == throughServer:
			way = "through the server"
		case s.Port == 0:
			way = "through SSH only"
		}
		line += fmt.Sprintf(" %s, %s, pid %d", s.Version, way, s.PID)
		if s.Since != nil {
			line += " since " + s.Since.Format(time.RFC3339)
		}
		if s.Unit != "" {
			line += ", " + s.Unit + " unit"
		}
	}
	if s.Older {
		line += ", older than the controller's " + wire.Release()
	}
	if s.Was != "" && s.Was != s.Version {
		line += " (was " + s.Was + ")"
	}
	if hasDetails := s.Undo != nil || s.State == "running"; hasDetails && s.Error != "" {
		line += ";"
	}
	if why := cmp.Or(s.Error, s.Cause); why != "" {
		line += " " + strings.ReplaceAll(why, "\n", " ")
	}
	fmt.Fprintln(out, strings.TrimRight(line, " "))
	if keys {
		for _, k := range s.Controllers {
			fmt.Fprintf(out, "    %s %s, until %s\n", k.Key, k.Name, k.Expires.Format(time.RFC3339))
		}
	}
}
