package runindex_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/status/revision"
	"volant/controller/server/status/runindex"
	"volant/controller/server/storage/store"
	"volant/internal/testkit/sample"
	"volant/internal/testkit/storetest"
)

// chance changes an index at random.
type chance struct {
	*fixture
	*rand.Rand
	runs []sample.Run // that were indexed
	late []sample.Run // that were written, and are not indexed yet
}

var (
	chanceHosts = sample.Names("web", 10)
	chanceJobs  = [][2]string{{"infra", "base"}, {"infra", "nginx"}, {"shop", "deploy"}}
)

func oneOf[T any](c *chance, list ...T) T { return list[c.IntN(len(list))] }

// some returns at least one of some hosts.
func (c *chance) some(hosts []string) []string {
	kept, share := oneOf(c, hosts...), c.Float64()
	return slices.DeleteFunc(slices.Clone(hosts), func(host string) bool { return host != kept && c.Float64() > share })
}

func (c *chance) update(do func(context.Context, *store.Tx) error) {
	if err := c.db.Update(c.t.Context(), func(tx *store.Tx) error { return do(c.t.Context(), tx) }); err != nil {
		c.t.Error(err)
	}
}

// write stores the record of a run, and its request.
func (c *chance) write(job [2]string, r sample.Run, options model.Options) sample.Run {
	q := &model.Request{State: model.RequestFinished, Requested: c.next}
	q.RunSpec = model.RunSpec{Project: job[0], Job: job[1], Content: model.Content{Commit: r.Commit}, Options: options}
	c.update(func(ctx context.Context, tx *store.Tx) error { return tx.AddRequest(ctx, q) })
	r.Job, r.Request, r.Begun = q.FullName(), q.ID, c.next

	var err error
	if r.ID, err = sample.Write(string(c.Records()), r); err != nil {
		c.t.Error(err)
	}
	storetest.Exec(c.t, c.db, "UPDATE requests SET run = $1, begun = $2 WHERE id = $3", r.ID, c.next.UnixMilli(), q.ID)
	return r
}

func (c *chance) writeRun() sample.Run {
	inventory, ends, machines := c.some(chanceHosts), map[string]sample.Outcome{}, map[string]string{}
	r := sample.Run{
		Hosts: inventory, AllHosts: inventory, Inventory: oneOf(c, "a", "a", "b"), Check: c.IntN(2) == 0, Commit: oneOf(c, "c1", "c2", "c3"),
		Groups: map[string][]string{"red": c.some(inventory), oneOf(c, "green", "blue"): c.some(inventory)},
		Lines:  []record.Line{&record.Reads{Machines: machines}},
	}
	options := model.Options{Check: r.Check}
	if c.IntN(2) == 0 {
		r.Hosts, r.Limit = c.some(inventory), "some"
		options.Hosts = r.Hosts
	}
	for _, host := range r.Hosts {
		machines[host] = fmt.Sprint(host, c.IntN(20) == 0)
		if c.IntN(4) == 0 {
			ends[host] = oneOf(c, changed, changed, failed, lost)
		}
	}
	r.Tasks = []sample.Task{
		{Name: "Install", On: func(host string) sample.Outcome { return map[string]sample.Outcome{"web1": changed}[host] }},
		{Name: "Configure", On: func(host string) sample.Outcome { return ends[host] }},
	}
	return c.write(oneOf(c, chanceJobs...), r, options)
}

func (c *chance) index(r sample.Run) {
	c.add(r.ID)
	c.runs = append(c.runs, r)
}

func (c *chance) undo(target sample.Run) {
	undo := site(c.some(target.Hosts), nil)
	undo.Job, undo.Command = target.Job, "undo"
	for _, host := range undo.Hosts {
		undo.Lines = append(undo.Lines, &record.Undone{Run: target.ID, Host: host, State: oneOf(c, record.HostUndone, record.HostPartlyUndone)})
	}
	c.run(undo)
}

// step makes one change.
func (c *chance) step() {
	c.next = c.next.Add(2 * time.Second)
	switch n := c.IntN(20); {
	case n < 9 || len(c.runs) == 0:
		c.index(c.writeRun())
	case n < 10:
		c.late = append(c.late, c.writeRun())
	case n < 12 && len(c.late) > 0:
		c.index(c.late[0])
		c.late = c.late[1:]
	case n < 13:
		c.undo(c.runs[len(c.runs)-1])
	case n < 14:
		if err := c.StoreRevisions(c.t.Context(), c.next); err != nil {
			c.t.Error(err)
		}
	default:
		c.update(c.changeWithoutRun)
	}
}

func (c *chance) changeWithoutRun(ctx context.Context, tx *store.Tx) error {
	host, job, run := oneOf(c, chanceHosts...), oneOf(c, chanceJobs...), oneOf(c, c.runs...)
	switch c.IntN(9) {
	case 0, 1:
		if enrolled, err := tx.EnrolledHostNamed(ctx, host); enrolled != nil || err != nil {
			return errors.Join(err, tx.ExpireHost(ctx, host, c.next, c.next.Add(3*time.Second)))
		}
		return tx.AddEnrolledHost(ctx, model.EnrolledHost{Name: host, Agent: fmt.Append(nil, c.Int64()), Seen: c.next, Ephemeral: time.Minute})
	case 2:
		return tx.RetireHost(ctx, host, c.next)
	case 3:
		id, err := tx.LockJob(ctx, run.Job)
		return errors.Join(err, tx.AddEvent(ctx, id, c.some(run.Hosts), model.Event{Kind: model.ReasonAgentLost}, c.next))
	case 4:
		state := oneOf(c, model.ConvergenceDeparted, model.ConvergencePending, model.ConvergenceDone)
		row := model.Convergence{Project: job[0], Job: job[1], Host: oneOf(c, host, "new1"), State: state}
		stored, err := tx.Convergences(ctx, row.Project, row.Job, row.Host)
		for _, s := range stored {
			row.Version = s.Version
		}
		return errors.Join(err, tx.SaveConvergence(ctx, row))
	case 5:
		return tx.AddHold(ctx, &model.Hold{Project: job[0], Job: job[1], Hosts: []string{host}, User: model.HeldByRollback, Since: c.next}, nil)
	case 6:
		return tx.DeleteFindings(ctx, run.ID)
	case 7:
		return tx.DeleteRun(ctx, run.ID)
	}
	if c.IntN(4) > 0 {
		return nil
	}
	return tx.ClearIndex(ctx)
}

// shown is what the pages show of a fleet.
type shown struct {
	Counts       model.States
	Findings     []*runindex.Finding
	Columns      []*runindex.Column
	Jobs         []*runindex.JobLine
	Hosts        []*runindex.HostLine
	Groups       []string
	Convergences []model.Convergence
	Runs         map[string]map[string]string
	Revisions    map[string]revision.History
}

// show returns what each of some viewers sees of all hosts, and of a group.
func show(t *testing.T, h *runindex.History) map[string]shown {
	t.Helper()
	viewers := map[string]*model.Permissions{
		"administrator": nil,
		"project":       {Projects: map[string]model.ProjectRights{"infra": {Project: model.RightView}}},
		"job":           {Projects: map[string]model.ProjectRights{"infra": {Jobs: map[string]model.Rights{"nginx": model.RightView}}}},
	}
	h.Changes.Add()
	h.ExpireFleet()
	all := map[string]shown{}
	for name, viewer := range viewers {
		for _, group := range []string{"", "red"} {
			ctx := model.WithPermissions(t.Context(), viewer)
			f, fleetErr := h.Fleet(ctx, group)
			hosts, _, hostsErr := h.Hosts(ctx, runindex.HostQuery{Group: group})
			groups, err := h.GroupNames(ctx, group)
			if err := errors.Join(fleetErr, hostsErr, err); err != nil {
				t.Fatal(err)
			}
			s := shown{
				f.States, f.Findings, f.Columns, f.JobsWithStates(len(f.Jobs)), hosts, groups, f.Convergences(),
				map[string]map[string]string{},
				map[string]revision.History{},
			}
			for _, job := range chanceJobs {
				s.Runs[job[1]] = f.FindingRuns(job[0] + "/" + job[1])
				if s.Revisions[job[1]], err = h.RevisionsIn(ctx, f, job[0], job[1]); err != nil {
					t.Fatal(err)
				}
			}
			all[name+" "+group] = s
		}
	}
	return all
}

// expectSameAsNew compares what f has kept up to date with what a new server reads.
func (f *fixture) expectSameAsNew(t *testing.T, step int) {
	t.Helper()
	if want, got := show(t, runindex.New(f.db, f.Records())), show(t, f.History); !reflect.DeepEqual(want, got) {
		t.Fatalf("after step %d: %s", step, cmp.Diff(want, got, unexported))
	}
}

const chanceSteps = 40

func TestKeptFleetEqualsNewOne(t *testing.T) {
	t.Parallel()
	for seed := range uint64(2) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			c := &chance{fixture: newFixture(t), Rand: rand.New(rand.NewPCG(seed, 0))}
			for step := range chanceSteps {
				for range oneOf(c, 1, 1, 3) {
					c.step()
				}
				c.expectSameAsNew(t, step)
			}
		})
	}
}

// Each case returns a last step that changes what is shown of web2, without a run that finds it
// changed.
func TestKeptFleetFollowsRareChanges(t *testing.T) {
	t.Parallel()
	base, nginx, both, first := chanceJobs[0], chanceJobs[1], []string{"web1", "web2"}, []string{"web1"}
	write := func(c *chance, job [2]string, r sample.Run) sample.Run {
		c.next, r.Tasks = c.next.Add(time.Minute), append(r.Tasks, sample.Task{Name: "Configure"})
		return c.write(job, r, model.Options{Hosts: r.Hosts}) // so that no verdict changes with the hosts
	}
	cases := map[string]func(*chance) func(){
		"a late run moves it to an inventory that it has left": func(c *chance) func() {
			c.index(write(c, base, sample.Run{Hosts: both, Inventory: "a"}))
			c.index(write(c, base, sample.Run{Hosts: first, AllHosts: both, Inventory: "b", Limit: "some"}))
			late := write(c, base, sample.Run{Hosts: both[1:], AllHosts: both, Inventory: "b", Limit: "some"})
			c.index(write(c, base, sample.Run{Hosts: first, AllHosts: both, Inventory: "b"}))
			return func() { c.index(late) }
		},
		"the inventory of another project gets it": func(c *chance) func() {
			c.index(write(c, chanceJobs[2], sample.Run{Hosts: both}))
			c.index(write(c, base, sample.Run{Hosts: first}))
			return func() { c.index(write(c, base, sample.Run{Hosts: first, AllHosts: both})) }
		},
		"an inventory with its former group becomes visible": func(c *chance) func() {
			c.index(write(c, base, sample.Run{Hosts: both, Inventory: "a", Groups: map[string][]string{"red": both[1:]}}))
			c.index(write(c, base, sample.Run{Hosts: first, Inventory: "a"}))
			c.index(write(c, nginx, sample.Run{Hosts: both, Inventory: "b"}))
			return func() { c.index(write(c, nginx, sample.Run{Hosts: first, Inventory: "a"})) }
		},
		"the finding of its change before it was lost expires": func(c *chance) func() {
			on := func(o sample.Outcome) sample.Task {
				return sample.Task{Name: "Install", On: func(host string) sample.Outcome { return map[string]sample.Outcome{"web2": o}[host] }}
			}
			c.index(write(c, base, sample.Run{Hosts: both, Tasks: []sample.Task{on(changed), on(lost)}}))
			return func() {
				c.update(func(ctx context.Context, tx *store.Tx) error { return tx.DeleteFindings(ctx, c.runs[0].ID) })
			}
		},
		"it is unverified after a restore": func(c *chance) func() {
			c.index(write(c, base, sample.Run{Hosts: both}))
			row := model.Convergence{Project: base[0], Job: base[1], Host: "web2", State: model.ConvergencePending, Cause: model.ReasonRestored}
			return func() {
				c.update(func(ctx context.Context, tx *store.Tx) error { return tx.SaveConvergence(ctx, row) })
			}
		},
	}
	for name, prepare := range cases {
		t.Run(name, func(t *testing.T) {
			c := &chance{fixture: newFixture(t)}
			change := prepare(c)
			c.expectSameAsNew(t, 0)
			change()
			c.expectSameAsNew(t, 1)
		})
	}
}

func TestKeptFleetEqualsNewOneWhileOtherServersWrite(t *testing.T) {
	t.Parallel()
	all := servers(t, 3)
	reader, inventory := all[0], sample.Names("web", 12)
	c := &chance{fixture: all[1], Rand: rand.New(rand.NewPCG(1, 1))}
	for step := range chanceSteps / 2 {
		done := make(chan struct{}, 2)
		go func() {
			defer func() { done <- struct{}{} }()
			c.step()
			c.step()
		}()
		go func() {
			defer func() { done <- struct{}{} }()
			all[2].add(all[2].writeSlice(inventory[step%3*4:][:4], inventory, step%2 == 0))
		}()
		show(t, reader.History)
		<-done
		<-done
		reader.expectSameAsNew(t, step)
	}
}

func TestCheckRereadsOnlyHostsThatDiffer(t *testing.T) {
	f, ctx := newFixture(t), t.Context()
	r := site(sample.Names("web", 20), map[string]sample.Outcome{"web1": changed})
	f.run(r)
	version, _, err := f.db.HostsChangedSince(ctx, store.HostsVersion{})
	if err != nil {
		t.Fatal(err)
	}

	r.Check, r.Facts = true, func(string) map[string]string { return map[string]string{"kernel": "6.1"} }
	f.run(r)
	if _, hosts, err := f.db.HostsChangedSince(ctx, version); len(hosts) != 1 || err != nil {
		t.Errorf("expected only the drifted host to have changed, got %v, %v", hosts, err)
	}
}

func TestCheckKeepsTheDerivedRevisions(t *testing.T) {
	f, hosts := newFixture(t), sample.Names("web", 4)
	events := func(check bool) []revision.Event {
		f.add(f.writeSlice(hosts, hosts, check))
		f.ExpireFleet()
		fleet, err := f.Fleet(t.Context(), "")
		if err != nil {
			t.Fatal(err)
		}
		history, err := f.RevisionsIn(t.Context(), fleet, "infra", "site")
		if err != nil || len(history.Events) == 0 {
			t.Fatalf("expected events, got %+v, %v", history, err)
		}
		return history.Events
	}
	if applied, checked := events(false), events(true); &applied[0] != &checked[0] {
		t.Error("expected the revisions not to be derived again")
	}
}
