package ui

import (
	"fmt"
	"html/template"
	"net/url"
	"strings"
	"time"

	"volant/controller/change/plan"
	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/work/runspec"
	"volant/internal/plural"
	"volant/internal/shorten"
	"volant/internal/thousands"
)

// functions are those of the templates.
func functions() template.FuncMap {
	return template.FuncMap{
		"actionLabel":  func(a plan.Action) string { return actionLabels[a] },
		"ago":          func(t time.Time) string { return ago(time.Since(t)) },
		"at":           at,
		"auditAction":  auditAction,
		"changeLabel":  changeLabel,
		"itemLabel":    itemLabel,
		"class":        class,
		"count":        formatCount,
		"detailclass":  detailClass,
		"dict":         dict,
		"diffclass":    diffClass,
		"first":        first,
		"hostURL":      hostURL,
		"hosts":        someHosts,
		"capitalized":  capitalized,
		"join":         strings.Join,
		"limited":      model.LimitText,
		"lines":        func(s string) []string { return strings.Split(strings.TrimRight(s, "\n"), "\n") },
		"marked_code":  markedCode,
		"minus":        func(a, b int) int { return a - b },
		"number":       thousands.Format,
		"oneline":      oneLine,
		"options":      options,
		"outcome":      outcomeLabel,
		"past":         func(t time.Time) bool { return !t.After(time.Now()) },
		"promptValues": runspec.PromptList,
		"requestTitle": requestTitle,
		"runStatus":    runLabel,
		"seconds":      func(ms int64) string { return took(time.Duration(ms) * time.Millisecond) },
		"short":        short,
		"specRows":     runspec.Parameters,
		"status":       statusOf,
		"took":         took,
		"word":         record.Word,
	}
}

// hostURL is the address of a host's page, or of another page about a host, which ends
// with its name.
func hostURL(parts ...string) string {
	name := url.PathEscape(parts[len(parts)-1])
	if name == "." || name == ".." { // browsers would take it for a directory
		name = "%00" + name
	}
	if len(parts) == 1 {
		return "/hosts/" + name
	}
	return "/runs/" + url.PathEscape(parts[0]) + "/hosts/" + name
}

// hostOf decodes the name that hostURL encoded.
func hostOf(value string) string { return strings.TrimPrefix(value, "\x00") }

// at renders a time, which a script converts to the reader's zone.
func at(t time.Time) template.HTML {
	if t.IsZero() {
		return "never"
	}
	form := "2 Jan 15:04"
	if t.Year() != time.Now().Year() {
		form = "2 Jan 2006"
	}
	return template.HTML(fmt.Sprintf(`<time datetime="%s" title="%s">%s</time>`, //nolint:gosec // times alone
		t.UTC().Format(time.RFC3339), t.Format("Monday, 2 January 2006, 15:04:05 MST"), t.Format(form)))
}

func ago(d time.Duration) string {
	unit := func(n int, name string) string { return plural.Count(n, name) + " ago" }
	switch {
	case d < 10*time.Second:
		return "just now"
	case d < time.Minute:
		return unit(int(d.Seconds()), "second")
	case d < time.Hour:
		return unit(int(d.Minutes()), "minute")
	case d < 48*time.Hour:
		return unit(int(d.Hours()), "hour")
	}
	return unit(int(d.Hours()/24), "day")
}

// took formats a duration.
func took(d time.Duration) string {
	switch {
	case d == 0:
		return ""
	case d < time.Second:
		return fmt.Sprintf("%.2f s", d.Seconds())
	case d < time.Minute:
		return fmt.Sprintf("%.1f s", d.Seconds())
	case d < time.Hour:
		return strings.TrimSuffix(fmt.Sprintf("%d min %d s", int(d.Minutes()), int(d.Seconds())%60), " 0 s")
	}
	return strings.TrimSuffix(fmt.Sprintf("%d h %d min", int(d.Hours()), int(d.Minutes())%60), " 0 min")
}

// class returns the CSS class of a state. Each has a color and a shape.
func class(state any) string {
	switch fmt.Sprint(state) {
	case string(record.StateFailed), string(record.StateSomeFailed), string(record.StateNoHosts), string(model.HostFailed):
		return "failed"
	case string(record.StateChanged):
		return "applied"
	case string(model.HostDrifted):
		return "changed"
	case string(record.StateUnreachable), string(record.StateSomeUnreachable), string(model.HostUnreachable):
		return "lost"
	case string(model.HostPending), string(model.HostNew):
		return "waits"
	case string(record.StateRunning):
		return "going"
	case string(record.StateOK):
		return "ok"
	}
	return "none"
}

func short(commit string) string { return commit[:min(8, len(commit))] }

// shownHosts is how many hosts a line names.
const shownHosts = 4

// someHosts names a few hosts.
func someHosts(names []string) string {
	if len(names) <= shownHosts {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %s more", strings.Join(names[:shownHosts-1], ", "), thousands.Format(len(names)-shownHosts+1))
}

// maxOptions bounds the options of a select element.
const maxOptions = 1000

// options returns the first options of a select element, always with the selected one.
func options(names []string, selected string) template.HTML {
	var b strings.Builder
	omitted := 0
	for i, name := range names {
		switch {
		case name == selected:
			b.WriteString("<option selected>" + template.HTMLEscapeString(name) + "</option>")
		case i < maxOptions:
			b.WriteString("<option>" + template.HTMLEscapeString(name) + "</option>")
		default:
			omitted++
		}
	}
	if omitted > 0 {
		fmt.Fprintf(&b, "<option disabled>and %d more</option>", omitted)
	}
	return template.HTML(b.String()) //nolint:gosec // escaped above
}

func first(n int, names []string) []string { return names[:min(n, len(names))] }

// oneLine returns the beginning of a message.
func oneLine(s string) string { return shorten.Text(record.Headline(s), 300, "...") }

// markedCode renders the text between backticks as code.
func markedCode(s string) template.HTML {
	var out strings.Builder
	for i, part := range strings.Split(s, "`") {
		part = template.HTMLEscapeString(part)
		if i%2 == 1 {
			part = "<code>" + part + "</code>"
		}
		out.WriteString(part)
	}
	return template.HTML(out.String()) //nolint:gosec // escaped above
}

// diffClass returns the CSS class of a line of a diff.
func diffClass(line string) string {
	switch {
	case strings.HasPrefix(line, "+++"), strings.HasPrefix(line, "---"), strings.HasPrefix(line, "@@"):
		return "head"
	case strings.HasPrefix(line, "+"):
		return "add"
	case strings.HasPrefix(line, "-"):
		return "del"
	}
	return ""
}

// dict gives a template several values by name.
func dict(pairs ...any) map[string]any {
	out := map[string]any{}
	for i := 0; i+1 < len(pairs); i += 2 {
		out[fmt.Sprint(pairs[i])] = pairs[i+1]
	}
	return out
}

// jobURL is the address of a job's page.
func jobURL(project, job string) string {
	return "/jobs/" + url.PathEscape(project) + "/" + url.PathEscape(job)
}

// formatCount is plural.Count with thousands separators.
func formatCount(n int, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return thousands.Format(n) + " " + noun
}
