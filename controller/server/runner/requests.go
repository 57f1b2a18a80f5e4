package runner

import (
	"cmp"
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"volant/controller/server/auth"
	"volant/controller/server/jobs"
	"volant/controller/server/model"
	"volant/controller/server/yamlfile"
	"volant/wire"
)

// State is where a request is.
type State string

// The states.
const (
	Asked     State = "asked" // a second person has to agree
	Waiting   State = "waiting"
	Running   State = "running"
	Over      State = "over" // its run tells how it ended
	Withdrawn State = "withdrawn"
	Broken    State = "broken" // there was no run
)

// Options are what somebody chose for a run.
type Options struct {
	Limit string `json:"limit,omitempty"`
	// Hosts are those that it runs on, of those that Limit leaves; none are all.
	Hosts   []string          `json:"hosts,omitempty"`
	Check   bool              `json:"check,omitempty"`
	Answers map[string]string `json:"answers,omitempty"`
	// Anyway runs it outside its windows. This takes an administrator and a reason.
	Anyway bool `json:"anyway,omitempty"`
	// Commit is that of a project in git when a second person was asked to agree.
	Commit string `json:"commit,omitempty"`
	// Command is what the job of ad-hoc commands runs; nil for others.
	Command *Command `json:"command,omitempty"`
}

// Where says in few words on which hosts it was asked to run; "" is all of the job.
func (o Options) Where() string {
	const shown = 4
	text := o.Limit
	if n := len(o.Hosts); n > shown {
		text = fmt.Sprintf("%s and %d other hosts", strings.Join(o.Hosts[:shown-1], ", "), n-shown+1)
	} else if n > 0 {
		text = strings.Join(o.Hosts, ", ")
	}
	if o.Command != nil {
		text = o.Command.String()
	}
	return text
}

// Request is a run that somebody asked for.
type Request struct {
	ID           int64
	Project, Job string
	State        State
	Options      Options
	Who, Reason  string
	Asked        time.Time
	Approved     string
	Begun        time.Time
	Run          string
	Error        string
	Server       string // the id of its owner; before it runs, of the server that was asked
	Attempt      int    // 1, and higher for retries
	Retry        int64  // the request that repeats it; 0 for none

	hosts         int    // an estimate
	sealed        string // secret answers
	stop, stopped int64  // interrupts that were asked for, and sent
	mayRetry      bool

	// While it is claimed:
	beside []*Request // the running requests that it does not conflict with
	fence  *wire.Fence
}

// Mistake is an error that whoever asks can put right. Its text is shown as it is.
type Mistake = model.UserError

func mistake(format string, args ...any) error { return Mistake(fmt.Sprintf(format, args...)) }

// Ask asks for a run of a job, for the person of ctx.
func (r *Runner) Ask(ctx context.Context, project, job string, o Options, reason string) (*Request, error) {
	return r.ask(ctx, project, job, o, reason, func(*sql.Tx, int64) error { return nil })
}

// doubleClick is how long two clicks are one where the run is over by the second: later ones
// want another run.
const doubleClick = 300 * time.Millisecond

// AskOnce is Ask for a form. Whoever clicks twice wants one run, and gets the first.
func (r *Runner) AskOnce(ctx context.Context, project, job string, o Options, reason string) (*Request, error) {
	var first int64
	q, err := r.ask(ctx, project, job, o, reason, func(tx *sql.Tx, request int64) error {
		err := tx.QueryRowContext(ctx, `SELECT a.id FROM requests b JOIN requests a ON a.id BETWEEN b.id - 100 AND b.id - 1
			WHERE b.id = $1 AND a.project = b.project AND a.job = b.job AND a.who = b.who AND a.options = b.options AND a.reason = b.reason
				AND abs(b.asked - a.asked) < CASE WHEN a.state = 'over' THEN CAST($2 AS BIGINT) ELSE $3 END AND a.state <> 'withdrawn' ORDER BY a.id LIMIT 1`,
			request, doubleClick.Milliseconds(), twiceWithin.Milliseconds()).Scan(&first)
		if errors.Is(err, sql.ErrNoRows) {
			return nil
		}
		return cmp.Or(err, errTwice)
	})
	if errors.Is(err, errTwice) {
		return r.Request(ctx, first)
	}
	return q, err
}

// errTwice says that a form was sent twice.
var errTwice = errors.New("this was asked for already")

// ask is Ask. with is done in the transaction that puts the request into the queue.
func (r *Runner) ask(ctx context.Context, project, job string, o Options, reason string, with func(tx *sql.Tx, request int64) error) (*Request, error) {
	j, err := r.Projects.Job(project, job)
	if err != nil {
		return nil, err
	}
	p := auth.From(ctx)
	if p == nil {
		return nil, mistake("Nobody asks for this run.")
	}
	if _, err := within(j.Limit, o.Limit); err != nil {
		return nil, err
	}
	if err := sensible(&o, reason); err != nil {
		return nil, err
	}
	if len(o.Hosts) > maxHosts {
		return nil, mistake("These are %d hosts, and %d can be chosen one by one. Name groups.", len(o.Hosts), maxHosts)
	}
	if (j.Adhoc == nil) != (o.Command == nil) {
		return nil, mistake("The job %s takes a command, and no other job does.", jobs.AdhocName)
	}
	secret := map[string]string{}
	if o.Command != nil {
		command := *o.Command
		if secret, err = r.checkCommand(p, project, j, &command); err != nil {
			return nil, err
		}
		o.Command = &command
	}
	kept := map[string]string{}
	for name, prompt := range j.Prompts {
		text, given := o.Answers[name]
		if !given && prompt.Default != nil {
			continue
		}
		if _, err := prompt.Value(text); err != nil {
			return nil, mistake("%s: %s.", name, err)
		}
		if prompt.Type == jobs.Secret {
			secret[name] = text
		} else {
			kept[name] = text
		}
	}
	for name := range o.Answers {
		if _, ok := j.Prompts[name]; !ok {
			return nil, mistake("The job does not ask for %s.", name)
		}
	}
	o.Answers = kept
	o.Check = o.Check || j.Check
	changes := !o.Check
	if changes && j.Approve != "" && len(r.Settings.Groups[j.Approve]) == 0 {
		return nil, mistake("Nobody could agree to this run: the server's settings have no people in the group %s.", j.Approve)
	}
	if o.Anyway && !p.Role.May(auth.Administrator) {
		return nil, mistake("Only an administrator may run this outside its windows.")
	}
	if o.Anyway && reason == "" {
		return nil, mistake("Say why this has to run outside its windows. The log keeps the reason.")
	}
	if changes && !o.Anyway && !r.InWindow(j) {
		return nil, mistake("Hosts may not be changed now: the windows of this job are closed. Check mode is possible at any time.")
	}
	q := &Request{Project: project, Job: job, State: Waiting, Who: p.Name, Reason: reason, Asked: r.Now(), Server: r.Cluster.ID, Attempt: 1}
	if o.Commit = ""; changes && j.Approve != "" {
		q.State, o.Commit = Asked, r.Projects.Commit(project)
	}
	q.Options = o
	options, err := json.Marshal(o)
	if err := errors.Join(err, r.sealAnswers(q, secret)); err != nil {
		return nil, err
	}
	err = r.DB.Write(ctx, func(tx *sql.Tx) error {
		err := tx.QueryRowContext(ctx, "INSERT INTO requests (project, job, state, options, who, reason, asked, server, sealed) VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9) RETURNING id",
			q.Project, q.Job, string(q.State), string(options), q.Who, q.Reason, q.Asked.UnixMilli(), q.Server, q.sealed).Scan(&q.ID)
		if err != nil {
			return err
		}
		return with(tx, q.ID)
	})
	if err != nil {
		return nil, fmt.Errorf("asking for a run: %w", err)
	}
	if len(secret) > 0 && q.sealed == "" {
		r.mu.Lock()
		r.secrets[q.ID] = secret
		r.mu.Unlock()
	}
	r.changed()
	r.look() // before the log, which may wait for the database
	r.Access.Log(ctx, "run asked for", project+"/"+job, q.told())
	r.History.Changes.Add() // whoever has to agree sees it
	return q, nil
}

const (
	maxPattern = 50_000 // bytes; an argument may have 128 KiB, and quotes make it longer
	maxReason  = 1000
)

// sensible refuses texts that a run could not be given, or that nobody would read.
func sensible(o *Options, reason string) error {
	pattern := o.Limit
	if o.Command != nil {
		pattern += o.Command.Pattern
	}
	switch {
	case len(pattern) > maxPattern:
		return mistake("The pattern of hosts has %d characters, and %d are possible. Choose hosts one by one, or name groups.", len(pattern), maxPattern)
	case strings.Contains(pattern, "\x00"):
		return mistake("The pattern of hosts has a character that no text has.")
	case utf8.RuneCountInString(reason) > maxReason:
		return mistake("The reason has more than %d characters.", maxReason)
	}
	for _, h := range o.Hosts {
		if strings.TrimSpace(h) != h || h == "" || strings.ContainsAny(h, "\r\n\x00") { // it would be another host, or several
			return mistake("The host %q cannot be chosen by its name.", h)
		}
	}
	return nil
}

// told is what the log says of a request.
func (q *Request) told() string {
	var parts []string
	if q.Options.Command != nil {
		parts = append(parts, q.Options.Command.String())
	}
	if q.Options.Anyway {
		parts = append(parts, "outside its windows")
	}
	if q.Reason != "" {
		parts = append(parts, q.Reason)
	}
	return strings.Join(parts, ": ")
}

// allowed says why a request must not begin, although it was right when it was asked for.
func (r *Runner) allowed(ctx context.Context, q *Request) error {
	if q.stop > 0 { // while its server was about to start it
		return mistake("It was cancelled before it began.")
	}
	if q.Approved != "" && q.Options.Commit != r.Projects.Commit(q.Project) {
		return mistake("The project has changed since %s agreed to this run. Ask for it again.", q.Approved)
	}
	if ByItself(q.Who) {
		return nil
	}
	who, err := r.Access.Account(ctx, q.Who)
	if err != nil {
		return fmt.Errorf("%w: %w", errQueue, err)
	}
	if who != nil && !who.Removed.IsZero() {
		return mistake("%s has no access to this server any more.", q.Who)
	}
	return nil
}

// InWindow tells whether a job may change hosts now.
func (r *Runner) InWindow(j *jobs.Job) bool {
	return len(j.Windows) == 0 || slices.ContainsFunc(j.Windows, func(w yamlfile.At[jobs.Window]) bool { return w.Value.Open(r.Now()) })
}

// Approve agrees to a request. This takes a second person of the group that the job names.
func (r *Runner) Approve(ctx context.Context, id int64) error {
	q, err := r.Request(ctx, id)
	if err != nil {
		return err
	}
	p := auth.From(ctx)
	if p != nil && q.Approved == p.Name { // a second click
		return nil
	}
	if err := r.refuseApproval(p, q); err != nil {
		return err
	}
	if err := r.set(ctx, "UPDATE requests SET state = 'waiting', approved = $1 WHERE id = $2 AND state = 'asked'", p.Name, id); err != nil {
		return err
	}
	r.Access.Log(ctx, "run approved", q.Project+"/"+q.Job, "asked for by "+q.Who)
	r.History.Changes.Add()
	r.look()
	return nil
}

// refuseApproval says why a person cannot agree to a request.
func (r *Runner) refuseApproval(p *auth.Person, q *Request) error {
	j, err := r.Projects.Job(q.Project, q.Job)
	if err != nil {
		return err
	}
	switch {
	case q.State != Asked:
		return mistake("Nobody has to agree to this run any more.")
	case p == nil || p.Name == q.Who:
		return mistake("This takes a second person.")
	case q.Options.Commit != r.Projects.Commit(q.Project):
		return mistake("The project has changed since this run was asked for. Ask for it again.")
	case !slices.Contains(r.Settings.Groups[j.Approve], p.Name):
		return mistake("This takes somebody of the group %s.", j.Approve)
	}
	return nil
}

// Request finds a request.
func (r *Runner) Request(ctx context.Context, id int64) (*Request, error) {
	list, err := r.requests(ctx, "id = $1", id)
	if err == nil && len(list) == 0 {
		err = mistake("Nobody has asked for this run.")
	}
	if err != nil {
		return nil, err
	}
	return list[0], nil
}

// Open are the requests that are not over.
func (r *Runner) Open(ctx context.Context) ([]*Request, error) {
	return r.requests(ctx, isOpen+" ORDER BY id")
}

// Latest are the last requests of a job that had no run.
func (r *Runner) Latest(ctx context.Context, project, job string) ([]*Request, error) {
	return r.requests(ctx, "project = $1 AND job = $2 AND run = '' ORDER BY id DESC LIMIT 5", project, job)
}

func (r *Runner) requests(ctx context.Context, where string, args ...any) ([]*Request, error) {
	return readRequests(ctx, r.DB.Read(), where, args...)
}

// querier is the database or a transaction.
type querier interface {
	QueryContext(context.Context, string, ...any) (*sql.Rows, error)
}

func readRequests(ctx context.Context, from querier, where string, args ...any) (out []*Request, err error) {
	rows, err := from.QueryContext(ctx, `SELECT id, project, job, state, options, who, reason, asked, approved, begun, run, error,
		server, attempt, retry, hosts, sealed, stop, stopped, may_retry FROM requests WHERE `+where, args...)
	if err != nil {
		return nil, fmt.Errorf("reading the queue of runs: %w", err)
	}
	defer func() { err = errors.Join(err, rows.Close()) }()
	for rows.Next() {
		var q Request
		var options string
		var asked, begun int64
		if err := rows.Scan(&q.ID, &q.Project, &q.Job, &q.State, &options, &q.Who, &q.Reason, &asked, &q.Approved, &begun, &q.Run, &q.Error,
			&q.Server, &q.Attempt, &q.Retry, &q.hosts, &q.sealed, &q.stop, &q.stopped, &q.mayRetry); err != nil {
			return nil, fmt.Errorf("reading the queue of runs: %w", err)
		}
		if err := json.Unmarshal([]byte(options), &q.Options); err != nil {
			return nil, fmt.Errorf("reading the queue of runs: %w", err)
		}
		q.Asked = time.UnixMilli(asked)
		if begun > 0 {
			q.Begun = time.UnixMilli(begun)
		}
		out = append(out, &q)
	}
	return out, rows.Err()
}

func (r *Runner) set(ctx context.Context, query string, args ...any) error {
	err := r.DB.Write(ctx, func(tx *sql.Tx) error {
		_, err := tx.ExecContext(ctx, query, args...)
		return err
	})
	if err != nil {
		return fmt.Errorf("writing to the queue of runs: %w", err)
	}
	r.changed()
	return nil
}
