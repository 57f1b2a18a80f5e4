package template

import (
	"slices"
	"sync/atomic"

	"volant/internal/py/value"
)

// A plan watches what templates read, to find uncertain values and secrets. A shared outcome keeps
// those notifications, and repeats the ones that have an effect for each host that uses it.

// maxNotifications bounds each list of a trace.
const maxNotifications = 1 << 18

// Relevance tells which calls of ScopeOptions.Reads and ScopeOptions.Values have no effect.
type Relevance interface {
	// MayBeUncertain is false if reading a variable of that name has no effect for any other host.
	MayBeUncertain(name string) bool
	// SecretsRead increases with each call of ScopeOptions.Values that has an effect.
	SecretsRead() int
	// SecretsVersion increases when such a call may have an effect that it did not have before.
	SecretsVersion() uint64
}

// trace has the notifications of one evaluation, in their order.
type trace struct {
	reads     []tracedRead
	ownReads  []tracedRead // the distinct reads of the task's host
	peerNames []string     // the distinct names that were read of other hosts
	texts     map[string]bool
	values    []tracedValue
	secrets   atomic.Pointer[tracedSecrets]
}

type tracedRead struct{ host, name string }

// tracedValue is a call of ValueWatcher.Rendered, or of Variable if source is nil.
type tracedValue struct {
	name   string
	source *value.Template
	value  any
}

// tracedSecrets are the values of a trace that have an effect at one Relevance.SecretsVersion.
type tracedSecrets struct {
	version uint64
	values  []tracedValue
}

// tracer fills the trace of a recorder.
type tracer struct{ *recorder }

// read is ScopeOptions.Reads.
func (r tracer) read(host, name string) {
	t, read := r.trace, tracedRead{host, name}
	if len(t.reads) == maxNotifications || len(t.peerNames) == maxRecordedNames {
		r.abandon()
		return
	}
	t.reads = append(t.reads, read)
	if host == "" && !slices.Contains(t.ownReads, read) {
		t.ownReads = append(t.ownReads, read)
	}
	if host != "" && !slices.Contains(t.peerNames, name) {
		t.peerNames = append(t.peerNames, name)
	}
}

// text is ScopeOptions.Texts.
func (r tracer) text(text string) {
	if len(r.trace.texts) == maxNotifications {
		r.abandon()
		return
	}
	if r.trace.texts == nil {
		r.trace.texts = map[string]bool{}
	}
	r.trace.texts[text] = true
}

// Variable implements ValueWatcher.
func (r tracer) Variable(name string, v any) { r.add(tracedValue{name: name, value: v}) }

// Rendered implements ValueWatcher.
func (r tracer) Rendered(source *value.Template, v any) { r.add(tracedValue{source: source, value: v}) }

func (r tracer) add(v tracedValue) {
	if len(r.trace.values) == maxNotifications {
		r.abandon()
		return
	}
	r.trace.values = append(r.trace.values, v)
}

// replay has the effect on the watchers in opt that the evaluation would have had.
func (t *trace) replay(opt *ScopeOptions) {
	reads := t.ownReads
	if slices.ContainsFunc(t.peerNames, opt.Relevance.MayBeUncertain) {
		reads = t.reads
	}
	for _, read := range reads {
		opt.Reads(read.host, read.name)
	}
	if opt.Texts != nil {
		for text := range t.texts {
			opt.Texts(text)
		}
	}

	version := opt.Relevance.SecretsVersion()
	if secrets := t.secrets.Load(); secrets != nil && secrets.version == version {
		for _, v := range secrets.values {
			v.notify(opt.Values)
		}
		return
	}
	secrets := &tracedSecrets{version: version}
	for _, v := range t.values {
		before := opt.Relevance.SecretsRead()
		v.notify(opt.Values)
		if opt.Relevance.SecretsRead() != before {
			secrets.values = append(secrets.values, v)
		}
	}
	t.secrets.Store(secrets)
}

func (v tracedValue) notify(watcher ValueWatcher) {
	if v.source != nil {
		watcher.Rendered(v.source, v.value)
	} else {
		watcher.Variable(v.name, v.value)
	}
}
