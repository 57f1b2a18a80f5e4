package runscmd

import (
	"fmt"
	"io"
	"strings"
	"text/tabwriter"

	"volant/controller/cli"
	"volant/controller/report/record"
	"volant/internal/hostrange"
)

// printGroupedReport is printReport with host ranges. Problems come last, to stay in view.
func printGroupedReport(p *cli.Session, r *record.Report) error {
	b := &strings.Builder{}
	printTimes(b, r)
	printGroupedRecap(b, r.Recaps())
	printFindings(b, "CHANGED", r.Changed, hostRanges)
	printFindings(b, "NOT EVALUATED", r.NotEvaluated, hostRanges)
	printUndone(b, r.Undone, r.Hosts != nil && r.Check, p.Display.Verbosity > 0)
	isUndo := r.UndoResult() != ""
	if !isUndo {
		failures, handled := r.Failures()
		printFindings(b, "RESCUED OR IGNORED", handled, hostRanges)
		printFindings(b, "FAILED", failures, hostRanges)
	}
	printLockouts(b, r)
	printDrained(b, r)
	printGaps(b, r)
	if _, err := io.WriteString(p.Stdout, b.String()); err != nil || isUndo {
		return err
	}
	return printSummary(p, r.Summary)
}

func hostRanges(hosts []string) string { return record.Cell(hostrange.Join(hosts)) }

// printGroupedRecap prints one row for the hosts that have equal numbers.
func printGroupedRecap(b *strings.Builder, recaps []*record.HostRecap) {
	if len(recaps) == 0 {
		return
	}
	var rows []string
	hosts := map[string][]string{}
	for _, h := range recaps {
		row := fmt.Sprintf("%d\t%d\t%d\t%d\t%d\t%d\t%d", h.OK, h.Changed, h.Unreachable, h.Failed, h.Skipped, h.Rescued, h.Ignored)
		if hosts[row] == nil {
			rows = append(rows, row)
		}
		hosts[row] = append(hosts[row], h.Host)
	}
	t := tabwriter.NewWriter(b, 0, 8, 2, ' ', 0)
	_, _ = fmt.Fprintln(t, "\nOK\tCHANGED\tUNREACHABLE\tFAILED\tSKIPPED\tRESCUED\tIGNORED\tHOSTS")
	for _, row := range rows {
		_, _ = fmt.Fprintf(t, "%s\t%s\n", row, record.Cell(hostrange.Brief(hosts[row], shownHosts)))
	}
	_ = t.Flush() // to a string
}
