// Package recording records a command that runs tasks: it opens the record, keeps secrets out of
// it, notes the hosts, files and commit of the run, and sends it to a server.
package recording

import (
	"cmp"
	"context"
	"crypto/ed25519"
	"crypto/hkdf"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"sync/atomic"
	"time"

	"volant/controller/engine/resume/journal"
	"volant/controller/engine/run"
	"volant/controller/link/fleet"
	"volant/controller/project/config"
	"volant/controller/project/union"
	"volant/controller/project/usererr"
	"volant/controller/report/events"
	"volant/controller/report/record"
	"volant/internal/jobenv"
	"volant/internal/py/value"
	"volant/wire"
	"volant/wire/session"
)

// Recording is the record of a command that runs tasks, from its command line to its
// exit code. A command that fails before its first playbook has one, too. It is nil for
// other commands.
type Recording struct {
	Begun            time.Time
	RunID            wire.RunID
	r                *record.Recorder
	secrets          *record.Secrets
	keep             record.Keep
	dir              record.Dir // "" before the configuration is known
	off              bool
	notCreated       bool     // it is off because its file could not be made
	lent             *os.File // of a server, which has made it for this run; nil: the run makes its own
	recap            *events.Stats
	git              context.CancelFunc // ends the look at the project's repository
	gitDone          chan struct{}
	dirty            atomic.Bool            // tracked files differ from head
	head             atomic.Pointer[string] // the project's commit
	user             string                 // who started the run
	sending          *sending               // nil: to nobody
	content          content
	inputs           *inputs  // nil unless a server has started the run
	key              []byte   // of digests; nil before the inventory is known
	sources          []string // of the inventory
	plan, planDigest string   // see Applies
	offline          []string // see LeavesOut
	// early returns what was said before the run started. It is nil once a bus delivers that.
	early func() []events.Message
}

// sending is a record that is being sent to a server.
type sending struct {
	cancel context.CancelFunc
	ended  chan struct{} // closed when the record is whole
	done   chan error
}

// New begins the record of a command line, which may be invalid. Nothing is recorded unless it runs
// tasks.
func New(env run.Surroundings, command string, args []string, runs bool) *Recording {
	c := &Recording{Begun: time.Now(), secrets: &record.Secrets{Masker: env.Masker}}
	if f, begun := inheritedRecord(); f != nil {
		c.lent, c.Begun = f, begun
	}
	c.RunID = journal.RunID(c.Begun)
	if c.off = !runs; c.off {
		return c
	}
	c.start(env, command, args, journal.Name(c.Begun, c.RunID, ServerRequest(env)), false)
	return c
}

// Resume begins to add to the record of a run that is resumed.
func Resume(env run.Surroundings, command string, args []string, id string, begun time.Time) *Recording {
	c := &Recording{Begun: begun, secrets: &record.Secrets{Masker: env.Masker}}
	c.start(env, command, args, id, true)
	return c
}

func (c *Recording) start(env run.Surroundings, command string, args []string, id string, resumed bool) {
	c.secrets.AddEnviron(os.Environ())
	for _, text := range jobenv.Secrets() {
		c.secrets.AddDocument(text)
	}
	user, _ := env.Getenv("SUDO_USER")
	// A server sets these to say on whose behalf the run works.
	if asked, _ := env.Getenv("VOLANT_REQUESTED_BY"); asked != "" {
		user = asked
	}
	job, _ := env.Getenv("VOLANT_JOB")
	var variant record.Variant
	if text, _ := env.Getenv(record.VariantVariable); text != "" {
		_ = json.Unmarshal([]byte(text), &variant) // a server wrote it
	}
	host, _ := os.Hostname()
	c.user = cmp.Or(user, run.UserName())
	c.r = record.New(record.Run{
		ID: id, Begun: c.Begun, Command: command, Args: record.Arguments(args), User: c.user, Machine: host, Dir: env.Dir, Release: env.Release, Resumed: resumed, Job: job, Request: ServerRequest(env),
		Variant: variant,
	}, c.secrets)
}

// ServerRequest is the number under which a server has started this process; 0 for none.
func ServerRequest(env run.Surroundings) int64 {
	text, _ := env.Getenv("VOLANT_REQUEST")
	n, _ := strconv.ParseInt(text, 10, 64)
	return n
}

// HideArguments keeps the secrets in an ad hoc command's arguments out of its results.
func (c *Recording) HideArguments(module, args string) {
	if c != nil {
		c.secrets.AddShort(record.MaskArguments(module, args).Secrets...)
	}
}

// Applies notes the plan that the run is held to: the run that made it, and its digest. Call it before Hosts.
func (c *Recording) Applies(planRun, digest string) { c.plan, c.planDigest = planRun, digest }

// LeavesOut notes record.Hosts.Offline. Call it before Hosts.
func (c *Recording) LeavesOut(offline []string) { c.offline = offline }

// Watch has a project tell the recording of each file that it reads.
func (c *Recording) Watch(j *run.Project) {
	if c != nil && !c.off {
		j.Read, c.early = c.content.read, j.EarlyMessages
	}
}

// Open creates the file if the configuration enables recording.
func (c *Recording) Open(j *run.Project) {
	if c == nil || c.off || c.dir != "" {
		return
	}
	c.configure(j)
	if c.off {
		return
	}
	if key, err := j.Identity(); err == nil { // else the run says so
		c.r.Controller = session.Fingerprint(key.Public().(ed25519.PublicKey))
	}
	if err := c.make(); err != nil {
		c.off, c.notCreated = true, true
		j.Display.Note("This run is not recorded, so it cannot change hosts: %s", err)
		return
	}
	ref, _ := j.Getenv(record.RefVariable)
	_, combined := j.Getenv(jobenv.CombinedCheckout)
	c.source(j.Dir, ref, combined)
}

// make makes the record's file, unless a server has.
func (c *Recording) make() error {
	if c.lent != nil {
		return c.r.OpenFile(c.lent, string(c.dir))
	}
	return c.r.Open(string(c.dir))
}

// Report sends the record to a server where the command line or the configuration
// names one.
func (c *Recording) Report(j *run.Project, given string) error {
	to := cmp.Or(given, j.Config.String("VOLANT_REPORT"))
	if c == nil || to == "" {
		return nil
	}
	server := record.Server{TokenFile: j.Config.String("VOLANT_REPORT_TOKEN_FILE")}
	if err := server.Parse(to); err != nil {
		return usererr.New(usererr.Options, value.Pos{}, "--report: %s", err)
	}
	if c.off || c.sending != nil || c.lent != nil { // a server has it already
		return nil
	}
	s, err := c.dir.SenderOf(c.r.ID(), server)
	if err != nil {
		j.Display.Note("The record of this run will not be sent: %s", err)
		return nil
	}
	ctx, cancel := context.WithCancel(context.Background())
	c.sending = &sending{cancel: cancel, ended: make(chan struct{}), done: make(chan error, 1)}
	go func() { c.sending.done <- s.Run(ctx, c.sending.ended) }() // ends with end, which bounds it
	return nil
}

// sendTimeout is how long the end of a run waits for the server.
const sendTimeout = time.Second

// end notes that the record is complete, and reports the result of sending it.
func (s *sending) end() error {
	if s == nil {
		return nil
	}
	close(s.ended)
	defer s.cancel()
	select {
	case err := <-s.done:
		return err
	case <-time.After(sendTimeout):
		return errors.New("the server did not respond in time; a later run will send it")
	}
}

func (c *Recording) configure(p *run.Project) {
	const day = 24 * time.Hour
	cfg := p.Config
	state := p.StateDir()
	c.off = !cfg.Bool("VOLANT_RECORD") && c.lent == nil || state == ""
	c.dir = record.Dir(filepath.Join(state, "records"))
	c.keep = record.Keep{
		Results: day * time.Duration(cfg.Int("VOLANT_RECORD_DAYS")), Runs: day * time.Duration(cfg.Int("VOLANT_RECORD_RUNS_DAYS")),
		Size: int64(cfg.Int("VOLANT_RECORD_MB")) << 20,
	}
}

// Hosts notes what is to be run where, once both are known, and which callback shows it.
// u is nil without ansible-core.
func (c *Recording) Hosts(j *run.Project, u *union.Union, r *run.Request, callback string) {
	if c == nil || c.off {
		return
	}
	l := &record.Hosts{
		Playbooks: r.Playbooks, Inventory: r.Inventory, Limit: j.RequestedLimit(r.Limit), Tags: run.TagList(j.Config.Strings("TAGS_RUN"), r.Tags),
		SkipTags: run.TagList(j.Config.Strings("TAGS_SKIP"), r.SkipTags), Check: r.Check, Diff: r.Diff || j.Config.Bool("DIFF_ALWAYS"), Core: j.Config.Behavior.Release(),
		Shown: record.Shown{Callback: callback, Verbosity: j.Display.Verbosity, Columns: j.Display.Columns}, Lock: j.Lock,
		Selection: j.Selection,
	}
	l.Undo = "off"
	if r.Changes != nil && r.Changes.Off == "" {
		l.Undo = "on"
		identify(j, r)
	}
	if u != nil {
		l.InstalledCore = u.Core().Version
	}
	if len(l.Inventory) == 0 {
		l.Inventory = j.Config.Strings("DEFAULT_HOST_LIST")
	}
	for _, source := range j.Inventory.Unread {
		l.UnreadInventory = append(l.UnreadInventory, c.secrets.Hide(source))
	}
	_, allowed := j.Getenv(jobenv.MayHaveNoHosts)
	c.r.MayHaveNoHosts = allowed && len(j.Inventory.Unread) == 0
	if r.Task != nil {
		l.Module, l.Pattern, l.PlaybookDir = r.Task.Module, r.Task.Pattern, r.Task.Dir
	} else if len(r.Playbooks) > 0 {
		l.PlaybookDir = filepath.Dir(j.Absolute(r.Playbooks[0]))
	}
	l.Verify, l.Drain, l.Undrain = r.Health.Verify, r.Health.Drain, r.Health.Undrain
	l.Config, l.Plan, l.PlanDigest, l.Offline = j.Config.File, c.plan, c.planDigest, c.offline
	c.r.KeepAll = l.Shown.Verbosity > 0 || j.Config.String("VOLANT_RECORD_RESULTS") == "all" ||
		l.Shown.Callback != "default" && l.Shown.Callback != "yaml" && l.Shown.Callback != "debug"
	c.r.Args = j.Config.Bool("DISPLAY_ARGS_TO_STDOUT")
	c.r.Verbosity, c.r.Debugging = j.Display.Verbosity, j.Display.Debugging
	c.key, c.sources = digestKey(j), j.Inventory.Sources
	l.Variables = Variables(j)

	hosts, portableDir := j.Inventory.Hosts(), ""
	if r.Inputs != nil {
		portableDir = j.Dir
	}
	isListed := r.Inputs != nil || c.listsInventory(j, len(hosts))
	start := newSnapshot(j.Inventory, c.key, portableDir, isListed)
	c.r.Describe(start.describe)
	if r.Inputs != nil {
		c.content.hosts = start.places
	}

	if isListed {
		l.Hosts = make([]string, len(hosts))
		for i, h := range hosts {
			l.Hosts[i] = h.Name
		}
		l.Groups = groupRanges(j.Inventory, start.places)
	} else {
		l.Hosts, l.InventorySize = []string{}, len(hosts)
	}
	c.r.Line(l)
}

// digestKey returns the key for digests that distinguish values without revealing them. Only this
// controller has it, or the servers that share a fleet. It is nil if there is none.
func digestKey(j *run.Project) []byte {
	if shared := fleet.ReadCluster(j.StateDir()).DigestKey; shared != nil {
		return shared
	}
	key, err := j.Identity()
	if err != nil {
		return nil
	}
	k, err := hkdf.Key(sha256.New, key.Seed(), nil, "volant record variables", sha256.Size)
	if err != nil {
		return nil
	}
	return k
}

// Variables returns record.Hosts.Variables for the extra variables of a project.
func Variables(j *run.Project) string {
	if j.Extra == nil || j.Extra.Len() == 0 {
		return ""
	}
	key := digestKey(j)
	if key == nil {
		return ""
	}
	mac := hmac.New(sha256.New, key)
	mac.Write([]byte(events.Dump(j.Extra, -1, true)))
	return hex.EncodeToString(mac.Sum(nil)[:16])
}

// Listen records the events of a bus.
func (c *Recording) Listen(bus *events.Bus) {
	if c != nil && !c.off {
		c.early = nil
		bus.Add(c.r)
		if c.content.hosts != nil {
			bus.Add(&c.content)
		}
	}
}

// ID returns the name of the record, or "" if the run has none.
func (c *Recording) ID() string {
	if c == nil || c.off {
		return ""
	}
	return c.r.ID()
}

// Ended notes how the hosts did.
func (c *Recording) Ended(recap *events.Stats) {
	if c != nil {
		c.recap = recap
	}
}

// gitTimeout is how long the end of a run waits for git.
const gitTimeout = 200 * time.Millisecond

// End closes the record of a command that ended with a code, and err. It returns a warning for
// the user, or "".
func (c *Recording) End(env run.Surroundings, code int, err error) string {
	if c == nil || c.off {
		return ""
	}
	if c.dir == "" { // it ended before its configuration was read
		cfg := config.Salvage(config.Source{Getenv: env.Getenv, Dir: env.Dir, Home: env.Home})
		c.configure(&run.Project{Surroundings: env, Config: cfg})
		if c.off || c.make() != nil {
			return ""
		}
	}
	if c.git != nil {
		select {
		case <-c.gitDone:
		case <-time.After(gitTimeout):
		}
		c.git()
	}
	if c.early != nil && err != nil { // warnings have the cause of an inventory error
		for _, m := range c.early() {
			c.r.Event(m)
		}
	}
	if l := c.content.line(c.key, env.Dir, c.sources); l != nil {
		l.Kept = c.content.keptFiles(c.r.Secrets)
		c.r.Line(l)
	}
	if l := c.inputs.line(); l != nil {
		c.r.Line(l)
	}
	state := record.State("")
	if code == run.CodeInterrupted {
		state = record.StateInterrupted
		if errors.Is(err, context.Canceled) {
			err = errors.New("User interrupted execution") //nolint:staticcheck // ansible-core's text
		}
	}
	text := ""
	if err := c.r.Close(code, c.recap, err, state); err != nil {
		text = fmt.Sprintf("The record of this run is incomplete: %s", err)
	}
	if err := c.sending.end(); err != nil && text == "" {
		text = fmt.Sprintf("The record of this run was not sent: %s", err)
	}
	if text == "" {
		c.dir.CleanDaily(c.keep, time.Now())
	}
	return text
}

// inheritedRecord returns the open file of a record that a server has created for this run, and the run's
// start time there; nil for none. Child processes inherit neither.
func inheritedRecord() (f *os.File, begun time.Time) {
	fd, err := strconv.ParseUint(os.Getenv(record.FileVariable), 10, 31)
	if err != nil || fd < 3 {
		return nil, begun
	}
	begun, err = time.Parse(time.RFC3339Nano, os.Getenv(record.BegunVariable))
	_ = os.Unsetenv(record.FileVariable) // cannot fail with this name
	_ = os.Unsetenv(record.BegunVariable)
	if err != nil {
		return nil, begun
	}
	return os.NewFile(uintptr(fd), "record"), begun
}

// SecretsOnly returns a recording that writes nothing. It holds the secrets of a project
// for the recordings that Another begins.
func SecretsOnly(j *run.Project) *Recording {
	return &Recording{secrets: &record.Secrets{Masker: j.Masker}, off: true}
}

// Another begins the record of one more task of this process, which has the same secrets.
func (c *Recording) Another(env run.Surroundings, command string, args []string) *Recording {
	n := &Recording{Begun: time.Now(), secrets: c.secrets}
	n.RunID = journal.RunID(n.Begun)
	n.start(env, command, args, journal.Name(n.Begun, n.RunID, 0), false)
	return n
}
