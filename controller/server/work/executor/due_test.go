package executor_test

import (
	"encoding/json"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/storage/osuser"
	"volant/controller/server/work/requests"
	"volant/internal/testkit/sample"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/worktest"
)

func TestRunsInheritDueHandlers(t *testing.T) {
	t.Parallel()
	storetest.Simulate(t, func(t *testing.T) {
		e, ana, now, _ := worktest.InGit(t, "converge: true")

		byUser := model.Options{}
		withTags := model.Options{Tags: []string{"app"}}
		automatic := model.Options{Converge: &model.ConvergenceRun{Release: 1}}

		// ends runs the job on web1. The record has no due line if handler is "-".
		ends := func(o model.Options, outcome byte, handler string) *model.Request {
			q := worktest.Ask(ana, t, e, model.Options{})
			*now = now.Add(time.Minute)
			run := sample.Run{Begun: *now, Job: q.FullName(), Request: q.ID, Hosts: []string{"web1"}, Tasks: []sample.Task{
				{Name: "Write", On: func(string) sample.Outcome { return sample.Outcome{Is: outcome} }},
			}}
			if handler != "-" {
				run.Lines = []record.Line{&record.Due{Hosts: run.Hosts, FollowUps: []record.FollowUp{{Handlers: strings.Fields(handler)}}}}
			}
			q.Options.Converge = o.Converge
			q.Options.Tags = o.Tags
			spec, encodeErr := json.Marshal(q.RunSpec)
			id, err := sample.Write(string(e.History.Records()), run)
			must(t, encodeErr, err, e.History.Add(t.Context(), id))
			storetest.Exec(t, e.DB, "UPDATE requests SET state = 'over', run = $1, begun = $2, spec = $3 WHERE id = $4", id, now.UnixMilli(), string(spec), q.ID)
			return q
		}
		expect := func(when string, s model.RunSpec, want string) {
			t.Helper()
			files, due := &osuser.Files{}, map[string]*record.Due{}
			must(t, e.Executor.PassDue(t.Context(), s, &exec.Cmd{}, files))
			if len(files.Texts) != 1 {
				t.Fatalf("%s: expected the run to track its handlers", when)
			}
			must(t, json.Unmarshal([]byte(files.Texts[0]), &due))
			var got []string
			for _, state := range due {
				for _, f := range state.FollowUps {
					got = append(got, f.Handlers...)
				}
			}
			slices.Sort(got)
			if strings.Join(got, " ") != want {
				t.Errorf("%s: expected the due handlers %q, got %q", when, want, got)
			}
		}

		release := ends(byUser, record.Failed, "reload")
		retry, otherHost, planning := requests.ConvergenceSpec(release), requests.ConvergenceSpec(release), release.RunSpec
		retry.Options.Hosts = []string{"web1"}
		otherHost.Options.Hosts = []string{"web2"}
		planning.Options.PlanFor = release.ID
		expect("after a failed release", retry, "reload")
		expect("on another host", otherHost, "")
		expect("in a user's run", release.RunSpec, "reload")

		ends(automatic, record.Failed, "restart")
		expect("after a retry that has left another handler", retry, "restart")
		expect("in a plan", planning, "restart")
		ends(automatic, record.Unreachable, "-")
		ends(withTags, record.Failed, "flush")
		expect("after runs that inherited nothing", retry, "flush restart")
		ends(withTags, record.OK, "")
		expect("after a success that inherited nothing", retry, "flush restart")
		ends(byUser, record.Failed, "flush restart")
		expect("after a user's run that inherited them", retry, "flush restart")

		plain := release.RunSpec
		plain.Definition = &model.Definition{}
		plain.Options.Hosts = []string{"web*"}
		expect("in a job without converge", plain, "flush restart")
		scheduled := plain
		scheduled.Requester = model.Trigger(model.BySchedule)
		expect("in a scheduled run without converge", scheduled, "")
		scheduled.Definition = release.Definition
		expect("in a scheduled run with converge", scheduled, "flush restart")
		plain.Options.Tags = withTags.Tags
		expect("in a run with tags", plain, "")

		ends(byUser, record.OK, "")
		expect("after a success", retry, "")
		ends(byUser, record.Failed, "")
		expect("after a success and a failure", retry, "")

		ends(automatic, record.OK, "")
		ends(automatic, record.Unreachable, "reload")
		expect("after the host was lost", retry, "reload")
		storetest.Exec(t, e.DB, "UPDATE host_jobs SET rebuilt = $1", now.Add(time.Second).UnixMilli())
		expect("on a rebuilt machine", retry, "")
	})
}
