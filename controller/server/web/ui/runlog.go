package ui

import (
	"cmp"
	"fmt"
	"html/template"
	"maps"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/storage/damage"
	"volant/controller/server/web/runlog"
	"volant/controller/server/work/requests"
)

// logTab is a page of the log of a run.
type logTab struct {
	*runHead
	Log     *runlog.Log
	Page    *runlog.Page
	Query   runlog.Query
	Results []selectOption
	Names   []string // of groups and hosts, to suggest
	Damage  string

	search *regexp.Regexp
}

// readLogQuery reads the parameters of the log.
func readLogQuery(r *http.Request) (runlog.Query, *List) {
	list := newList(r, "", "")
	results := []string{"", "All results"}
	for _, name := range runlog.Results() {
		results = append(results, name, cmp.Or(map[string]string{"ok": "OK", "warning": "Warnings"}[name], capitalized(name)))
	}
	number := func(name string) int {
		n, err := strconv.Atoi(cmp.Or(list.parameter(name), "0"))
		if err != nil || n < 0 {
			list.fail("The parameter %s must be a number that is not negative.", name)
		}
		return n
	}
	return runlog.Query{
		Text: strings.TrimSpace(list.parameter("q")), Host: strings.TrimSpace(list.parameter("host")), Result: list.choose("result", "Result", results...),
		From: number("from"), Skip: number("skip"), At: list.parameter("at"), Last: list.parameter("follow") != "", Only: list.parameter("only") != "",
	}, list
}

func (p *runPages) runLog(w http.ResponseWriter, r *http.Request) error {
	q, list := readLogQuery(r)
	if err := listError(list); err != nil {
		return err
	}
	var page *Page
	tab := &logTab{Query: q, Results: list.Selects[0].Options}
	tab.search = regexp.MustCompile("(?i)" + regexp.QuoteMeta(q.Text)) // readLogQuery has checked the length and the encoding
	// The version comes before the log, so that a change in between causes a refresh.
	err := p.viewRun(r, "runlog", false, func(p *Page, head *runHead, report *record.Report) {
		page, tab.runHead = p, head
		if !q.Only {
			tab.Names = first(maxOptions, filterNames(report))
		}
	})
	if err == nil {
		tab.Log, err = p.outline(r, r.PathValue("run"))
	}
	if err == nil {
		tab.Page, err = tab.Log.Page(r.Context(), q)
	}
	if err != nil {
		return err
	}
	if tab.Log.Damage != nil {
		tab.Damage = damage.Unreadable(tab.Log.Damage)
	}
	page.Data = tab
	return p.show(w, r, http.StatusOK, "runlog", page)
}

// filterNames returns the groups of the hosts of a run, and then those hosts. The rest of the
// inventory has no lines in the log, and the reader may have no right to see it.
func filterNames(report *record.Report) (names []string) {
	if report.Hosts == nil {
		return nil
	}
	hosts := requests.Participants(report)
	tookPart := func(host string) bool { _, found := slices.BinarySearch(hosts, host); return found }
	for _, group := range slices.Sorted(maps.Keys(report.Groups)) {
		if slices.ContainsFunc(report.Members(group), tookPart) {
			names = append(names, group)
		}
	}
	return append(names, hosts...)
}

// Filtered reports whether a search or a filter is set.
func (t *logTab) Filtered() bool { return t.Query.Text+t.Query.Host+t.Query.Result != "" }

// URL returns the address of the log with the same filters. pairs alternate between name and value.
func (t *logTab) URL(pairs ...any) string {
	v := url.Values{"q": {t.Query.Text}, "host": {t.Query.Host}, "result": {t.Query.Result}}
	for pair := range slices.Chunk(pairs, 2) {
		v.Set(fmt.Sprint(pair[0]), fmt.Sprint(pair[1]))
	}
	maps.DeleteFunc(v, func(_ string, values []string) bool { return values[0] == "" })
	return strings.TrimSuffix("/runs/"+url.PathEscape(t.ID)+"/log?"+v.Encode()+strings.TrimSuffix("#"+v.Get("at"), "#"), "?")
}

// Later returns the address of the rows that follow those of v.
func (t *logTab) Later(v *runlog.View) string { return t.URL("at", v.ID, "skip", v.Before+len(v.Rows)) }

// Earlier returns the address of the rows before those of v.
func (t *logTab) Earlier(v *runlog.View) string {
	return t.URL("at", v.ID, "skip", max(0, v.Before-runlog.RowsPerPage))
}

// Time returns the time so many milliseconds after the start of the run.
func (t *logTab) Time(ms int64) time.Time {
	return t.Run.Begun.Add(time.Duration(ms) * time.Millisecond).UTC()
}

// Mark escapes text and highlights what was searched for.
func (t *logTab) Mark(text string) template.HTML {
	var b strings.Builder
	at := 0
	if t.Query.Text != "" {
		for _, m := range t.search.FindAllStringIndex(text, maxMarks) {
			b.WriteString(template.HTMLEscapeString(text[at:m[0]]) + "<mark>" + template.HTMLEscapeString(text[m[0]:m[1]]) + "</mark>")
			at = m[1]
		}
	}
	return template.HTML(b.String() + template.HTMLEscapeString(text[at:])) //nolint:gosec // escaped
}

const maxMarks = 50 // in a line

// Lines renders the lines of a row. A template would take several times as long.
func (t *logTab) Lines(row *runlog.Row) template.HTML {
	var b strings.Builder
	for _, l := range row.Lines {
		style := l.Style
		if style == "diff" {
			style = diffClass(l.Text)
		}
		fmt.Fprintf(&b, `<div class="log-line" id="%s-%d"><a class="n" href="?at=%[1]s-%[2]d#%[1]s-%[2]d">%[2]d</a><span class="%s">%s</span></div>`,
			row.ID, l.Number, style, t.Mark(l.Text))
	}
	return template.HTML(b.String()) //nolint:gosec // IDs and styles are ours, and Mark escapes
}
