package record

import (
	"encoding/json"
	"time"

	"volant/controller/report/events"
)

// Version is the version of the format that is written. Lines and keys may be added without a new one;
// readers ignore unknown ones.
const Version = 1

// The types of lines.
const (
	typeRun      = "run"
	typeHosts    = "hosts"
	typeSource   = "source"
	typeFiles    = "files"
	typePlaybook = "playbook"
	typePlay     = "play"
	typeNoHosts  = "no_hosts"
	typeTask     = "task"
	typeOutcomes = "outcomes"
	typeResult   = "result"
	typeInclude  = "include"
	typeNotify   = "notify"
	typeFacts    = "facts"
	typeMessage  = "message"
	typeRecap    = "recap"
	typeStopping = "stopping"
	typeStopped  = "stopped"
	typeEnd      = "end"
)

// RefVariable tells a run which branch or tag the server has checked out for it.
const RefVariable = "VOLANT_REF"

// Line is one line of a record: a pointer to one of the types below.
type Line interface{ kind() string }

type (
	// Run begins a record.
	Run struct {
		Version int       `json:"version"`
		ID      string    `json:"run"` // also the name of the file, and what --resume takes
		Begun   time.Time `json:"begun"`
		Command string    `json:"command"` // "playbook", "adhoc" or "undo"
		Args    []string  `json:"args"`    // of the command line, without secrets
		User    string    `json:"user"`    // who started it
		Machine string    `json:"machine"` // where
		Dir     string    `json:"directory"`
		Release string    `json:"release"` // of Volant
		Job     string    `json:"job,omitempty"`
		Request int64     `json:"request,omitempty"` // that a server started it for
		// Variant has the launch options that make the run differ from its job.
		Variant Variant `json:"variant,omitzero"`
		// Controller is the fingerprint of the key that agents know the controller by.
		Controller string `json:"controller,omitempty"`
		// Resumed says that the lines from here on are of a process that resumed the run.
		Resumed bool `json:"resumed,omitempty"`
	}
	// Hosts are the hosts of the inventory with their groups, and what the run was
	// asked to do. It is written when both are known.
	Hosts struct {
		Playbooks []string `json:"playbooks,omitempty"`
		Module    string   `json:"module,omitempty"` // of an ad-hoc command
		Pattern   string   `json:"pattern,omitempty"`
		Inventory []string `json:"inventory,omitempty"`
		Limit     string   `json:"limit,omitempty"`
		Tags      []string `json:"tags,omitempty"`
		SkipTags  []string `json:"skip_tags,omitempty"`
		Check     bool     `json:"check,omitempty"`
		Diff      bool     `json:"diff,omitempty"`
		Core      string   `json:"ansible_core,omitempty"` // the release that the run behaves like
		Selection
		// InstalledCore is the version of the ansible-core that gave modules and plugins, if any.
		InstalledCore string `json:"installed_core,omitempty"`
		// Lock is the digest of the project's volant.lock, if it has one.
		Lock string `json:"lock,omitempty"`
		// UnreadInventory are the inventory sources that could not be parsed.
		UnreadInventory []string `json:"unread_inventory,omitempty"`
		// Config is the configuration file. PlaybookDir is the directory of the first playbook, or what stands for it.
		Config      string `json:"config,omitempty"`
		PlaybookDir string `json:"playbook_dir,omitempty"`
		// Undo is "on" or "off". It is empty if the release did not record changes.
		Undo string `json:"undo,omitempty"`
		// Plan is the ID of the run that made the plan that this run applies, and PlanDigest that plan's digest.
		Plan       string `json:"plan,omitempty"`
		PlanDigest string `json:"plan_digest,omitempty"`
		// Offline are the hosts that an apply has left out, because its check did not reach them.
		Offline []string `json:"offline,omitempty"`
		// Verify, Drain and Undrain are the playbooks of those options.
		Verify  string `json:"verify,omitempty"`
		Drain   string `json:"drain,omitempty"`
		Undrain string `json:"undrain,omitempty"`
		// Shown is how the terminal showed the run.
		Shown Shown `json:"shown"`
		// Variables is a digest of those given by -e, made with a key of this controller.
		Variables string `json:"variables,omitempty"`
		// HostVariables are digests of what the inventory says of hosts, each with the
		// hosts that have it, as Ranges of Hosts. They are made with the same key. A Report
		// takes them from the Inventory lines; records up to 0.5.0 have them here.
		HostVariables map[string]string `json:"host_variables,omitempty"`
		// PortableVariables is HostVariables without the project's directory in any value.
		// Only runs with Files.Inputs have it.
		PortableVariables map[string]string `json:"portable_variables,omitempty"`
		// Groups are the hosts of each group of the inventory, as Ranges of Hosts.
		Groups map[string]string `json:"groups,omitempty"`
		Hosts  []string          `json:"hosts"`
		// InventorySize is the number of hosts of an inventory that the line does not list. A
		// Summary and a Report then take Hosts and Groups from the Inventory lines.
		InventorySize int `json:"inventory_size,omitempty"`
		// InventoryOmitted is set in an Excerpt, which has no Hosts, Groups or digests of them.
		InventoryOmitted bool `json:"inventory_omitted,omitempty"`
	}
	// Shown is how the terminal showed a run.
	Shown struct {
		Callback  string `json:"callback"`
		Verbosity int    `json:"verbosity,omitempty"`
		Columns   int    `json:"columns,omitempty"`
	}
	// Source is the state of the project's git repository.
	Source struct {
		Commit string `json:"commit"`
		Dirty  bool   `json:"dirty,omitempty"` // tracked files had changes
		Branch string `json:"branch,omitempty"`
		// Subject and Author describe Commit. Repository is the web address of the remote origin.
		Subject    string `json:"subject,omitempty"`
		Author     string `json:"author,omitempty"`
		Repository string `json:"repository,omitempty"`
	}
	// Files are digests of the project's files that the run read, by their names in the
	// project. They are made with a key of this controller.
	Files struct {
		Files map[string]string `json:"files"`
		// Inputs has the hosts that had each part of an events.Outcome.Input or a Target, as
		// Ranges of Hosts.Hosts. Only runs that a server starts or receives have it.
		Inputs map[string]string `json:"inputs,omitempty"`
		// Kept has the sorted paths that are an events.Outcome.Kept on some host.
		Kept []string `json:"kept,omitempty"`
	}
	// Playbook begins a playbook.
	Playbook struct {
		Path string `json:"path"`
		At   int64  `json:"at"` // milliseconds since the run began, here and below
	}
	// Play begins a play, or a batch of it.
	Play struct {
		Name     string   `json:"name"`
		Pattern  string   `json:"pattern,omitempty"` // of its hosts
		Strategy string   `json:"strategy,omitempty"`
		Check    bool     `json:"check,omitempty"`
		Hosts    []string `json:"hosts"`
		Total    int      `json:"total,omitempty"` // the hosts of all batches, if serial makes several
		// Step is set if the play is a part of a step around a batch.
		Step HealthStep `json:"step,omitempty"`
		At   int64      `json:"at"`
	}
	// NoHosts says that a play's pattern matched no host, or that none is left.
	NoHosts struct {
		Left bool `json:"left,omitempty"` // there were some
	}
	// Task begins a task.
	Task struct {
		ID                uint64 `json:"task"`
		Name              string `json:"name"` // with its role
		Bare              string `json:"bare,omitempty"`
		Role              string `json:"role,omitempty"`
		Action            string `json:"action"`
		Args              string `json:"args,omitempty"`
		Path              string `json:"path,omitempty"` // FILE:LINE
		Register          string `json:"register,omitempty"`
		Delegate          string `json:"delegate_to,omitempty"`
		Loop              bool   `json:"loop,omitempty"`
		NoItems           bool   `json:"no_items,omitempty"`
		Include           bool   `json:"include,omitempty"`
		Handler           bool   `json:"handler,omitempty"`
		Implicit          bool   `json:"implicit,omitempty"`
		Check             bool   `json:"check,omitempty"`
		Diff              bool   `json:"diff,omitempty"`
		NoLog             bool   `json:"no_log,omitempty"`
		NoLogSet          bool   `json:"no_log_set,omitempty"`
		IgnoreUnreachable bool   `json:"ignore_unreachable,omitempty"`
		// Throttle is on how many hosts the task ran at once, if it has that keyword. The records of 0.3.0 lack it.
		Throttle int `json:"throttle,omitempty"`
		// Unjudged is why check mode cannot tell what the task would do.
		Unjudged string `json:"unjudged,omitempty"`
		At       int64  `json:"at"`
	}
	// Outcomes are those of a task on the play's hosts, in their order: a character a
	// host, see the constants. Trailing hosts without one are left out.
	Outcomes struct {
		Task     uint64 `json:"task"`
		Outcomes string `json:"outcomes"`
		// Took is how long each host took: 'a' for less than a millisecond, 'b' for less
		// than two, 'c' for less than four and so on.
		Took string `json:"took"`
		// Items are the outcomes of a loop's items: a text for each host of Outcomes that
		// has a character, "" for one without items.
		Items []string `json:"items,omitempty"`
		// Labels are what the items are called, on all hosts but those of OtherLabels.
		Labels      []json.RawMessage            `json:"labels,omitempty"`
		OtherLabels map[string][]json.RawMessage `json:"other_labels,omitempty"`
		// ByCondition has the Ranges of the hosts on which its own condition, and not check mode,
		// has skipped a task that check mode cannot evaluate.
		ByCondition string `json:"by_condition,omitempty"`
		At          int64  `json:"at"`
		// Wall is how long the task took on all hosts, in milliseconds; only the last line
		// of a task has it.
		Wall int64 `json:"wall,omitempty"`
		// Spent is where the time went, in milliseconds of all hosts together.
		Spent *Spent `json:"spent,omitempty"`
	}
	// Spent is where time went, in milliseconds.
	Spent struct {
		Render  int64 `json:"render,omitempty"`  // templates and conditions
		Connect int64 `json:"connect,omitempty"` // logins and connections
		Wire    int64 `json:"wire,omitempty"`    // on the way to hosts and back
		Host    int64 `json:"host,omitempty"`    // modules at work
		Wait    int64 `json:"wait,omitempty"`    // for other hosts
	}
	// Result is what happened on a host: the end of a task, of an item of its loop, or
	// an attempt that is followed by another. It stands in front of the Outcomes line
	// that has its character.
	Result struct {
		Task     uint64 `json:"task"`
		Host     string `json:"host"`
		Kind     string `json:"kind,omitempty"` // see the constants; "" for the end of the task
		Item     int    `json:"item,omitempty"` // which of the loop's, from 0
		Outcome  string `json:"outcome"`        // one of the constants
		Delegate string `json:"delegate_to,omitempty"`
		NoLog    bool   `json:"no_log,omitempty"`
		Ignore   bool   `json:"ignore_unreachable,omitempty"`
		// Now says that this was shown when it came, not when its host ended: hosts take
		// turns with the strategies free and host_pinned.
		Now bool `json:"now,omitempty"`
		// ShowDiff says that the difference was shown.
		ShowDiff     bool            `json:"show_diff,omitempty"`
		Result       json.RawMessage `json:"result,omitempty"`
		Error        *Text           `json:"error,omitempty"`
		Warnings     []*Text         `json:"warnings,omitempty"`
		Deprecations []*Deprecation  `json:"deprecations,omitempty"`
		// ChangedBy is who made the change that check mode would change back.
		ChangedBy *events.Cause `json:"changed_by,omitempty"`
		// AppliedInput is Input outside check mode, with any Outcome.Target as its digest.
		AppliedInput string `json:"applied_input,omitempty"`
		// Input is the events.Outcome.Input of a change in check mode.
		Input   string `json:"input,omitempty"`
		Offline bool   `json:"offline,omitempty"` // see events.Counts
		Rescued bool   `json:"rescued,omitempty"` // see events.Outcome
		// OnlyRestarts is the events.Outcome.OnlyRestarts of a change.
		OnlyRestarts bool `json:"only_restarts,omitempty"`
		// NotEvaluated means that strict_check skipped the task or item.
		NotEvaluated bool  `json:"not_evaluated,omitempty"`
		At           int64 `json:"at"`
		Took         int64 `json:"took,omitempty"`
	}
	// Include says that a file or role was included for hosts.
	Include struct {
		File  string          `json:"file"`
		Hosts []string        `json:"hosts"`
		Label json.RawMessage `json:"label,omitempty"`
	}
	// Notify says that a handler was notified.
	Notify struct {
		Host    string `json:"host"`
		Handler string `json:"handler"`
	}
	// Facts has the name of the facts that the run gathered from a host.
	Facts struct {
		Host  string `json:"host"`
		Facts string `json:"facts"`          // see Dir.FactsOf
		Kind  string `json:"kind,omitempty"` // PackageFacts, or "" for those of setup
	}
	// Text is a message: an error or warning of a result, or what the run said beside
	// its tasks.
	Text struct {
		Msg     string  `json:"msg"`
		Help    string  `json:"help,omitempty"`
		File    string  `json:"file,omitempty"`
		Line    int     `json:"line,omitempty"`
		Column  int     `json:"column,omitempty"`
		Excerpt string  `json:"excerpt,omitempty"`
		During  bool    `json:"during,omitempty"`
		AsIs    bool    `json:"as_is,omitempty"`
		Kind    int     `json:"kind,omitempty"`
		Cause   *Text   `json:"cause,omitempty"`
		Parts   []*Text `json:"parts,omitempty"`
	}
	// Deprecation is one of a result.
	Deprecation struct {
		Text
		Version    string `json:"version,omitempty"`
		Date       string `json:"date,omitempty"`
		Collection string `json:"collection,omitempty"`
		Plugin     string `json:"plugin,omitempty"`
		PluginType string `json:"plugin_type,omitempty"`
	}
	// Message is output for the operator other than the result of a task.
	Message struct {
		Kind  string `json:"kind"`            // "text", "heading", "verbose", "warning", "deprecation", "error", "output", "debug"
		Level int    `json:"level,omitempty"` // of a verbose one: how many -v show it
		Text  string `json:"text"`
		Host  string `json:"host,omitempty"` // that it is about
		Error *Text  `json:"error,omitempty"`
	}
	// Recap ends a playbook.
	Recap struct {
		Hosts  []*HostRecap    `json:"hosts"`
		Custom json.RawMessage `json:"custom,omitempty"`
		At     int64           `json:"at"`
	}
	// HostRecap is a host's line of a recap.
	HostRecap struct {
		Host        string `json:"host"`
		OK          int    `json:"ok,omitempty"`
		Changed     int    `json:"changed,omitempty"`
		Unreachable int    `json:"unreachable,omitempty"`
		Failed      int    `json:"failed,omitempty"`
		Skipped     int    `json:"skipped,omitempty"`
		Rescued     int    `json:"rescued,omitempty"`
		Ignored     int    `json:"ignored,omitempty"`
		Offline     bool   `json:"offline,omitempty"` // see events.Counts

		PartlyChanged bool `json:"partly_changed,omitempty"` // see events.Counts
		// Lost means that the last connection failed, and NeverReached that all did. The counts
		// show neither with ignore_unreachable. Report.Recaps sets them.
		Lost         bool `json:"-"`
		NeverReached bool `json:"-"`
	}
	// Stopping says that the run was interrupted while these hosts were running tasks.
	Stopping struct {
		Hosts []string `json:"hosts"`
		At    int64    `json:"at"`
	}
	// Stopped says that one of them has stopped, or did not answer.
	Stopped struct {
		Host   string `json:"host"`
		Silent bool   `json:"silent,omitempty"`
		At     int64  `json:"at"`
	}
	// End ends a record. A record without one is of a run that is in progress or was interrupted.
	End struct {
		Ended time.Time `json:"ended"`
		Code  int       `json:"code"`
		State State     `json:"state"`
		Error string    `json:"error,omitempty"` // what ended the run, other than hosts
		// Shown is the error as the terminal showed it.
		Shown *Text `json:"shown,omitempty"`
		// Source is that of the Source line, so that a list needs no more than this line.
		Source *Source      `json:"source,omitempty"`
		Hosts  []*HostRecap `json:"hosts"`
		Tasks  int          `json:"tasks"`
		// Aborted says that failures ended the run before its last batch, play or playbook.
		Aborted bool `json:"aborted,omitempty"`
		// Unfinished is as in events.Stats.
		Unfinished []string `json:"unfinished,omitempty"`
		// Stats are the results of set_stats; nil for none.
		Stats *Stats `json:"stats,omitempty"`
		// Lost counts the lines that could not be written, and LostCause says why.
		Lost      int    `json:"lost,omitempty"`
		LostCause string `json:"lost_cause,omitempty"`
	}
)

// The kinds of results.
const (
	kindItem        = "item"
	kindRetry       = "retry"
	kindPoll        = "poll"
	kindAsyncOK     = "async_ok"
	kindAsyncFailed = "async_failed"
)

// The outcomes.
const (
	OK          = '.'
	Changed     = 'c'
	Skipped     = 's'
	Failed      = 'f'
	Ignored     = 'i' // failed, which the playbook ignores
	Unreachable = 'u'
	None        = ' ' // the task did not run on the host
)

// State grades how a run ended.
type State string

// The states.
const (
	StateRunning         State = "running"
	StateOK              State = "ok"
	StateChanged         State = "changed"
	StateSomeUnreachable State = "some unreachable"
	StateSomeFailed      State = "some failed"
	StateFailed          State = "failed"
	StateNoHosts         State = "no hosts"
	StateInterrupted     State = "interrupted"
	StateCancelled       State = "cancelled"

	// StateUnreachable is of a host.
	StateUnreachable State = "unreachable"
)

func (*Run) kind() string      { return typeRun }
func (*Hosts) kind() string    { return typeHosts }
func (*Source) kind() string   { return typeSource }
func (*Files) kind() string    { return typeFiles }
func (*Playbook) kind() string { return typePlaybook }
func (*Play) kind() string     { return typePlay }
func (*NoHosts) kind() string  { return typeNoHosts }
func (*Task) kind() string     { return typeTask }
func (*Outcomes) kind() string { return typeOutcomes }
func (*Result) kind() string   { return typeResult }
func (*Include) kind() string  { return typeInclude }
func (*Notify) kind() string   { return typeNotify }
func (*Message) kind() string  { return typeMessage }
func (*Facts) kind() string    { return typeFacts }
func (*Recap) kind() string    { return typeRecap }
func (*Stopping) kind() string { return typeStopping }
func (*Stopped) kind() string  { return typeStopped }
func (*End) kind() string      { return typeEnd }

// newLine makes an empty line of a type, nil for one that is not known.
func newLine(kind string) Line {
	switch kind {
	case typeRun:
		return new(Run)
	case typeHosts:
		return new(Hosts)
	case typeInventory:
		return new(Inventory)
	case typeSource:
		return new(Source)
	case typeFiles:
		return new(Files)
	case typeReads:
		return new(Reads)
	case typePlaybook:
		return new(Playbook)
	case typePlay:
		return new(Play)
	case typeNoHosts:
		return new(NoHosts)
	case typeTask:
		return new(Task)
	case typeOutcomes:
		return new(Outcomes)
	case typeResult:
		return new(Result)
	case typeInclude:
		return new(Include)
	case typeNotify:
		return new(Notify)
	case typeMessage:
		return new(Message)
	case typeFacts:
		return new(Facts)
	case typeRecap:
		return new(Recap)
	case typeProgress:
		return new(Progress)
	case typeStopping:
		return new(Stopping)
	case typeStopped:
		return new(Stopped)
	case typeLogins:
		return new(Logins)
	case typeChanges:
		return new(Changes)
	case typeUndone:
		return new(Undone)
	case typeLockout:
		return new(Lockout)
	case typePlan:
		return new(Plan)
	case typeDue:
		return new(Due)
	case typePackages:
		return new(Packages)
	case typeHealth:
		return new(Health)
	case typeUpdates:
		return new(Updates)
	case typeEnd:
		return new(End)
	}
	return nil
}
