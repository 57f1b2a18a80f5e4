package playbookcmd

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"

	"volant/controller/engine/run"
	"volant/controller/project/lang/compile"
	"volant/controller/report/events"
	"volant/internal/jobenv"
	"volant/internal/py/value"
)

// inspect is --list-hosts with jobenv.Inspect.
func (p *runner) inspect(ctx context.Context, prepared *run.Prepared, path string) error {
	var task jobenv.InspectionTask
	text, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(text, &task)
	}
	if err != nil {
		return fmt.Errorf("reading %s: %w", jobenv.Inspect, err)
	}
	prepared.Compile = compile.Options{Inspection: &task}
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
	answer := jobenv.Inspection{Host: r.Host}
	answer.Output, _ = r.Value.Str("stdout")
	if problems, ok := r.Value.Lookup("problems").(*value.List); ok {
		for _, problem := range problems.Items {
			answer.Problems = append(answer.Problems, value.Str(problem))
		}
	}
	text, _ := json.Marshal(answer)                                  // it has only strings
	_, _ = fmt.Fprintf(p.out, "%s%s\n", jobenv.InspectionMark, text) // the server misses the host
}
