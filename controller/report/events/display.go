package events

import (
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"
	"unicode/utf8"

	"golang.org/x/text/width"

	"volant/controller/project/compat"
	"volant/controller/project/usererr"
	"volant/internal/lazyregexp"
	"volant/internal/masking"
)

// Display writes to the terminal as ansible-core's display object: coloured
// lines, banners, and warnings, deprecations and errors once each. It is safe
// for use by several goroutines.
type Display struct {
	Behavior compat.Behavior // the ansible-core version whose output is reproduced

	Masker *masking.Masker // masks everything that is shown or logged; may be nil

	Verbosity int
	Columns   int  // width of banners, at least 79
	Color     bool // whether to colour at all
	// Colors maps an event ("ok", "changed", ...) to a colour name.
	Colors map[string]string
	// Deprecations says whether deprecation warnings are shown.
	Deprecations bool
	VerboseErr   bool // verbose lines go to standard error
	Debugging    bool // whether Debug shows anything

	// LogVerbosity is as Verbosity for the log; 0 is that of the display.
	LogVerbosity int
	// Filter, unless nil, rewrites all text before it is colored.
	Filter func(string) string
	// Remedy, unless nil, returns a line for standard error to follow the error with that message, or "".
	Remedy func(message string) string
	// Suggests turns on suggestions for misspelled names. It is off where the text becomes data.
	Suggests bool

	mu       sync.Mutex
	out, err io.Writer
	log      Log
	seen     map[string]struct{}
	progress string // what is shown below the last line, see Progress
	muted    bool
	through  func(l Line, write func())
}

// Log receives what is shown, without colours, with the level of Python's
// logging: "INFO", "WARNING" or "ERROR".
type Log interface{ Line(level, msg string) }

// NewDisplay returns a Display without colours that writes to out and err; log
// receives a copy and may be nil.
func NewDisplay(out, err io.Writer, log Log) *Display {
	return &Display{
		Columns: 79, Deprecations: true, Colors: defaultColors,
		out: out, err: err, log: log, seen: map[string]struct{}{},
	}
}

var _ usererr.Sink = (*Display)(nil)

// defaultColors are the colours of ansible-core's configuration defaults.
var defaultColors = map[string]string{
	"ok": "green", "changed": "yellow", "skip": "cyan", "unreachable": "bright red", "error": "red",
	"warn": "bright purple", "debug": "dark gray", "verbose": "blue", "deprecate": "purple",
	"highlight": "white", "included": "cyan", "diff_add": "green", "diff_remove": "red", "diff_lines": "cyan",
}

// codes are the terminal sequences of the colour names.
var codes = map[string]string{
	"black": "0;30", "bright gray": "0;37", "blue": "0;34", "white": "1;37", "green": "0;32", "bright blue": "1;34",
	"cyan": "0;36", "bright green": "1;32", "red": "0;31", "bright cyan": "1;36", "purple": "0;35",
	"bright red": "1;31", "yellow": "0;33", "bright purple": "1;35", "dark gray": "1;30", "bright yellow": "1;33",
	"magenta": "0;35", "bright magenta": "1;35", "normal": "0",
}

// Paint colours text for an event when colours are on.
func (d *Display) Paint(text, event string) string {
	if !d.Color || event == "" {
		return text
	}
	code := colorCode(d.Colors[event])
	if code == "" {
		return text
	}
	parts := strings.Split(text, "\n")
	for i, p := range parts {
		parts[i] = "\x1b[" + code + "m" + p + "\x1b[0m"
	}
	return strings.Join(parts, "\n")
}

// numbered are the colours of a terminal with 256 of them.
var numbered = lazyregexp.New(`^(?:color([0-9]+)|rgb([0-5])([0-5])([0-5])|gray([0-9]+))$`)

// colorCode is the terminal's code of a colour's name, empty for none.
func colorCode(name string) string {
	if c, ok := codes[name]; ok {
		return c
	}
	m := numbered.FindStringSubmatch(name)
	if m == nil {
		return ""
	}
	n := func(i int) int { v, _ := strconv.Atoi(m[i]); return v } // digits, or none: 0
	switch {
	case m[1] != "":
		return "38;5;" + m[1]
	case m[2] != "":
		return fmt.Sprintf("38;5;%d", 16+36*n(2)+6*n(3)+n(4))
	}
	return fmt.Sprintf("38;5;%d", 232+n(5))
}

// painted are the sequences that Paint writes.
var painted = lazyregexp.New("\x1b\\[[0-9;]*m")

// Print shows msg on standard output in the colour of event.
func (d *Display) Print(msg, event string) { d.print(msg, event, false, levelInfo) }

// Show is Print for what only the screen is to have: the log does not.
func (d *Display) Show(msg string) { d.print(msg, "", false, levelNone) }

// PrintErr shows msg on standard error.
func (d *Display) PrintErr(msg, event string) { d.print(msg, event, true, levelInfo) }

// The levels of a Log.
const (
	levelNone    = "" // not for the log
	levelInfo    = "INFO"
	levelWarning = "WARNING"
	levelError   = "ERROR"
)

func (d *Display) print(msg, event string, stderr bool, level string) {
	d.show(Line{Text: msg, Event: event, Stderr: stderr, Level: level})
}

// filter masks secrets and applies Filter.
func (d *Display) filter(text string) string { return d.printable(d.Masker.Mask(text)) }

// printable applies Filter.
func (d *Display) printable(text string) string {
	if d.Filter == nil {
		return text
	}
	return d.Filter(text)
}

// printPainted is Print for a text whose parts are filtered and colored already.
func (d *Display) printPainted(msg string) { d.showFiltered(Line{Text: msg, Level: levelInfo}) }

// PrintPainted is printPainted for other packages. It prints nothing for an empty text.
func (d *Display) PrintPainted(msg string) {
	if msg != "" {
		d.printPainted(msg)
	}
}

func (d *Display) show(l Line) {
	l.Text = d.filter(l.Text)
	d.showFiltered(l)
}

func (d *Display) showFiltered(l Line) {
	msg, event, stderr, level := l.Text, l.Event, l.Stderr, l.Level
	msg = strings.ReplaceAll(msg, "\r\n", "\n")
	if !utf8.ValidString(msg) {
		msg = strings.ToValidUTF8(msg, "?")
		d.Warn(Warning{Msg: `Non UTF-8 encoded data replaced with "?" while displaying text to stdout/stderr.`})
	}
	l.Text = msg
	d.pass(l, func() {
		d.mu.Lock()
		defer d.mu.Unlock()
		d.write(d.Paint(strings.TrimSuffix(msg, "\n"), event)+"\n", stderr)
		if d.log != nil && msg != "" && level != levelNone {
			d.log.Line(level, painted.ReplaceAllString(strings.TrimLeft(msg, "\n"), ""))
		}
	})
}

// raw writes what a plugin printed, which may be a part of a line.
func (d *Display) raw(text string, stderr bool) {
	text = d.filter(text)
	d.pass(Line{Text: text, Stderr: stderr, Piece: true}, func() {
		d.mu.Lock()
		defer d.mu.Unlock()
		w := d.out
		if stderr {
			w = d.err
		}
		_, _ = io.WriteString(w, text)
	})
}

// Line is what a Display is to show.
type Line struct {
	Text   string // without colours
	Event  string // says which colour it has
	Stderr bool
	Level  string // of Python's logging; "" is not for the log
	Piece  bool   // a part of a line, to be shown as it is
	// Verbosity is how many -v show the line, 0 where it is always shown.
	Verbosity int
}

// Through has show decide when each Line is written, by calling write, or write it in a
// way of its own. nil ends that.
func (d *Display) Through(show func(l Line, write func())) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.through = show
}

// pass has a line written, unless the display is muted.
func (d *Display) pass(l Line, write func()) {
	d.mu.Lock()
	muted, through := d.muted, d.through
	d.mu.Unlock()
	switch {
	case muted:
	case through != nil:
		through(l, write)
	default:
		write()
	}
}

// Written writes text as it is, now, and puts the progress below it if a line ends there.
// A warning that was shown before is left out.
func (d *Display) Written(text string, stderr bool) {
	text = d.Masker.Mask(text)
	if plain := painted.ReplaceAllString(text, ""); strings.HasPrefix(plain, "[WARNING]: ") && !d.first(plain) {
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.write(text, stderr)
}

func (d *Display) write(text string, stderr bool) {
	w := d.out
	if stderr {
		w = d.err
	}
	d.clear()
	// A reader that went away must not stop the run: write errors are dropped.
	_, _ = io.WriteString(w, text)
	if strings.HasSuffix(text, "\n") {
		d.draw()
	}
}

// Mute keeps what is to be shown from being shown, or ends that: it was shown
// before, by the process whose run is resumed.
func (d *Display) Mute(on bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.muted = on
}

// Progress shows text below everything else on standard error, which must be a
// terminal, until the next call; empty text ends it.
func (d *Display) Progress(text string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.clear()
	d.progress = d.Masker.Mask(text)
	d.draw()
}

func (d *Display) clear() {
	if d.progress != "" {
		_, _ = io.WriteString(d.err, "\r\x1b[K")
	}
}

func (d *Display) draw() {
	if d.progress != "" {
		_, _ = io.WriteString(d.err, d.progress)
	}
}

// Verbose shows msg when -v was given at least level times.
func (d *Display) Verbose(level int, msg string) {
	switch {
	case d.Verbosity >= level:
		d.show(Line{Text: msg, Event: "verbose", Stderr: d.VerboseErr, Level: levelInfo, Verbosity: level})
	case d.log != nil && d.LogVerbosity >= level:
		d.log.Line(levelInfo, d.Masker.Mask(msg))
	}
}

// Debug shows msg with this process and the time before it, as ansible-core
// does with its setting DEFAULT_DEBUG.
func (d *Display) Debug(msg string) {
	if d.Debugging {
		now := float64(time.Now().UnixMicro()) / 1e6
		d.print(fmt.Sprintf("%6d %0.5f: %s", os.Getpid(), now, msg), "debug", false, levelInfo)
	}
}

// Banner shows msg and stars up to the terminal's width.
func (d *Display) Banner(msg, event string) {
	msg = strings.TrimSpace(msg)
	d.Print("\n"+msg+" "+strings.Repeat("*", max(3, d.Columns-textWidth(msg))), event)
}

// FitWidth returns the start of s that fits into so many terminal cells.
func FitWidth(s string, cells int) string {
	for i, r := range s {
		if cells -= textWidth(string(r)); cells < 0 {
			return s[:i]
		}
	}
	return s
}

// textWidth is the number of terminal cells of s.
func textWidth(s string) int {
	n := 0
	for _, r := range s {
		switch {
		case r < 0x20, r >= 0x300 && r <= 0x36f, r >= 0x200b && r <= 0x200f, r >= 0xfe00 && r <= 0xfe0f:
		case r < 0x7f:
			n++
		default:
			switch width.LookupRune(r).Kind() {
			case width.EastAsianWide, width.EastAsianFullwidth:
				n += 2
			default:
				n++
			}
		}
	}
	return n
}

// first reports whether text was not shown before.
func (d *Display) first(text string) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if _, ok := d.seen[text]; ok {
		return false
	}
	d.seen[text] = struct{}{}
	return true
}

// Warn shows a warning once, without white space around it.
func (d *Display) Warn(w Warning) { d.Warning(w.AsError()) }

// Warning shows an error's text as a warning, once.
func (d *Display) Warning(err error) {
	if text := "[WARNING]: " + usererr.Verbose(err); d.first(text) {
		d.print(text, "warn", true, levelWarning)
	}
	d.Suggest("", usererr.SuggestionOf(err))
}

// Note shows a plain warning once.
func (d *Display) Note(format string, args ...any) {
	d.Warn(Warning{Msg: fmt.Sprintf(format, args...)})
}

// Error shows an error block once, on standard error when stderr is set.
func (d *Display) Error(err error, stderr bool) {
	if text := "[ERROR]: " + usererr.Verbose(err); d.first(text) {
		d.print(text, "error", stderr, levelError)
	}
	d.Advise(err)
}

// Advise shows the suggestion and the remedy for an error, once each.
func (d *Display) Advise(err error) {
	d.Suggest("", usererr.SuggestionOf(err))
	if d.Remedy == nil {
		return
	}
	if text := d.Remedy(usererr.Brief(err)); text != "" && d.first(text) {
		d.print(text, "warn", true, levelWarning)
	}
}

// Deprecated shows a deprecation of the controller's own.
func (d *Display) Deprecated(p usererr.Deprecation) { d.deprecated(deprecationError(p)) }

// DeprecationOf is a deprecation of the controller's as a task has it.
func DeprecationOf(p usererr.Deprecation) Deprecation {
	out := Deprecation{Msg: p.Msg, Help: p.Help, Pos: p.Pos, Version: p.Version, Date: p.Date, Collection: "ansible.builtin"}
	if p.Pos.IsZero() {
		out.Excerpt = p.Excerpt
	}
	if p.By != nil {
		out.Collection, out.Plugin, out.PluginType = p.By.Collection, p.By.Plugin, p.By.Type
	}
	return out
}

// Deprecate shows a deprecation once, after the hint how to turn them off.
func (d *Display) Deprecate(p Deprecation) { d.deprecated(p.err()) }

func (d *Display) deprecated(e error) {
	if !d.Deprecations {
		return
	}
	d.Note("Deprecation warnings can be disabled by setting `deprecation_warnings=False` in ansible.cfg.")
	if text := "[DEPRECATION WARNING]: " + usererr.Verbose(e); d.first(text) {
		d.PrintErr(text, "deprecate")
	}
}

// Text is the deprecation's message with the sentence about its removal.
func (p Deprecation) Text() string {
	var parts []string
	parts = append(parts, "This feature will be removed")
	who := ""
	switch {
	case p.PluginType == "":
	case p.Plugin == "":
		who = fmt.Sprintf("the %s API", pluginType(p.PluginType))
	default:
		who = fmt.Sprintf("%s '%s'", pluginType(p.PluginType), p.Plugin)
	}
	if p.Collection != "" && who != "" {
		who += " in"
	}
	from := ""
	switch p.Collection {
	case "":
	case "ansible.builtin":
		from = "ansible-core"
	default:
		from = "collection '" + p.Collection + "'"
	}
	if who != "" || from != "" {
		parts = append(parts, "from")
	}
	for _, s := range []string{who, from} {
		if s != "" {
			parts = append(parts, s)
		}
	}
	switch {
	case p.Collection == "":
		parts = append(parts, "in the future")
	case p.Date != "":
		parts = append(parts, "in a release after "+p.Date)
	case p.Version != "":
		parts = append(parts, "version "+p.Version)
	default:
		parts = append(parts, "in a future release")
	}
	return sentences(p.Msg, strings.Join(parts, " ")+".")
}

func pluginType(t string) string {
	if t == "module" {
		return t
	}
	return t + " plugin"
}

func sentences(a, b string) string {
	end := func(s string) string {
		s = strings.TrimSpace(s)
		if s != "" && !strings.ContainsAny(s[len(s)-1:], "!?.") {
			s += "."
		}
		return s
	}
	return strings.TrimSpace(end(a) + " " + end(b))
}
