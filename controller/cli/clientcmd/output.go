package clientcmd

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/url"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"volant/controller/cli"
	"volant/controller/report/record"
	"volant/internal/hostrange"
	"volant/internal/shorten"
)

// listAll prints all items of a collection with printList.
func listAll[T any](ctx context.Context, r *remote, path string, query url.Values, heading string, row func(T) []string) error {
	items, err := r.newest(ctx, path, query, 0)
	if err != nil {
		return err
	}
	return printList(r, items, heading, row)
}

// newest returns the first items of a collection, and says so on standard error if a table lacks
// others. A limit of 0 selects all.
func (r *remote) newest(ctx context.Context, path string, query url.Values, limit int) ([]json.RawMessage, error) {
	items, more, err := r.List(ctx, path, query, limit)
	if more && !r.json {
		fmt.Fprintf(r.Stderr, "Showing the newest %d. Use -n for more.\n", limit)
	}
	if len(items) == 0 && err == nil && !r.json {
		r.warnOfUnknownNames(ctx, query)
	}
	return items, err
}

// warnOfUnknownNames keeps a misspelled filter from looking like an absence of problems. It is no
// error, because runs and requests outlast their jobs and hosts.
func (r *remote) warnOfUnknownNames(ctx context.Context, query url.Values) {
	warn := func(filter string) {
		fmt.Fprintf(r.Stderr, "Warning: the %s %q was not found on the server.\n", filter, query.Get(filter))
	}
	if path, err := cli.JobPath(query.Get("job")); err == nil && r.Get(ctx, path, nil) != nil {
		warn("job")
	}
	for _, filter := range []string{"project", "host"} {
		if name := query.Get(filter); cli.IsSegment(name) && r.Get(ctx, filter+"s/"+url.PathEscape(name), nil) != nil {
			warn(filter)
		}
	}
	if query.Has("group") {
		if hosts, _, err := r.List(ctx, "hosts", url.Values{"group": query["group"]}, 1); err == nil && len(hosts) == 0 {
			warn("group")
		}
	}
}

// printResult calls an operation, and prints its result as JSON or with show.
func printResult[T any](ctx context.Context, r *remote, method, path string, body any, show func(T) error) error {
	var text json.RawMessage
	if err := r.Do(ctx, method, path, body, &text); err != nil {
		return err
	}
	if r.json {
		return r.PrintJSON(text)
	}
	var result T
	if err := json.Unmarshal(text, &result); err != nil {
		return err
	}
	return show(result)
}

// printLines prints each text on exactly one line.
func (r *remote) printLines(lines ...string) error {
	for _, line := range lines {
		if _, err := fmt.Fprintln(r.Stdout, record.Cell(line)); err != nil {
			return err
		}
	}
	return nil
}

// details are labels with values, which are printed in two columns.
type details [][2]string

// add appends a row unless it has no value.
func (d *details) add(label string, values ...string) {
	if text := strings.Join(values, ", "); text != "" {
		*d = append(*d, [2]string{label, text})
	}
}

func (d *details) write(w io.Writer) error {
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	for _, row := range *d {
		fmt.Fprintf(table, "%s:\t%s\n", visible(row[0]), visible(row[1]))
	}
	return table.Flush()
}

// label returns a status of the API as pages spell it: "Would change" for would_change.
func label(status string) string {
	if status == "" {
		return "-"
	}
	return strings.ToUpper(status[:1]) + strings.ReplaceAll(status[1:], "_", " ")
}

// statusOf is the inverse of label. It also accepts the spelling of the API.
func statusOf(text string) string { return strings.ReplaceAll(strings.ToLower(text), " ", "_") }

// someHosts names hosts briefly enough for a table.
func someHosts(hosts []string) string {
	const ranges = 4
	return cmp.Or(hostrange.Brief(hosts, ranges), "-")
}

// without returns the hosts that are not among others.
func without(hosts, others []string) []string {
	excluded := map[string]bool{}
	for _, name := range others {
		excluded[name] = true
	}
	return slices.DeleteFunc(slices.Clone(hosts), func(name string) bool { return excluded[name] })
}

// firstLine shortens a message for a table.
func firstLine(text string) string {
	const width = 100
	text = strings.TrimSpace(text)
	line, _, _ := strings.Cut(text, "\n")
	if short := fmt.Sprintf("%.*s", width, line); short != text {
		return short + " ..."
	}
	return text
}

// errorLine is firstLine for a task's error. That of a command keeps the end of its output.
func errorLine(message string) string {
	headline := record.Headline(message)
	if strings.Contains(message, headline) {
		return firstLine(message)
	}
	return shorten.Text(headline, 300, "...")
}

// printList prints items as JSON, or as a table with a row for each.
func printList[T any](r *remote, items []json.RawMessage, heading string, row func(T) []string) error {
	if r.json {
		return r.PrintJSON(items)
	}
	decoded, err := decodeAll[T](items)
	if err != nil {
		return err
	}
	return printTable(r, decoded, heading, row)
}

func decodeAll[T any](items []json.RawMessage) ([]T, error) {
	decoded := make([]T, len(items))
	for i, text := range items {
		if err := json.Unmarshal(text, &decoded[i]); err != nil {
			return nil, err
		}
	}
	return decoded, nil
}

func printTable[T any](r *remote, items []T, heading string, row func(T) []string) error {
	table := tabwriter.NewWriter(r.Stdout, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, heading)
	for _, item := range items {
		cells := row(item)
		for i := range cells {
			cells[i] = record.Cell(cells[i])
		}
		fmt.Fprintln(table, strings.Join(cells, "\t"))
	}
	return table.Flush()
}

func localTime(t time.Time) string {
	if t.IsZero() {
		return "-"
	}
	return t.Local().Format("2006-01-02 15:04")
}
