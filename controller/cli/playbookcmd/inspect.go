package playbookcmd

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"

	"volant/controller/events"
	"volant/controller/lang/compile"
	"volant/controller/run"
	"volant/internal/jobenv"
)

// inspect is --list-hosts with jobenv.Inspect.
func (p *runner) inspect(ctx context.Context, prepared *run.Prepared, path string) error {
	script, err := os.ReadFile(path)
	if err != nil {
		return fmt.Errorf("reading %s: %w", jobenv.Inspect, err)
	}
	if len(script) == 0 { // the plays would keep their tasks
		return fmt.Errorf("the file of %s is empty", jobenv.Inspect)
	}
	prepared.Compile = compile.Options{OnlyScript: string(script)}
	_, err = prepared.Run(ctx, func(bus *events.Bus) error {
		bus.Add(inspectionPrinter{p.Direct()})
		return nil
	})
	return err
}

type inspectionPrinter struct{ out io.Writer }

// Event implements events.Callback.
func (p inspectionPrinter) Event(e events.Event) {
	r, ok := e.(events.Result)
	if !ok || r.Status != events.OK {
		return
	}
	output, _ := r.Value.Str("stdout")
	text, _ := json.Marshal(jobenv.Inspection{Host: r.Host, Output: output}) // it has only strings
	_, _ = fmt.Fprintf(p.out, "%s%s\n", jobenv.InspectionMark, text)         // the server misses the host
}
